package describe_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/worlds/describe"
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
