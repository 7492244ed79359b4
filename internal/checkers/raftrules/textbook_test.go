package raftrules_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/textbook"
)

func variants(mistakes []mistake) (all []textbook.Variant) {
	for _, m := range mistakes {
		all = append(all, textbook.Variant{Name: strings.TrimSpace(m.name + " " + m.report), Edits: m.edits})
	}
	return all
}

// TestDefaultFindsMistakes runs the default test of the textbook Raft with each mistake.
func TestDefaultFindsMistakes(t *testing.T) {
	testflags.OnlyExhaustive(t)
	missed := textbook.Raft.Test(t, variants(slices.Concat(hardMistakes, mistakes)))
	t.Logf("missed: %q", missed)
	for _, v := range variants(hardMistakes) {
		assert.NotContains(t, missed, v.Name)
	}
	assert.LessOrEqual(t, 20*len(missed), len(mistakes), "the default test must find 95 %")
}

// This test fails if the textbook Raft no longer contains a line that a mistake replaces.
func TestMistakeEditsMatchTextbookRaft(t *testing.T) {
	for _, v := range variants(slices.Concat(hardMistakes, mistakes)) {
		textbook.Raft.Apply(t, v)
	}
}
