package scenarios_test

// Each of these studies answers one question about queues. See gallery_consensus_test.go for the
// format. The underlying consensus protocol does not affect the results, so the studies use only
// Raft.

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// Why does waiting explode near full load?
//
// A consumer that takes 50 ms per message on average can process 20 messages per second. At just 16
// per second, however, queueing raises the mean latency to about five times the processing time.
func TestGalleryWaiting(t *testing.T) {
	mm1 := func(rate float64) float64 { return 1000 * meanTimeInQueue(1, rate, 20) }
	results := gallery(t, comparison.Study{
		Subtitle:  "At 80 % of the consumer's capacity, the mean latency is 247 ms",
		Scenario:  with(t, named(t, "queue-simple"), "duration=40s"),
		Vary:      comparison.Vary("publish-rate", 4, 8, 12, 16),
		Measure:   []comparison.Measure{comparison.Mean, comparison.Backlog},
		Protocols: []lab.Protocol{lab.Raft},
		Formulas: []comparison.Formula{
			{Name: "M/M/1", Measure: comparison.Mean, At: mm1},
			{Name: "M/M/1", Measure: comparison.Backlog, At: func(rate float64) float64 { return rate * mm1(rate) / 1000 }},
		},
	})
	assertNear(t, 5*50, results.At(lab.Raft, comparison.Mean, 16))
	assert.Greater(t, results.At(lab.Raft, comparison.Mean, 16).Value, 3*50.0)
	assertNear(t, mm1(4), results.At(lab.Raft, comparison.Mean, 4))
	assertNear(t, mm1(12), results.At(lab.Raft, comparison.Mean, 12))
	for _, rate := range []float64{4, 8, 12, 16} {
		seconds := results.At(lab.Raft, comparison.Mean, rate).Value / 1000
		assertNear(t, rate*seconds, results.At(lab.Raft, comparison.Backlog, rate))
	}
}

// How many consumers are enough?
//
// With 30 messages per second and a mean processing time of 50 ms, adding a third consumer more
// than halves the queueing delay, whereas a fifth consumer saves less than 5 ms.
func TestGalleryConsumers(t *testing.T) {
	erlang := func(consumers float64) float64 { return 1000 * meanTimeInQueue(int(consumers), 30, 20) }
	results := gallery(t, comparison.Study{
		Subtitle:  "The mean latency falls from 119 ms with two consumers to 51 ms with five",
		Scenario:  with(t, named(t, "queue-simple"), "publish-rate=30", "duration=12s"),
		Vary:      comparison.Vary("consumers", 2, 3, 4, 5),
		Measure:   []comparison.Measure{comparison.Mean},
		Protocols: []lab.Protocol{lab.Raft},
		Formulas:  []comparison.Formula{{Name: "Erlang's C formula", Measure: comparison.Mean, At: erlang}},
	})
	waiting := func(consumers int) float64 { return results.At(lab.Raft, comparison.Mean, consumers).Value - 50 }
	assert.Less(t, waiting(3), waiting(2)/2)
	assert.Less(t, waiting(4)-waiting(5), 5.0)
	assertNear(t, erlang(2), results.At(lab.Raft, comparison.Mean, 2))
}

// Which prefetch is enough?
//
// A consumer needs enough prefetched messages to stay busy for one round trip to the queue. With a
// 20 ms round trip and 4 ms of processing per message, a prefetch of 1 + 20/4 = 6 is enough. If
// processing times vary, the prefetch must be about twice as large.
func TestGalleryPrefetch(t *testing.T) {
	constant := func(prefetch float64) float64 { return min(prefetch/0.024, 250) }
	exponential := func(prefetch float64) float64 { return 250 * (1 - erlangLoss(int(prefetch), 20/4)) }
	results := gallery(t, comparison.Study{
		Scenario: with(t, named(t, "queue-simple"), "servers=1", "latency=10ms", "sync=0s", "work-time=4ms",
			"publish-rate=320", "duration=2s"),
		Vary:      comparison.Vary("prefetch", 1, 2, 4, 6, 8, 12, 16),
		By:        comparison.Vary("work-distribution", "constant", "exponential"),
		Measure:   []comparison.Measure{comparison.Throughput},
		Protocols: []lab.Protocol{lab.Raft},
		Seeds:     10,
		Formulas: []comparison.Formula{
			{Name: "prefetch / 24 ms, at most 250", Measure: comparison.Throughput, At: constant},
			{Name: "Erlang's B formula", Measure: comparison.Throughput, At: exponential},
		},
	})
	at := func(prefetch float64, work string) comparison.Estimate {
		return results.At(lab.Raft, comparison.Throughput, prefetch, work)
	}
	for _, prefetch := range []float64{1, 4, 6, 12} {
		assert.InEpsilon(t, constant(prefetch), at(prefetch, "constant").Value, 0.02)
		assertNear(t, exponential(prefetch), at(prefetch, "exponential"))
	}
	assert.Less(t, at(6, "exponential").Value, 0.9*250)
}

// How does a short lease cause duplicates?
//
// A message is redelivered whenever processing takes longer than its lease, even though nothing has
// failed. With a lease of twice the mean processing time, more than one message in ten is still
// redelivered.
func TestGalleryLease(t *testing.T) {
	formula := func(lease float64) float64 {
		tooSlow := math.Exp(-lease / 50)
		return 100 * tooSlow / (1 - tooSlow)
	}
	results := gallery(t, comparison.Study{
		Scenario:  with(t, named(t, "queue-simple"), "consumers=2", "duration=12s"),
		Vary:      comparison.Vary("lease", 50*ms, 100*ms, 200*ms, 400*ms),
		Measure:   []comparison.Measure{comparison.Redeliveries},
		Protocols: []lab.Protocol{lab.Raft},
		Formulas:  []comparison.Formula{{Name: "processing exceeds the lease", Measure: comparison.Redeliveries, At: formula}},
	})
	assert.Greater(t, results.At(lab.Raft, comparison.Redeliveries, 100*ms).Value, 10.0)
	assert.Less(t, results.At(lab.Raft, comparison.Redeliveries, 400*ms).Value, 0.5)
	assertNear(t, formula(100), results.At(lab.Raft, comparison.Redeliveries, 100*ms))
}

// What does each delivery guarantee risk?
//
// When the leader crashes, the producer reconnects without knowing which of its unconfirmed messages
// were stored. An at-most-once producer abandons them, and loses those that were not stored. An
// at-least-once producer resends them, and duplicates those that were. An effectively-once queue
// recognises the resent messages, so it has neither losses nor duplicates.
func TestGalleryGuarantees(t *testing.T) {
	declare := func(s *lab.Scenario, contract mq.Contract) {
		*s = lab.Queues{"orders": {Contract: contract}}.Scenario(
			lab.Producer{Queue: "orders", Rate: 100, Reconnect: 100 * ms},
			lab.Consumer{Queue: "orders", Prefetch: 10, Work: 2 * ms},
		)
		s.World.Network.Latency = sim.Constant(10 * ms)
		s.Duration = 4 * time.Second
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 3*time.Second), Target: sim.Leader}}
	}
	var scenario lab.Scenario
	declare(&scenario, mq.AtLeastOnce)
	results := gallery(t, comparison.Study{
		Title:     "At most once loses messages, at least once duplicates them, and effectively once does neither",
		Scenario:  scenario,
		Vary:      comparison.VaryFunc("delivery guarantee", declare, mq.AtMostOnce, mq.AtLeastOnce, mq.EffectivelyOnce),
		Measure:   []comparison.Measure{comparison.Losses, comparison.Duplicates},
		Protocols: []lab.Protocol{lab.Raft},
	})
	assert.Positive(t, results.At(lab.Raft, comparison.Losses, mq.AtMostOnce).Low)
	assert.Zero(t, results.At(lab.Raft, comparison.Duplicates, mq.AtMostOnce).Value)
	assert.Zero(t, results.At(lab.Raft, comparison.Losses, mq.AtLeastOnce).Value)
	assert.Positive(t, results.At(lab.Raft, comparison.Duplicates, mq.AtLeastOnce).Low)
	assert.Zero(t, results.At(lab.Raft, comparison.Losses, mq.EffectivelyOnce).Value)
	assert.Zero(t, results.At(lab.Raft, comparison.Duplicates, mq.EffectivelyOnce).Value)
}
