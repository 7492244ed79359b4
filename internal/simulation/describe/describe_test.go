package describe_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/paxos"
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

type (
	vote    struct{ Granted bool }
	promise struct{ Ballot uint64 }
	// union is the only message type of a protocol.
	union struct {
		content node.Content
		granted bool
	}
	wrapper struct{ node.Message }
)

func (m vote) Votes() bool                     { return m.Granted }
func (m promise) Promises() node.Promise       { return node.Promise{Ballot: m.Ballot} }
func (m union) Votes() bool                    { return m.granted }
func (m union) Content() node.Content          { return m.content }
func (m wrapper) WrappedMessage() node.Message { return m.Message }

func TestIsRefusal(t *testing.T) {
	for _, c := range []struct {
		message node.Message
		want    bool
	}{
		{raft.RequestVoteReply{}, true},
		{raft.RequestVoteReply{Granted: true}, false},
		{raft.PreVoteReply{Granted: true}, false},
		{paxos.Promise{Trial: true}, false},
		{vote{}, true},
		{vote{Granted: true}, false},
		{promise{}, true},
		{promise{Ballot: 1}, false},
		{union{content: node.Content{Vote: true}}, true},
		{union{content: node.Content{Vote: true}, granted: true}, false},
		{union{content: node.Content{Heartbeat: true}}, false},
		{union{content: node.Content{Rejection: true}}, true},
		{wrapper{vote{}}, true},
		{struct{ Granted bool }{}, false},
	} {
		assert.Equal(t, c.want, describe.IsRefusal(c.message), "%#v", c.message)
	}
}
