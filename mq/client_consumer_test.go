package mq_test

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// worker is a client that declares a queue, fills it, and then consumes from it.
type worker struct {
	*mq.Consumer
	env     node.Env
	session *mq.Session
	setup   []mq.Command
	onTimer func() // called when workTimer expires
}

func (w *worker) Start()                { w.session.Ask(w.setup[0]) }
func (*worker) Synced(node.Sync, error) {}

func (w *worker) Receive(from node.ID, m node.Message) {
	if w.Consumer.Receive(from, m) {
		return
	}
	if _, ok := w.session.Receive(from, m.(rsm.Reply)); !ok {
		return
	}
	w.setup = w.setup[1:]
	if len(w.setup) > 0 {
		w.session.Ask(w.setup[0])
	} else {
		w.Consumer.Start()
	}
}

func (w *worker) Timeout(t node.Timer) {
	switch {
	case w.Consumer.Timeout(t):
	case t == workTimer:
		w.onTimer()
	default:
		w.session.Timeout()
	}
}

// join adds the worker to a new Raft cluster. It will publish the given number of messages.
func (w *worker) join(messages int, config mq.ConsumerConfig, events mq.ConsumerEvents) *sim.World {
	world := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	cluster := services(newMachine)["raft"]
	for range cluster.servers {
		config.Servers = append(config.Servers, world.AddServer(cluster.factory))
	}
	config.Queue, config.Consumer = queueName, 1
	w.setup = []mq.Command{
		mq.DeclareQueue{Queue: queueName},
		mq.Publish{Key: queueName, Messages: slices.Repeat([][]byte{[]byte("m")}, messages)},
	}
	world.AddClient(func(env node.Env) node.Handler {
		w.env, w.session = env, mq.NewSession(env, config.ClientConfig, producerTimer)
		w.Consumer = mq.NewConsumer(env, config, events)
		return w
	})
	return world
}

// oneTimerCase describes a consumer with a single timer, whose leader crashes.
type oneTimerCase struct {
	timer   node.Timer
	extends bool // the application extends a lease more often than the consumer retries
}

// acknowledged returns the number of successful acknowledgements. The application holds the first
// message and acknowledges all the others. The leader crashes the given time after the tenth delivery.
func (c oneTimerCase) acknowledged(t *testing.T, messages int, crashAfter time.Duration) (count int) {
	var w worker
	var world *sim.World
	delivered := 0
	world = w.join(messages, mq.ConsumerConfig{Prefetch: 2, Timers: [2]node.Timer{c.timer, c.timer}}, mq.ConsumerEvents{
		Delivered: func(d mq.Delivery) {
			delivered++
			if delivered == 10 {
				world.Inject(sim.Schedule{sim.Crash{Span: sim.Between(world.Now()+crashAfter, 0), Target: sim.Leader}})
			}
			switch {
			case delivered > 1:
				w.Settle(d.Lease, mq.Acknowledging)
			case c.extends:
				w.onTimer = func() {
					w.Extend(d.Lease, time.Minute)
					w.env.SetTimer(workTimer, 50*time.Millisecond)
				}
				w.onTimer()
			}
		},
		Settled: func(_ mq.Lease, how mq.Settlement, err error) {
			if how == mq.Acknowledging && err == nil {
				count++
			}
		},
	})
	require.NoError(t, world.Run(2*time.Second))
	return count
}

// Depending on its time, a leader crash interrupts a Receive or a settlement.
func TestConsumerWithOneTimerSurvivesLeaderCrash(t *testing.T) {
	const messages = 30
	for name, c := range map[string]oneTimerCase{
		"Timers omitted":      {},
		"same timer twice":    {timer: settleTimer},
		"frequent extensions": {extends: true},
	} {
		t.Run(name, func(t *testing.T) {
			for after := time.Millisecond / 2; after < 8*time.Millisecond; after += 2 * time.Millisecond {
				assert.Equal(t, messages-1, c.acknowledged(t, messages, after), "crash after %v", after)
			}
		})
	}
}

// The consumer never polls again, but it must still retry an acknowledgement after its leader crashes.
func TestConsumerWithOneTimerAndHugePollInterval(t *testing.T) {
	var w worker
	var world *sim.World
	var outcomes []error
	world = w.join(1, mq.ConsumerConfig{Prefetch: 2, Poll: math.MaxInt64, PollMax: math.MaxInt64}, mq.ConsumerEvents{
		Delivered: func(d mq.Delivery) {
			world.Inject(sim.Schedule{sim.Crash{Span: sim.Between(world.Now()+50*time.Millisecond, 0), Target: sim.Leader}})
			w.onTimer = func() { w.Settle(d.Lease, mq.Acknowledging) }
			w.env.SetTimer(workTimer, 100*time.Millisecond)
		},
		Settled: func(_ mq.Lease, _ mq.Settlement, err error) { outcomes = append(outcomes, err) },
	})
	require.NoError(t, world.Run(2*time.Second))
	assert.Equal(t, []error{nil}, outcomes)
}

// The application acknowledges two messages whose leases have expired. When it learns that it was too
// late, it acknowledges a third message, which must be sent only once.
func TestSettleFromSettledCallback(t *testing.T) {
	var w worker
	var held []mq.Lease
	var outcomes []error
	w.onTimer = func() {
		w.Extend(held[2], time.Minute) // the next two settlements wait, and form a batch
		w.Settle(held[0], mq.Acknowledging)
		w.Settle(held[1], mq.Acknowledging)
	}
	config := mq.ConsumerConfig{Prefetch: 3, Lease: time.Second, Timers: [2]node.Timer{receiveTimer, settleTimer}}
	world := w.join(3, config, mq.ConsumerEvents{
		Delivered: func(d mq.Delivery) {
			held = append(held, d.Lease)
			if len(held) == 3 {
				w.Extend(d.Lease, time.Minute)
				w.env.SetTimer(workTimer, 2*time.Second)
			}
		},
		Settled: func(l mq.Lease, how mq.Settlement, err error) {
			switch {
			case l == held[0]:
				assert.ErrorIs(t, err, mq.ErrLeaseExpired)
				w.Settle(held[2], mq.Acknowledging)
			case l == held[2] && how == mq.Acknowledging:
				outcomes = append(outcomes, err)
			}
		},
	})
	require.NoError(t, world.Run(4*time.Second))
	assert.Equal(t, []error{nil}, outcomes)
}
