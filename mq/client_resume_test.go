package mq_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// restartedProducer simulates a producer that restarts after a crash. Before it starts the
// producer, it sends setup commands that store a pre-crash publish under sequence number 1.
type restartedProducer struct {
	env      node.Env
	setup    *mq.Session
	left     []mq.Command
	producer *mq.Producer
}

func (r *restartedProducer) Start() { r.setup.Ask(r.left[0]) }

func (r *restartedProducer) Receive(from node.ID, m node.Message) {
	if r.producer.Receive(from, m) {
		return
	}
	if _, ok := r.setup.Receive(from, m.(rsm.Reply)); !ok {
		return
	}
	if r.left = r.left[1:]; len(r.left) > 0 {
		r.Start()
	} else {
		r.producer.Start()
	}
}

func (r *restartedProducer) Timeout(t node.Timer) {
	if !r.producer.Timeout(t) {
		r.setup.Timeout()
	}
}

func (r *restartedProducer) Synced(node.Sync, error) {}

// A restarted producer may treat a message as stored only if the service holds that same
// message under its sequence number. If a delayed copy of a rejected command has used that
// sequence number, the producer must use the next number instead.
func TestProducerResumesAfterRestart(t *testing.T) {
	for _, c := range []struct {
		name, stored string
		last         uint64
		sent         []uint64
		duplicate    bool
	}{
		{"message already stored", "b", 1, []uint64{1}, true},
		{"number taken by another message", "a", 1, []uint64{1, 2}, false},
		{"nothing was sent", "a", 0, []uint64{2}, false},
		{"number not yet used", "a", 2, []uint64{2}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var sent []uint64
			var confirmed []mq.Confirmation
			machine := mq.New()
			w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
			client := mq.ClientConfig{Servers: []node.ID{w.AddServer(func(env node.Env) node.Handler { return mq.NewAlone(env, machine) })}}
			w.AddClient(func(env node.Env) node.Handler {
				r := &restartedProducer{env: env, setup: mq.NewSession(env, client, workTimer)}
				r.left = []mq.Command{
					mq.DeclareQueue{Queue: queueName},
					mq.Publish{Key: queueName, Number: mq.Number{Producer: 1, Sequence: 1}, Messages: [][]byte{[]byte(c.stored)}},
				}
				r.producer = mq.NewProducer(env, mq.ProducerConfig{
					ClientConfig: client, Producer: 1, Last: c.last, Key: queueName, Timer: producerTimer,
				}, mq.ProducerEvents{
					Sent:      func(n mq.Number, _ [][]byte) { sent = append(sent, n.Sequence) },
					Confirmed: func(_ mq.Number, _ [][]byte, c mq.Confirmation) { confirmed = append(confirmed, c) },
					Resumed:   func() { r.producer.Publish([]byte("b")) },
				})
				return r
			})
			require.NoError(t, w.Run(time.Second))
			assert.Equal(t, c.sent, sent)
			require.Len(t, confirmed, 1)
			assert.Equal(t, c.duplicate, confirmed[0].Duplicate)
		})
	}
}
