package queue

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

// A rejection makes the publisher exit, but its producer finishes the call by giving the rejected
// sequence number to the messages that are waiting. Those messages never leave the machine, so the
// outbox must still name the rejected message, whose delayed copy may yet be stored under that number.
func TestExitedPublisherRecordsNoMoreBatches(t *testing.T) {
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	servers := []node.ID{1}
	w.AddServer(func(env node.Env) node.Handler { return raft.New(env, raft.DefaultConfig(servers), mq.New()) })

	role := Publisher{ProducerConfig: mq.ProducerConfig{Producer: 1, Exchange: "undeclared", Batch: 3}}
	d := newDriver(Messaging{Roles: []Role{role}}, workload.Context{
		Servers: servers, Until: time.Minute, TryTimeout: 100 * time.Millisecond, Pause: 10 * time.Millisecond, Now: w.Now,
	})
	// The first message is sent alone, and the other two wait for its response.
	load := workload.Load{Calls: []workload.Call{{At: time.Second, Number: 1}, {At: time.Second, Number: 2}, {At: time.Second, Number: 3}}}
	d.outboxes[0].calls = load.Calls
	var p *publisher
	w.AddClient(func(env node.Env) node.Handler {
		p = role.newPublisher(env, d, 1, load)
		return p
	})

	require.NoError(t, w.WaitFor(func() bool { return p != nil && p.exited }, 2*time.Second))
	require.Equal(t, 3, p.submitted)
	assert.Equal(t, 1, p.outbox.sent)
}
