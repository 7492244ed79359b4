package lab

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

func slowly(queue string, work time.Duration) Consumer {
	return Consumer{Queue: queue, Work: work, ConstantWork: true}
}

// cutShort returns a brief scenario whose time limit is about ten seconds plus its longest lease.
func cutShort(s Scenario) Scenario {
	s = briefly(s)
	s.Workload.Drain = 6 * time.Second
	return s
}

func countPoison(m *mqjudge.Record) (n int) {
	for _, trace := range m.Messages {
		n += oneIf(trace.Poison)
	}
	return n
}

var nothingIsLost = Check("nothing is lost", func(t *CheckT, r *Result) { assert.Zero(t, r.Messages.Lost) })

func TestSlowConsumerLetsMessagesExpire(t *testing.T) {
	const ttl = time.Minute
	s := briefly(Queues{"jobs": {TTL: ttl}}.Scenario(Producer{Queue: "jobs", Rate: 50}, slowly("jobs", time.Second)))
	m := passingRun(t, s, Raft, 1).Messages
	require.Greater(t, m.Confirmed, 80)
	assert.InDelta(t, (ttl + s.Duration).Seconds(), m.Confirmed-m.Lost, 1, "one message per second, until the last expires")
}

func TestEveryPoisonMessageBecomesDeadLetter(t *testing.T) {
	producer := Producer{Queue: "jobs", Rate: 10, Poison: 0.5}
	for name, s := range map[string]Scenario{
		"slow consumer": briefly(Queues{"jobs": {DeadLetters: "dead"}, "dead": {}}.Scenario(producer, slowly("jobs", 500*time.Millisecond))),
		"slow dead-letter consumer": cutShort(Queues{"jobs": {DeliveryLimit: 1, DeadLetters: "dead"}, "dead": {}}.Scenario(
			producer, Consumer{Queue: "jobs"}, slowly("dead", 10*time.Second))),
	} {
		r := passingRun(t, s, Raft, 1)
		poison := countPoison(r.Messages)
		require.Greater(t, poison, 5)
		assert.Equal(t, poison, r.Messages.Dead, name)
		assert.Equal(t, poison, highest(r.Messages.DeadLetters), name)
		assert.Equal(t, map[string]int{"delivery limit": poison}, r.Summary().Queue.DeadLettersBy, name)
	}
}

func TestPoisonBlocksItsQueue(t *testing.T) {
	s := briefly(Queues{"jobs": {Lease: time.Second, DeliveryLimit: mq.NoDeliveryLimit}}.Scenario(
		Producer{Queue: "jobs", Rate: 10, Poison: 0.5}, slowly("jobs", 100*time.Millisecond)))
	s.Expect = []Expectation{nothingIsLost}
	r := passingRun(t, s, Raft, 1)
	m := r.Messages
	delivered := 1 + slices.IndexFunc(m.Messages, func(m mqjudge.Trace) bool { return m.Poison })
	assert.Equal(t, delivered, m.Delivered)
	assert.Equal(t, m.Confirmed-delivered, m.Left)
	assert.Equal(t, 2*s.Duration+time.Second, r.Length)
	assert.Contains(t, r.Evidence().Notes, reachedTimeLimit)

	counts := r.Summary().Queue
	assert.Zero(t, counts.NeverDelivered)
	assert.Equal(t, m.Left, counts.Left)
	assert.Equal(t, 2*m.Left, counts.plus(counts).Left)
	assert.Contains(t, counts.String(), "still queued")
	assert.NotContains(t, counts.String(), "drop")
}

// The user's run must be all that its observers and its repetitions see.
func TestDrainIsNotPartOfTheRun(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: 2 * time.Second}}.Scenario(Producer{Queue: "jobs", Rate: 20}, slowly("jobs", time.Second)))
	var last time.Duration
	r := Observe(s, Raft, 1, func(w *sim.World) { w.Observe(sim.ObserverFunc(func(e *sim.Event) { last = e.At })) })
	require.Equal(t, linearizability.VerdictOK, r.Verdict)
	require.Positive(t, r.Messages.Left)
	assert.LessOrEqual(t, last, r.Length)
	assert.True(t, r.Observe(func(*sim.World) {}))
	assert.Len(t, r.History(), len(r.Operations))
	measured, err := Measure(s, Raft, 1, func(*sim.World) {})
	require.NoError(t, err)
	assert.Equal(t, r.Fingerprint, measured.Fingerprint)
}

func TestJobThatOutlastsTheRunIsDrained(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: time.Second}}.Scenario(Producer{Queue: "jobs", Rate: 5}, slowly("jobs", time.Hour)))
	r := passingRun(t, s, Raft, 1)
	assert.Empty(t, r.TooSlow)
	assert.Empty(t, r.Messages.Worked)
}

func TestCheckCannotPassWhileMessagesAreAtRisk(t *testing.T) {
	producer, poisoner := Producer{Queue: "jobs", Rate: 10}, Producer{Queue: "jobs", Rate: 10, Poison: 0.5}
	for name, c := range map[string]struct {
		options  mq.QueueOptions
		producer Producer
		work     time.Duration
		risk     string
	}{
		"backlog":              {mq.QueueOptions{}, producer, 5 * time.Second, ""},
		"full queue":           {mq.QueueOptions{MaxLength: 100}, producer, 5 * time.Second, ""},
		"at most once":         {mq.QueueOptions{Contract: mq.AtMostOnce}, producer, 5 * time.Second, ""},
		"expiry":               {mq.QueueOptions{TTL: time.Minute}, producer, 5 * time.Second, "TTL"},
		"expired leases":       {mq.QueueOptions{Lease: time.Second}, producer, 2 * time.Second, "DeliveryLimit"},
		"one endless job":      {mq.QueueOptions{Lease: time.Second}, producer, time.Hour, "DeliveryLimit"},
		"poison":               {mq.QueueOptions{}, poisoner, 5 * time.Second, "DeliveryLimit"},
		"poison with long TTL": {mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit, TTL: time.Hour}, poisoner, time.Second, "TTL"},
	} {
		t.Run(name, func(t *testing.T) {
			s := cutShort(Queues{"jobs": c.options}.Scenario(c.producer, slowly("jobs", c.work)))
			s.Expect = []Expectation{nothingIsLost}
			r := Run(s, Raft, 1)
			require.Positive(t, r.Messages.Left)
			if c.risk == "" {
				assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Err)
				return
			}
			assert.Equal(t, linearizability.VerdictUnknown, r.Verdict)
			assert.ErrorContains(t, r.Err, "the "+c.risk+` option of queue "jobs" could still drop`)

			s.purpose = forTest // in which other seeds can make up for an untested expectation
			assert.Equal(t, linearizability.VerdictUnknown, Run(s, Raft, 1).Verdict)
			s.AllowNoEvidence = true
			assert.Equal(t, 1, passingRun(t, s, Raft, 1).Evidence().Expectations[0].Met)
		})
	}
}

func TestRedeliveryAfterCrashIsNoRisk(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: 2 * time.Second}}.Scenario(Producer{Queue: "jobs", Rate: 20}, slowly("jobs", time.Second)))
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 1100*time.Millisecond), Target: "C2"}}
	m := passingRun(t, s, Raft, 1).Messages
	require.Positive(t, m.Duplicated)
	require.Positive(t, m.Left)
	assert.Zero(t, m.AtRisk)
}

func TestFailedCheckMentionsTheTimeLimit(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: 2 * time.Second}}.Scenario(Producer{Queue: "jobs", Rate: 20}, slowly("jobs", time.Second)))
	s.Expect = []Expectation{Check("all are delivered", func(t *CheckT, r *Result) { assert.Zero(t, r.Messages.Left) })}
	r := Run(s, Raft, 1)
	assert.Contains(t, r.Violation, "The run reached its time limit of "+r.Length.String())
}

func TestFullQueueCountsItsDropsWithoutConsumer(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: time.Second, MaxLength: 5}}.Scenario(Producer{Queue: "jobs", Rate: 20}, Consumer{Queue: "jobs"}))
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 0), Target: "C2"}}
	m := Run(s, Raft, 1).Messages
	assert.InDelta(t, 5, m.Left, 1) // one more message may be leased to the crashed consumer
	assert.Greater(t, m.Lost, 5)
	assert.Equal(t, m.Lost, m.Overflowed)
}

func TestPoisonLoopLeavesTimeForLeasesToExpire(t *testing.T) {
	consumer := Consumer{Queue: "jobs", Work: 100 * time.Millisecond}
	s := briefly(Queues{"jobs": {DeliveryLimit: mq.NoDeliveryLimit}}.Scenario(Producer{Queue: "jobs", Rate: 5, Poison: 1}, consumer, consumer))
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(1500*time.Millisecond, 1600*time.Millisecond), Target: "C2"}}
	assert.Greater(t, slices.Max(passingRun(t, s, Raft, 1).Messages.RedeliveredAfter), mq.DefaultLease-time.Second)
}

func TestPoisonInAnotherQueueDoesNotShortenTheRun(t *testing.T) {
	s := briefly(Queues{"orders": {DeliveryLimit: 3}, "audit": {DeliveryLimit: mq.NoDeliveryLimit}}.Scenario(
		Producer{Queue: "orders", Rate: 5, Poison: 0.5}, Consumer{Queue: "orders"}, Producer{Queue: "audit", Rate: 5}, slowly("audit", 8*time.Second)))
	r := passingRun(t, s, Raft, 1)
	require.Greater(t, r.Length, 2*s.Duration+mq.DefaultLease)
	assert.True(t, r.Messages.Drained)
}

func TestParkedPoisonDoesNotLoop(t *testing.T) {
	for name, park := range map[string]func(*Job){
		"dead letter": func(job *Job) { job.Reject() },
		"copy": func(job *Job) {
			job.Publish("dead", job.Text)
			job.Acknowledge()
		},
	} {
		for _, ttl := range []time.Duration{0, 24 * time.Hour} {
			s := briefly(Queues{"jobs": {DeadLetters: "dead"}, "dead": {DeliveryLimit: mq.NoDeliveryLimit, TTL: ttl}}.Scenario(
				Producer{Queue: "jobs", Rate: 5, Poison: 1}, Consumer{Queue: "jobs"}.Handle(park), slowly("dead", time.Second)))
			m := passingRun(t, s, Raft, 1).Messages
			assert.True(t, m.Drained, name)
			assert.Empty(t, m.Redelivered, name)
		}
	}
}

func TestConsumerOfParkedPoisonStillCrashes(t *testing.T) {
	s := briefly(Queues{"jobs": {Lease: time.Second, DeliveryLimit: 1, DeadLetters: "dead"}, "dead": {Lease: time.Second, DeliveryLimit: mq.NoDeliveryLimit}}.Scenario(
		Producer{Queue: "jobs", Rate: 5, Poison: 1}, Consumer{Queue: "jobs"}, Consumer{Queue: "dead", CrashOnPoison: true}))
	assert.Greater(t, passingRun(t, s, Raft, 1).Stats.Exits, 3)
}

func TestHandlerBesideBlockedQueueIsRejected(t *testing.T) {
	scenario := func(audit mq.QueueOptions, more ...QueueClient) Scenario {
		s := briefly(Queues{"orders": {}, "audit": audit}.Scenario(append([]QueueClient{
			Producer{Queue: "orders", Rate: 5}, Consumer{Queue: "orders"}.Handle(chargeOnce),
			Producer{Queue: "audit", Rate: 5, Poison: 0.5}, slowly("audit", 100*time.Millisecond),
		}, more...)...))
		s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
		return s
	}
	endless := mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}
	r := Run(scenario(endless), Raft, 1)
	assert.ErrorContains(t, r.Err, `DeliveryLimit of queue "audit"`)
	assert.ErrorContains(t, r.Err, "set a limit such as 5")
	assert.Zero(t, r.Length)

	passingRun(t, scenario(mq.QueueOptions{DeliveryLimit: 5}), Raft, 1)
	passingRun(t, scenario(mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit, TTL: 5 * time.Second}), Raft, 1)
	passingRun(t, scenario(endless, Consumer{Queue: "audit"}.Handle(func(job *Job) { job.Reject() })), Raft, 1)
}

func TestEffectsAreCheckedBesideBacklog(t *testing.T) {
	scenario := func(handler func(*Job)) Scenario {
		s := cutShort(Queues{"orders": {Lease: time.Second}, "audit": {Lease: 3 * time.Second}}.Scenario(
			Producer{Queue: "orders", Rate: 5}, Consumer{Queue: "orders"}.Handle(handler),
			Producer{Queue: "audit", Rate: 20}, slowly("audit", 2*time.Second)))
		s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
		return s
	}
	require.Positive(t, passingRun(t, scenario(chargeOnce), Raft, 1).Messages.Left)

	r := Run(scenario(func(job *Job) {
		if job.Text != "C1-2" {
			job.Effect("charge")
		}
		job.Acknowledge()
	}), Raft, 1)
	assert.Contains(t, r.Violation, `"C1-2" never produced it`)
	assert.Positive(t, r.Messages.Left)
}

// The drain acknowledges the messages that would have become dead letters, so it must not decide their effects.
func TestDrainDoesNotDecideEffectsOfDeadLetters(t *testing.T) {
	alert := func(job *Job) {
		job.EffectOnce("alert", job.Text)
		job.Acknowledge()
	}
	s := cutShort(Queues{"jobs": {Lease: 200 * time.Millisecond, DeliveryLimit: 1, DeadLetters: "dead"}, "dead": {Lease: 200 * time.Millisecond}}.Scenario(
		Producer{Queue: "jobs", Rate: 5}, slowly("jobs", 8*time.Second), Consumer{Queue: "dead"}.Handle(alert)))
	for _, x := range []Expectation{ExactlyOnce("jobs", "alert"), AtMostOnce("jobs", "alert")} {
		s.Expect, s.purpose = []Expectation{x}, forTest
		r := Run(s, Raft, 1)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict, r.Violation)
		assert.ErrorContains(t, r.Err, "could still drop")
	}
}

func TestConsumerDrainsQueueOfBusyHandler(t *testing.T) {
	consumer := slowly("jobs", 2*time.Second)
	s := cutShort(Queues{"jobs": {Lease: 3 * time.Second}}.Scenario(Producer{Queue: "jobs", Rate: 20}, consumer, consumer.Handle(chargeOnce)))
	assert.Positive(t, passingRun(t, s, Raft, 1).Messages.Left)
}

func TestPoisonThatAwaitsSpaceIsARisk(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: 6 * time.Second, MaxLength: 2, Overflow: mq.RejectPublish}}.Scenario(
		Producer{Queue: "jobs", Rate: 20}, Producer{Queue: "jobs", Rate: 1, Poison: 1}, slowly("jobs", 5*time.Second)))
	s.Clients[1] = Load{Calls: []Call{{At: 1900 * time.Millisecond, Number: 1}}}
	m := passingRun(t, s, Raft, 1).Messages
	require.False(t, slices.ContainsFunc(m.Messages, func(m mqjudge.Trace) bool { return m.Poison && m.Confirmed > 0 }))
	assert.Positive(t, m.AtRisk)
}

func TestDeliveryInFlightIsNotLost(t *testing.T) {
	consumer := slowly("jobs", 300*time.Millisecond)
	s := cutShort(Queues{"jobs": {Contract: mq.AtMostOnce}}.Scenario(Producer{Queue: "jobs", Rate: 40}, consumer, consumer))
	s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(900*time.Millisecond, 0), Target: "C2"}} // while it awaits a message
	s.Clients[0] = Load{}
	for i := range 100 {
		s.Clients[0].Calls = append(s.Clients[0].Calls, Call{At: time.Second + time.Duration(i)*9*time.Millisecond, Number: i + 1})
	}
	m := Run(s, Raft, 1).Messages
	require.Positive(t, m.Left)
	assert.Zero(t, m.Lost)
}

// The follow-up run can vouch for the user's run only if the consumers did the same in both.
func TestDrainRepeatsTheRunWhateverTheClockDoes(t *testing.T) {
	queue := cutShort(Queues{"jobs": {Contract: mq.AtMostOnce}}.Scenario(
		Producer{Queue: "jobs", Rate: 20}, Consumer{Queue: "jobs", Prefetch: 100, Work: time.Second}))
	log := cutShort(drawnLog(rand.New(rand.NewPCG(1, 0))))
	log.Clients[1].Think = 3 * time.Second
	for _, s := range []Scenario{queue, log} {
		for _, rate := range []float64{-0.3, 0.3} {
			s.Schedule = sim.Schedule{sim.ClockDrift{Span: sim.Between(time.Second, 0), Target: "C2", Rate: rate}}
			p, err := resolve(s, Raft, 1)
			require.NoError(t, err)
			own := p.setUp()
			r := own.judge(own.run())
			require.NotNil(t, r.drained)
			isLater := func(w mqjudge.Work) bool { return w.Ended > r.Length }
			assert.True(t, slices.Equal(r.Messages.Worked, slices.DeleteFunc(r.drained.Messages.Worked, isLater)))
			assert.True(t, r.drained.Messages.Drained)
		}
	}
}

func TestSkippedRecordsAreLostBeforeTheLogHasDrained(t *testing.T) {
	testflags.OnlySlow(t)
	for name, set := range map[string]map[string]string{
		"log-commit-first": {"work-time": "200ms"},
		"insync-simple":    {"work-time": "200ms", "acks": "1", "latency": "20ms", "faults": "crash,start=2s,end=3s,target=leader"},
	} {
		s, err := ByName(name)
		require.NoError(t, err)
		s.Set = set
		protocol := Raft
		if name == "insync-simple" {
			protocol, err = ProtocolByName("insync")
			require.NoError(t, err)
		}
		m := passingRun(t, s, protocol, 1).Messages
		require.False(t, m.Drained, name)
		assert.Positive(t, m.Lost, name)
		assert.Zero(t, m.AtRisk, name)
		assert.Equal(t, m.Confirmed, m.Delivered+m.Lost-m.Discarded+m.Left, name)
	}
}

// forgetfulQueue confirms the 25th publish, but stores its message in another queue.
type forgetfulQueue struct {
	*mq.Machine
	publishes int
}

func (q *forgetfulQueue) Apply(command []byte) []byte {
	c, _ := mq.Decode(command)
	publish, isPublish := c.(mq.Publish)
	q.publishes += oneIf(isPublish)
	if isPublish && q.publishes == 25 {
		publish.Key = "void"
		command = mq.Encode(publish)
	}
	return q.Machine.Apply(command)
}

// Only the drain can show that a message from the end of the backlog is missing.
func TestDrainFindsLossBehindBacklog(t *testing.T) {
	s := cutShort(Queues{"jobs": {Lease: 3 * time.Second}, "void": {TTL: time.Millisecond}}.Scenario(
		Producer{Queue: "jobs", Rate: 20}, slowly("jobs", 2*time.Second))).OutsideOnly()
	s.Set = map[string]string{"push": "off"}
	forgetful := Raft
	forgetful.Name = "forgetful"
	forgetful.Server = func(servers []node.ID, _ func() rsm.StateMachine, settings Settings) node.Factory {
		return Raft.Server(servers, func() rsm.StateMachine { return &forgetfulQueue{Machine: mq.New()} }, settings)
	}
	limit := passingRun(t, s, Raft, 1).Length
	r := Run(s, forgetful, 1)
	require.Equal(t, linearizability.VerdictViolation, r.Verdict)
	assert.Greater(t, r.Length, limit, r.Violation)

	replayed := r.Freeze().Run(s, forgetful)
	assert.Equal(t, r.Fingerprint, replayed.Fingerprint)
	assert.Equal(t, r.Failure, replayed.Failure)
}

func TestDrainKeepsTheLink(t *testing.T) {
	s, err := ByName("queue-simple")
	require.NoError(t, err)
	s, err = s.With("duration=2s", "work-time=2s")
	require.NoError(t, err)
	r := passingRun(t, s, Raft, 1)
	require.True(t, r.isCutShort)
	link := r.Link()
	require.NotEmpty(t, link)
	r.plan = *r.plan.withDrain() // as in the result of a drain that fails
	assert.Equal(t, link, r.Link())
}

func TestScriptOmitsElectionOfFinalReads(t *testing.T) {
	results := Scenario{Protocols: []Protocol{Raft}}.RunScript(t, func(_ *testing.T, cluster *Script) {
		cluster.Put("x", "1")
		cluster.Crash(sim.Leader)
	})
	assert.Zero(t, results[0].LeaderChanges())
	assert.Equal(t, 1, results[0].Evidence().WritesRead)
}
