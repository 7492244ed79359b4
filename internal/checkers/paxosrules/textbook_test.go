package paxosrules_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/textbook"
)

// TestDefaultFindsMistakes runs the default test of the textbook Paxos with each mistake.
func TestDefaultFindsMistakes(t *testing.T) {
	testflags.OnlyExhaustive(t)
	assert.Empty(t, textbook.Paxos.Test(t, mistakes), "the default test must find every mistake")
}

// TestDefaultPassesStyles runs the default test on correct variants of the textbook Paxos.
func TestDefaultPassesStyles(t *testing.T) {
	testflags.OnlyExhaustive(t)
	passed := textbook.Paxos.Test(t, styles)
	for _, v := range styles {
		assert.Contains(t, passed, v.Name)
	}
}

// This test fails if the textbook Paxos no longer contains a line that a variant replaces.
func TestVariantEditsMatchTextbookPaxos(t *testing.T) {
	for _, v := range slices.Concat(mistakes, styles) {
		textbook.Paxos.Apply(t, v)
	}
}
