package cputime_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/cputime"
)

func TestUsed(t *testing.T) {
	before := cputime.Total()
	for began := time.Now(); cputime.Total()-before < 50*time.Millisecond; {
		assert.Less(t, time.Since(began), time.Minute, "the process works, but its CPU time stands still")
	}
	user, _ := cputime.Used()
	assert.Positive(t, user)
}
