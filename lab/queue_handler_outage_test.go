package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

// deliveriesIn returns the delivery count of each of the producer's messages in a passing run.
func deliveriesIn(t *testing.T, r *Result) (counts []int) {
	t.Helper()
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s %v", r.Violation, r.Err)
	for _, m := range r.Messages.Messages {
		counts = append(counts, m.Deliveries)
	}
	return counts
}

func TestOutageFailsEveryMessageWithinItsOwnLimits(t *testing.T) {
	run := func(limit uint32, length time.Duration, handler func(*Job)) *Result {
		s := withParking(inOrder(getConfig, handler), mq.QueueOptions{DeliveryLimit: limit}, 0)
		s.AllowNoEvidence = true // a handler may charge no order at all
		s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", By: sim.ByOutage, Length: sim.Duration(length)}}
		return Run(s, Raft, 1)
	}
	for limit, want := range map[uint32]int{4: 4, 30: 30, 101: 26, mq.NoDeliveryLimit: 26} {
		counts := deliveriesIn(t, run(limit, 0, chargeOnce))
		require.Greater(t, len(counts), 5)
		for _, n := range counts {
			assert.Equal(t, want, n, "limit %d", limit)
		}
	}

	counts := deliveriesIn(t, run(4, 300*time.Millisecond, chargeOnce))
	assert.Equal(t, []int{4, 1}, []int{counts[0], counts[len(counts)-1]}, "the last message follows the outage")

	r := run(4, 0, chargesElse(func(j *Job) {
		if tryChargeOnce(j, j.Text) != nil { // a fallback fails too
			j.EffectOnce("alert", j.Text) // another effect does not
			saveMessage(j)
		}
	}))
	require.Len(t, deliveriesIn(t, r), len(r.Messages.Database))
	for order, alerts := range r.Messages.Effects("alert") {
		assert.Equal(t, []int{1, 0}, []int{alerts, r.Messages.Effects("charge")[order]}, order)
	}
}

func TestOutageFailsLastDeliveryOnlyIfLimitIsExplicit(t *testing.T) {
	for limit, wantsCharge := range map[uint32]bool{0: true, mq.DefaultDeliveryLimit: false} {
		s := withParking(inOrder(getConfig, chargeOnce), mq.QueueOptions{DeliveryLimit: limit}, 0)
		s.AllowNoEvidence = true
		s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", By: sim.ByOutage}}
		r := Run(s, Raft, 1)
		assert.EqualValues(t, mq.DefaultDeliveryLimit, deliveriesIn(t, r)[0])
		assert.Equal(t, wantsCharge, r.Messages.Effects("charge")["C1-1"] == 1, "limit %d", limit)
	}
}

// An outage lets a correct handler park every message, which violates a Check that tolerates only a few.
func TestCheckIsSkippedIfItNeedsSomeMessages(t *testing.T) {
	mostAreCharged := Check("at most two orders are not charged", func(t *CheckT, r *Result) {
		missing := 0
		for _, n := range r.Messages.Effects("charge") {
			missing += oneIf(n == 0)
		}
		assert.LessOrEqual(t, missing, 2)
	})
	for stage, design := range map[string]func(failed func(*Job)) handlerDesign{
		"first": func(failed func(*Job)) handlerDesign { return handlerDesign{handler: chargesElse(failed)} },
		"second": func(failed func(*Job)) handlerDesign {
			return handlerDesign{handler: inOrder(toNext, dropMessage), next: chargesElse(failed)}
		},
	} {
		for _, check := range []Expectation{mostAreCharged, countsEffect("charge", 1, 1)} {
			correct, wrong := design(saveMessage), design(noStep)
			correct.expect, wrong.expect = []Expectation{check}, []Expectation{check}
			r := runWithCrashPoints(correct.scenario())
			assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s stage: %s", stage, r.Violation)
			assert.Contains(t, fmt.Sprint(r.Evidence().Notes), "so it was skipped", stage)
			assert.Contains(t, runWithCrashPoints(wrong.scenario()).Violation, check.text, stage)
		}
	}
}

func TestScheduledCrashPointSkipsOnlyChecksThatNeedIt(t *testing.T) {
	for _, isFixed := range []bool{false, true} {
		s := checksOwnCrashPoint(isFixed)
		r := runWithCrashPoints(s)
		if !isFixed {
			assert.Contains(t, r.Violation, "produced it 2 times")
			assert.NotRegexp(t, "three deliveries|p100", r.Violation)
			continue
		}
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.Contains(t, fmt.Sprint(r.Evidence().Notes), `did not test "the first order has three deliveries"`)
		assert.NotContains(t, fmt.Sprint(r.Evidence().Notes), `did not test "the number of`)
	}
}

// The only charge is made by the job of the second order, on behalf of the first.
func TestCallsForOtherMessagesFail(t *testing.T) {
	firstIsCharged := Check("the first order is charged once it is done", func(t *CheckT, r *Result) {
		if r.Messages.Database["done/C1-1"] != "" {
			assert.Equal(t, 1, r.Messages.Effects("charge")["C1-1"])
		}
	})
	run := func(failed func(*Job)) *Result {
		return runWithCrashPoints(handlerDesign{expect: []Expectation{firstIsCharged}, handler: untilRetry(func(j *Job) {
			if j.Text == "C1-2" {
				if tryChargeOnce(j.For("C1-1"), "C1-1") != nil {
					failed(j)
				}
				j.Set("done/C1-1", "yes")
			}
		}, dropMessage)}.scenario())
	}
	assert.Contains(t, run(noStep).Violation, "the first order is charged")
	assert.Equal(t, linearizability.VerdictOK, run(retryLater).Verdict)
}

// The first run that reaches the dead-letter handler may have charged the order already, in which case the
// failed publish loses nothing. The seed decides which run that is.
func TestDeadLetterCallFailsBeforeWorkIsDone(t *testing.T) {
	ignoresError := inOrder(func(j *Job) { succeeds(j, publishMessage) }, dropMessage)
	for seed := range seedsBetween(1, testflags.SlowAmount(uint64(3), 10)) {
		r := new(handlerWatch).simulateSeed(hasDeadLetterHandler(ignoresError).scenario(), Raft, seed, nil)
		assert.Contains(t, r.Violation, "never produced it", "seed %d", seed)
	}
}
