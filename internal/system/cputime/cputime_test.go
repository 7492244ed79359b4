package cputime_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/cputime"
)

func TestCPUTimeAdvances(t *testing.T) {
	before := cputime.Total()
	for began := time.Now(); cputime.Total()-before < 50*time.Millisecond; {
		assert.Less(t, time.Since(began), time.Minute, "the CPU time does not advance while the process is busy")
	}
	user, _ := cputime.Used()
	assert.Positive(t, user)
}
