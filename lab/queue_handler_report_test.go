package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/sim"
)

func TestReplayAfterHandlerIsEdited(t *testing.T) {
	saved := runWithCrashPoints(handledBy(chargeThenAcknowledge, mq.QueueOptions{})).Freeze()
	moved := func(j *Job) { j.Effect("charge"); j.Acknowledge() }
	for want, handler := range map[linearizability.Verdict]func(*Job){linearizability.VerdictViolation: moved, linearizability.VerdictOK: chargeOnce} {
		s := handledBy(handler, mq.QueueOptions{})
		r := saved.Run(s, Raft)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict)
		assert.ErrorIs(t, r.Err, errMissedCrash)

		r = new(handlerWatch).replayInTest(s, saved, Raft)
		assert.Equal(t, want, r.Verdict)
		assert.Positive(t, r.Evidence().Hits["crash-point"])

		s.Schedule, s.NoAutomaticFaults = saved.Schedule, true // no other crash points are tried
		assert.ErrorIs(t, new(handlerWatch).replayInTest(s, saved, Raft).Err, errMissedCrash)
	}
}

func TestOtherCrashPointsAreTriedIfReplayPasses(t *testing.T) {
	s := handledBy(chargeThenAcknowledge, mq.QueueOptions{})
	saved := runWithCrashPoints(s).Freeze()
	saved.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", Call: 2}}
	require.Equal(t, linearizability.VerdictOK, saved.Run(s, Raft).Verdict)
	assert.Contains(t, new(handlerWatch).replayInTest(s, saved, Raft).Violation, "produced it 2 times")
}

func TestCrashPointOnLineWithoutJobCallIsReported(t *testing.T) {
	s := handledBy(chargeThenAcknowledge, mq.QueueOptions{})
	s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", After: "queue_handler_test.go:1"}}
	judged := evidence.Judge(Run(s, Raft, 1).Evidence(), evidence.Options{})
	assert.Contains(t, fmt.Sprint(judged.Missing), "Change the After field")
}

func TestShrinkingKeepsHandlerAndCrashPoint(t *testing.T) {
	testflags.OnlySlow(t)
	for _, options := range []mq.QueueOptions{{TTL: 200 * time.Millisecond}, {Contract: mq.AtMostOnce}, {DeliveryLimit: 1}} {
		s := handledBy(chargeOnce, options)
		small, spent, err := Shrink(t.Context(), runWithCrashPoints(s).Freeze(), s, Raft, Budget{Runs: 150}, nil)
		require.NoError(t, err)
		assert.Contains(t, small.Violation, "C2 crashed")
		assert.Empty(t, spent.Control)
	}
}

func TestMessageTimelineShowsAttemptsAndFaults(t *testing.T) {
	s := handledBy(func(j *Job) {
		j.Extend(250 * time.Millisecond)
		j.Work(200 * time.Millisecond)
		chargeThenAcknowledge(j)
	}, mq.QueueOptions{})
	s.Clients[0] = Load{Calls: []Call{{At: 500 * time.Millisecond, Number: 1}}}
	s.Schedule = sim.Schedule{
		sim.Pause{Span: sim.Between(350*time.Millisecond, 400*time.Millisecond), Target: "C3"},
		sim.Pause{Span: sim.Between(600*time.Millisecond, 900*time.Millisecond), Target: "C2"},
	}
	story := Run(s, Raft, 1).Violation
	assert.Contains(t, story, "C2 extended the lease to expire in 250ms")
	assert.Contains(t, story, "C2, still handling attempt 1, sent its acknowledgement too late: the lease had expired")
	assert.Contains(t, story, "Faults during this period: pause of C2")
}

func TestHandlerPanicStackContainsOnlyHandlerFrames(t *testing.T) {
	calls := Run(handledBy(func(*Job) { panic("oh") }, mq.QueueOptions{}), Raft, 1).PanicCalls()
	require.Len(t, calls, 1)
	assert.Contains(t, calls[0], "queue_handler_report_test.go:")
}

func TestClientCrashDoesNotCountAsResponseGap(t *testing.T) {
	s := handledBy(chargeOnce, mq.QueueOptions{})
	s.Clients[0] = Load{Calls: []Call{{At: 500 * time.Millisecond, Number: 1}, {At: 600 * time.Millisecond, Number: 2}}}
	operations := Run(s, Raft, 1).Operations
	last := operations[len(operations)-1]
	require.IsType(t, linearizability.Acknowledge{}, last.Input)
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(last.Called+time.Microsecond, 2*time.Second), Target: "C2"}}
	summary := Run(s, Raft, 1).Summary()
	assert.Less(t, *summary.GapMs, 20.0)
	assert.False(t, summary.GapAtLeast)
}

func TestMessageTimelineShowsActualCauseOfDuplicate(t *testing.T) {
	const ms = time.Millisecond
	queues := Queues{"orders": {Lease: 300 * ms, DeliveryLimit: 4}}
	charges := Consumer{Queue: "orders"}.Handle(chargeThenAcknowledge)
	neverAcknowledges := Consumer{Queue: "orders"}.Handle(func(j *Job) { j.Effect("charge") })
	timelineOf := func(s Scenario, faults ...sim.Fault) string {
		s.Servers = 1
		s.Duration = 2 * time.Second
		s.Schedule = faults
		s.Expect = []Expectation{AtMostOnce("orders", "charge")}
		return Run(s, Raft, 1).Violation
	}
	span := sim.Between(500*ms, 1500*ms)

	late := timelineOf(queues.Scenario(Producer{Queue: "orders", Rate: 8}, charges, charges), sim.Pause{Span: span, Target: "C2"})
	assert.Contains(t, late, "(attempt 1, which arrived late)")
	assert.Contains(t, late, `C2, still handling attempt 1, performed the effect "charge" again`)
	assert.NotContains(t, late, "producer")

	noConfirmations := sim.Partition{Span: span, Side: "C1", Direction: sim.Inward}
	resent := timelineOf(queues.Scenario(Producer{Queue: "orders", Rate: 8, Reconnect: 200 * ms}, charges), noConfirmations)
	assert.Contains(t, resent, "The producer resent the message")

	returned := timelineOf(queues.Scenario(Producer{Queue: "orders", Rate: 2, Poison: 1}, neverAcknowledges, Consumer{Queue: "orders"}))
	assert.Contains(t, returned, "C3 returned the message")
}

func TestJobPanicsWhenUsedOutsideHandler(t *testing.T) {
	var kept *Job
	Run(handledBy(func(j *Job) { kept = j; chargeOnce(j) }, mq.QueueOptions{}), Raft, 1)
	defer func() { assert.Contains(t, fmt.Sprint(recover()), "another goroutine") }()
	kept.Effect("charge")
}

func TestHandlerPanicReportShowsMessageTimeline(t *testing.T) {
	r := runWithCrashPoints(handledBy(func(j *Job) {
		if j.Get(j.Text) == "paying" {
			panic("stuck")
		}
		j.Set(j.Text, "paying")
		j.Set(j.Text, "paid")
		chargeOnce(j)
	}, mq.QueueOptions{}))
	assert.Regexp(t, `(?s)^panic: stuck.*C2 crashed after.*read "C1-\d+" = "paying".*C2 panicked at queue_handler_report_test.go`, r.Account())
	assert.NotContains(t, r.Account(), "S1")
	assert.True(t, r.blamesHandler())
}

func TestInfiniteLoopReportShowsOnlyMessageTimeline(t *testing.T) {
	s := withOneOrder(handledBy(func(j *Job) {
		for {
			j.Effect("charge")
		}
	}, mq.QueueOptions{}))
	s.Expect = nil
	account := Run(s, Raft, 1).Account()
	assert.Regexp(t, `The previous step was repeated \d+ more times`, account)
	assert.NotContains(t, account, "S1")
}

func TestFailedCheckOnHandlersShowsMessageTimeline(t *testing.T) {
	s := handledBy(func(j *Job) {
		if j.CompareAndSet(j.Text, "", "paying") {
			j.Set(j.Text, "paid")
		}
		j.Acknowledge()
	}, mq.QueueOptions{})
	failing := func(check func(*CheckT, *Result)) *Result {
		s.Expect = []Expectation{Check("something", check)}
		return runWithCrashPoints(s)
	}

	r := failing(func(t *CheckT, r *Result) { assert.NotContains(t, fmt.Sprint(r.Messages.Database), "paying") })
	assert.Regexp(t, `(?s)should not contain.*C2 crashed after.*because its value was "paying"`, r.Account())
	assert.True(t, r.blamesHandler())

	r = failing(func(t *CheckT, r *Result) { t.Errorf("C1-2 is %s", r.Messages.Database["C1-2"]) })
	assert.Contains(t, r.Account(), `C2 set "C1-2" to "paid"`)
	assert.True(t, r.blamesHandler())

	r = failing(func(t *CheckT, r *Result) { assert.Equal(t, 2, r.LeaderChanges()) })
	assert.Equal(t, Expected, r.Failure.Judge)
	assert.False(t, r.blamesHandler())
}

func TestAbridgedTimelineShowsEffectsAndMessageRemoval(t *testing.T) {
	story := Run(withOneOrder(handledBy(func(j *Job) {
		if j.Attempt == 12 || j.Attempt == 16 {
			j.EffectOnce("charge", j.Text)
			j.Effect("mail")
		}
		if j.Attempt == mq.DefaultDeliveryLimit {
			j.Work(time.Second)
			for range 5 {
				j.Get("late")
			}
		}
	}, mq.QueueOptions{})), Raft, 1).Violation
	assert.Regexp(t, `(?s)more times.*"charge" with the key.*"mail".*more times.*"mail" again.*more times.*removed "C1-1" \(reason: delivery limit\)\.$`, story)
}

func TestQueueLogEntriesAreDescribed(t *testing.T) {
	for _, p := range Protocols() {
		r := Run(handledBy(chargeOnce, mq.QueueOptions{}), p, 1)
		describe, e := entryDescriber(r.plan.Workload), r.plan.setUp()
		require.NoError(t, e.run())
		server := e.world.Handler(1)
		status := server.(node.StatusReporter).Status()
		var texts []string
		for i := max(status.First, 1); i <= status.Last; i++ {
			texts = append(texts, describe(server.(node.LogReporter).LogEntry(i)))
		}
		assert.Contains(t, texts, "Publish")
		assert.NotContains(t, texts, "malformed")
	}
}

func TestEffectsOfBinaryFollowUpsAreAttributedToOriginal(t *testing.T) {
	split := func(job *Job) {
		job.Publish("items", "\xfe")
		job.Publish("items", "\xff")
		job.Acknowledge()
	}
	pack := func(job *Job) {
		job.Effect("pack")
		job.Acknowledge()
	}
	s := Queues{"orders": {}, "items": {}}.Scenario(
		Producer{Queue: "orders", Rate: 5}, Consumer{Queue: "orders"}.Handle(split), Consumer{Queue: "items"}.Handle(pack))
	s.Duration = 2 * time.Second
	assert.Equal(t, "ok", Run(s, Raft, 1).Verdict.String())

	s.Expect = []Expectation{AtMostOnce("orders", "pack")}
	assert.Contains(t, Run(s, Raft, 1).Account(), `"pack", again on behalf of "C1-`)
}
