package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

// boundedQueue returns a scenario whose queue overflows if its consumer is absent for 0.4 s.
func boundedQueue(faults ...sim.Fault) lab.Scenario {
	s := lab.Queues{"orders": {MaxLength: 20}}.Scenario(lab.Producer{Queue: "orders", Rate: 50}, lab.Consumer{Queue: "orders", Prefetch: 10})
	s.Duration, s.Schedule = 2*time.Second, append(sim.Schedule{}, faults...)
	return s
}

func TestProducerDoesNotWaitForConsumerThatFaultHoldsBack(t *testing.T) {
	span := sim.Between(0, 1500*time.Millisecond)
	for _, fault := range []sim.Fault{
		sim.Crash{Span: span, Target: "C2"},
		sim.Pause{Span: span, Target: "C2"},
		sim.Filter{Span: span, From: "C2", To: sim.All, Drop: 1},
		sim.Filter{Span: span, From: sim.All, To: "C2", Drop: 1},
	} {
		healthy, r := lab.Run(boundedQueue(), lab.Raft, 1), lab.Run(boundedQueue(fault), lab.Raft, 1)
		requirePass(t, r)
		require.Zero(t, healthy.Messages.Lost)
		assert.Less(t, r.Messages.Messages[0].Made, healthy.Messages.Messages[0].Made+100*time.Millisecond, fault)

		// The queue keeps 20 of the messages that arrive before the consumer does.
		early := 0
		for _, m := range r.Messages.Messages {
			if m.Made < 1490*time.Millisecond {
				early++
			}
		}
		assert.Greater(t, early, 40, fault)
		assert.GreaterOrEqual(t, r.Messages.Lost, early-20, fault)
	}
}

func TestProducerWaitsForConsumerWithSlowLink(t *testing.T) {
	const delay = 500 * time.Millisecond // longer than the first election, which would otherwise hide the wait
	slow := sim.Filter{Span: sim.Between(0, time.Second), From: "C2", To: sim.All, Delay: sim.Constant(delay)}
	for seed := range uint64(3) {
		healthy, r := lab.Run(boundedQueue(), lab.Raft, seed+1), lab.Run(boundedQueue(slow), lab.Raft, seed+1)
		requirePass(t, r)
		assert.Less(t, healthy.Messages.Messages[0].Made, delay)
		assert.Greater(t, r.Messages.Messages[0].Made, delay)
	}
}
