package cputime_test

import (
	"crypto/sha256"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
)

// The kernel divides CPU time between user and system time by sampling, so the test waits for user time
// instead of assuming that some of the total is user time.
func TestCPUTimeAdvances(t *testing.T) {
	const wanted = 50 * time.Millisecond
	data := make([]byte, 1<<20)
	began := time.Now()
	first, _ := cputime.Used()
	for user := first; user-first < wanted; user, _ = cputime.Used() {
		require.Less(t, time.Since(began), time.Minute, "the user time does not advance while the process is busy")
		sum := sha256.Sum256(data)
		copy(data, sum[:])
	}
	user, system := cputime.Used()
	assert.GreaterOrEqual(t, cputime.Total(), user+system)
}
