package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// This run sends a snapshot of a queue, whose size depends on the checks.
func TestRepeatedRunIsTheSame(t *testing.T) {
	testflags.OnlySlow(t)
	r := Run(mustFind("queue-failover"), Raft, 1)
	assert.True(t, r.Observe(func(*sim.World) {}))
}
