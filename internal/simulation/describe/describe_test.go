package describe_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/raft"
)

func TestDescribe(t *testing.T) {
	type ping struct{ Round int }
	assert.Equal(t, "ping", describe.Type(&ping{}))
	assert.Equal(t, "ping{Round:2}", describe.Value(ping{2}))
	assert.Equal(t, "1s", describe.Value(time.Second))
	assert.Equal(t, "election timer", describe.Timer((*raft.Server)(nil), raft.ElectionTimer))
	assert.Equal(t, "timer 7", describe.Timer(nil, 7))
}

type fixedStatus node.Status

func (s fixedStatus) Status() node.Status { return node.Status(s) }

func TestStatusReportsUnderflowedIndexAsZero(t *testing.T) {
	for last, want := range map[uint64]uint64{4: 4, 1e8: 1e8, 1<<32 - 1: 0, 1<<64 - 1: 0} {
		assert.Equal(t, want, describe.Status(fixedStatus{First: 5, Last: last}).Last)
	}
}
