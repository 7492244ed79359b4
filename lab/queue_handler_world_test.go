package lab

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/plots/data"
	"quorumlab/sim"
)

func withOneOrder(s Scenario) Scenario {
	s.Clients[0] = Load{Calls: []Call{{At: 500 * time.Millisecond, Number: 1}}}
	return s
}

func TestJobDatabaseOperations(t *testing.T) {
	r := Run(withOneOrder(handledBy(func(j *Job) {
		began := j.Now()
		j.Work(7 * time.Millisecond)
		j.Set("time", (j.Now() - began).String())
		j.Set("gone", "1")
		j.Delete("gone")
		j.Set("swaps", fmt.Sprint(j.CompareAndSet("a", "", "1"), j.CompareAndSet("a", "", "2"), j.CompareAndSet("a", "1", "3")))
		j.Set("read", j.Get("a")+j.Get("gone"))
		chargeOnce(j)
	}, mq.QueueOptions{})), Raft, 1)
	assert.Equal(t, map[string]string{"time": "7ms", "a": "3", "swaps": "true false true", "read": "3"}, r.Messages.Database)
}

func TestDistinctIdempotencyKeysAreNotDuplicates(t *testing.T) {
	r := runWithCrashPoints(handledBy(func(j *Job) {
		for item := range 3 {
			j.EffectOnce("charge", fmt.Sprint(j.Text, "/", item))
		}
		j.Acknowledge()
	}, mq.QueueOptions{}))
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.Equal(t, 3, r.Messages.Effects("charge")["C1-1"])
	assert.Zero(t, r.Messages.Journal["C1-1"].Repetitions())
}

func TestDiscardedMessageViolatesOnlyTheAtLeastOnceGuarantee(t *testing.T) {
	for want, x := range map[linearizability.Verdict]Expectation{
		linearizability.VerdictViolation: AtLeastOnce("orders", "charge"),
		linearizability.VerdictOK:        AtMostOnce("orders", "charge"),
	} {
		s := handledBy(func(j *Job) { j.EffectOnce("charge", j.Text) }, mq.QueueOptions{DeliveryLimit: 2})
		s.Expect = []Expectation{x}
		assert.Equal(t, want, Run(s, Raft, 1).Verdict)
	}
}

func TestNonTerminatingHandlerFailsWithTimeline(t *testing.T) {
	testflags.OnlySlow(t)
	loops := func(j *Job) {
		for j.Get("go") == "" {
		}
	}
	multiplies := func(j *Job) { j.Publish("orders", "a"); j.Publish("orders", "b"); j.Acknowledge() }
	for _, handler := range []func(*Job){loops, multiplies} {
		for judge, expect := range map[Judge][]Expectation{Inside: nil, Expected: {ExactlyOnce("orders", "charge")}} {
			s := withOneOrder(handledBy(handler, mq.QueueOptions{}))
			s.Expect = expect
			r := Run(s, Raft, 1)
			assert.Equal(t, judge, r.Failure.Judge)
			assert.Contains(t, r.Violation, `"C1-1" never completed`)
			assert.Contains(t, r.Violation, `C2 received "C1-1"`)
		}
	}
}

// The race must be found even if the paused consumer has spare prefetch capacity for the redelivery.
func TestLeaseExpiryRaceIsFoundWithAnyPrefetch(t *testing.T) {
	testflags.OnlySlow(t)
	for _, prefetch := range []int{1, 2, 5, 100} {
		for consumers := 2; consumers <= 3; consumers++ {
			consumer := Consumer{Queue: "orders", Prefetch: prefetch}.Handle(func(j *Job) {
				if j.Get(j.Text) == "" {
					j.Set(j.Text, "charged")
					j.Effect("charge")
				}
				j.Acknowledge()
			})
			clients := []QueueClient{Producer{Queue: "orders", Rate: 3}, consumer, consumer, consumer}
			s := Queues{"orders": {Lease: 300 * time.Millisecond}}.Scenario(clients[:1+consumers]...)
			s.Servers = 1
			s.Duration = 2 * time.Second
			s.Expect = []Expectation{AtMostOnce("orders", "charge")}
			for seed := range uint64(3) {
				r := new(handlerWatch).simulateSeed(s, Raft, seed, nil)
				assert.True(t, r.details.needsExpiry, "prefetch %d, %d consumers, seed %d", prefetch, consumers, seed)
			}
		}
	}
}

func TestPlotShowsConsumerDowntimeAndFailedMessage(t *testing.T) {
	r := runWithCrashPoints(withOneOrder(handledBy(chargeThenAcknowledge, mq.QueueOptions{})))
	charges := r.Messages.Journal["C1-1"].Effects["charge"]
	require.Len(t, charges, 2)
	assert.Equal(t, []data.Band{
		{Start: charges[0], End: charges[0] + restartAfter, Label: "crash of C2"},
		{Start: r.Messages.Messages[0].Made, End: charges[1], Label: `"C1-1" produced "charge" 2 times`, Broken: true},
	}, r.Plot().Faults)
}

func TestResponseGapsCausedByConsumers(t *testing.T) {
	testflags.OnlySlow(t)
	away := sim.Between(time.Second, 3*time.Second)
	producer := Producer{Queue: "orders", Rate: 20}
	gapOf := func(s Scenario, faults ...sim.Fault) (ms, availability float64) {
		s.Servers = 1
		s.Duration = 4 * time.Second
		s.Schedule = faults
		r := Run(s, Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		service := served.New(r.ServedHistory())
		return *r.Summary().GapMs, service.Availability(service.Outages(served.DefaultOutage))
	}
	queues := Queues{"orders": {Lease: 5 * time.Second}}
	for _, prefetch := range []int{1, 100} {
		plain := Consumer{Queue: "orders", Prefetch: prefetch}
		for _, consumer := range []QueueClient{plain, plain.Handle(chargeOnce)} {
			for _, fault := range []sim.Fault{sim.Crash{Span: away, Target: "C2"}, sim.Pause{Span: away, Target: "C2"}} {
				gap, availability := gapOf(queues.Scenario(producer, consumer), fault)
				assert.InDelta(t, 2000, gap, 150, "%v, prefetch %d", fault, prefetch)
				assert.InDelta(t, 47, availability, 6, "%v, prefetch %d", fault, prefetch)

				gap, _ = gapOf(queues.Scenario(producer, consumer, consumer), fault)
				assert.Less(t, gap, 50.0, "there must be no long gap while another consumer is running")

				gap, _ = gapOf(withOneOrder(queues.Scenario(producer, consumer)), fault)
				assert.Less(t, gap, 50.0, "there must be no long gap while the queue is empty")
			}
		}
	}
	gap, _ := gapOf(queues.Scenario(producer, Consumer{Queue: "orders"}), sim.Partition{Span: away, Side: "C2", Other: sim.All})
	assert.Greater(t, gap, 1700.0, "partitioning the only consumer must cause a gap")
	gap, _ = gapOf(queues.Scenario(producer, Consumer{Queue: "orders", Work: 300 * time.Millisecond}))
	assert.Less(t, gap, 50.0, "a backlog must not count as a response gap")
}

// Correct handlers must pass at every crash point, with random queues, consumers and user-specified faults.
func TestCorrectHandlersPassAllCrashPoints(t *testing.T) {
	testflags.OnlySlow(t)
	const ms = time.Millisecond
	handlers := []func(*Job){
		chargeOnce,
		func(j *Job) {
			if j.Get(j.Text) == "" {
				j.Work(20 * ms)
				j.EffectOnce("charge", j.Text)
				j.Set(j.Text, "done")
			}
			j.Acknowledge()
		},
		func(j *Job) {
			j.Publish("later", j.Text+"/a")
			j.Publish("later", j.Text+"/b")
			j.Acknowledge()
		},
		func(j *Job) {
			if j.Extend(time.Second) == nil {
				chargeOnce(j)
			}
		},
	}
	for seed := range uint64(testflags.SlowAmount(20, 400)) {
		r := rand.New(rand.NewPCG(seed, 1))
		options := draws.Pick(r,
			mq.QueueOptions{}, mq.QueueOptions{Contract: mq.EffectivelyOnce}, mq.QueueOptions{DeliveryLimit: 6},
			mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}, mq.QueueOptions{MaxLength: 3, Overflow: mq.RejectPublish})
		options.Lease = draws.Pick(r, 400*ms, 2*time.Second)
		consumer := Consumer{Queue: "orders", Prefetch: draws.Pick(r, 1, 3, 30), Parallel: r.IntN(2) == 0}.Handle(draws.Pick(r, handlers...))
		clients := []QueueClient{Producer{Queue: "orders", Rate: 4}, Consumer{Queue: "later"}.Handle(chargeOnce), consumer, consumer}
		s := Queues{"orders": options, "later": {Lease: 400 * ms}}.Scenario(clients[:3+r.IntN(2)]...)
		s.Duration = 2 * time.Second
		s.Set = map[string]string{"push": draws.Pick(r, "on", "off"), "loss": draws.Pick(r, "0", "0.02")}
		s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
		span, target := sim.Between(800*ms, 1400*ms), draws.Pick(r, sim.Leader, "C1", "C3")
		s.Schedule = draws.Pick(r, nil, sim.Schedule{sim.Crash{Span: span, Target: target}}, sim.Schedule{sim.Pause{Span: span, Target: target}})
		result := new(handlerWatch).simulateSeed(s, draws.Pick(r, Raft, Paxos), seed, nil)
		assert.Equal(t, linearizability.VerdictOK, result.Verdict, "seed %d: %v %s", seed, result.Err, result.Violation)
		assert.Positive(t, result.Evidence().Hits["pause"], "seed %d", seed)
		assert.NotContains(t, fmt.Sprint(result.Evidence().Notes), "crash points were not tested", "seed %d", seed)
	}
}

// A fault may delay or reorder the first two messages, which legitimately changes their idempotency keys.
func TestIdempotencyKeysMayDependOnStateAndTime(t *testing.T) {
	testflags.OnlySlow(t)
	const ms = time.Millisecond
	for name, shipsFree := range map[string]func(*Job) bool{
		"database": func(j *Job) bool {
			j.CompareAndSet("coupon", "", j.Text)
			return j.Get("coupon") == j.Text
		},
		"key":  func(j *Job) bool { return !j.EffectOnce("open the shop", "today") && j.Text == "C1-2" },
		"time": func(j *Job) bool { return j.Now() > 700*ms },
	} {
		for _, hasCheckpoint := range []bool{false, true} {
			consumer := Consumer{Queue: "orders"}.Handle(func(j *Job) {
				isFree := shipsFree(j)
				if !hasCheckpoint || j.Get(j.Text) == "" {
					j.EffectOnce("charge", j.Text+"/goods")
					j.Set(j.Text, "goods")
				}
				if !isFree {
					j.EffectOnce("charge", j.Text+"/shipping")
				}
				j.Acknowledge()
			})
			s := Queues{"orders": {Lease: 300 * ms}}.Scenario(Producer{Queue: "orders", Rate: 1}, consumer, consumer)
			s.Clients[0] = Load{Calls: []Call{{At: 500 * ms, Number: 1}, {At: 600 * ms, Number: 2}, {At: 650 * ms, Number: 3}}}
			s.Servers = 1
			s.Duration = time.Second
			s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
			for seed := range uint64(testflags.SlowAmount(1, 3)) {
				r := new(handlerWatch).simulateSeed(s, Raft, seed, nil)
				assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s, checkpoint %v: %s", name, hasCheckpoint, r.Violation)
			}
		}
	}
}
