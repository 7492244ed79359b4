package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/lab/internal/expect"
	"quorumlab/linearizability"
	"quorumlab/mq"
)

func TestEffectThatOnlyFaultsCauseIsChecked(t *testing.T) {
	run := func(effect string, refund func(*Job)) *Result {
		s := withParking(givesUpAfter(3, inOrder(refund, rejectMessage)), mq.QueueOptions{DeliveryLimit: 6}, 0)
		s.Expect = []Expectation{AtMostOnce("orders", effect)}
		s.AllowNoEvidence = true // as in Test, the evidence determines whether the expectation was checked
		return runWithCrashPoints(s)
	}
	refundOnce := func(j *Job) { j.EffectOnce("refund", j.Text) }
	for effect, isChecked := range map[string]bool{"refund": true, "refnud": false} {
		r := run(effect, refundOnce)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		e := r.Evidence()
		e.Waived = false
		j := evidence.Judge(e, evidence.Options{})
		assert.Equal(t, isChecked, len(j.Missing) == 0, effect)
		assert.NotContains(t, strings.Join(j.Notes, "\n"), "was not checked")
	}
	assert.Contains(t, run("refund", func(j *Job) { j.Effect("refund") }).Violation, "produced it 2 times")
}

// withKeyedWork returns a scenario with two orders. The work function returns the idempotency keys for
// a job, which the job either uses itself or forwards in one follow-up message each.
func withKeyedWork(forwards bool, work func(j *Job) (keys []string, acknowledges bool)) Scenario {
	s := handledBy(func(j *Job) {
		keys, acknowledges := work(j)
		for _, key := range keys {
			if forwards {
				j.Publish("later", key)
			} else {
				j.EffectOnce("charge", key)
			}
		}
		if acknowledges {
			j.Acknowledge()
		}
	}, mq.QueueOptions{})
	s.Duration = 300 * time.Millisecond
	return s
}

func TestFaultFreeRunSetsNumberOfKeys(t *testing.T) {
	const advice, newKey = "give it a separate effect name", "a retried job used a new key"
	items := func(j *Job, suffix string) []string { return []string{j.Text + "/a" + suffix, j.Text + "/b" + suffix} }
	for name, c := range map[string]struct {
		work func(j *Job) (keys []string, acknowledges bool)
		want string
	}{
		"stable keys": {func(j *Job) ([]string, bool) { return items(j, ""), true }, ""},
		"stable keys after a retry without a fault": {func(j *Job) ([]string, bool) {
			if j.Attempt == 1 {
				return nil, false
			}
			return items(j, ""), true
		}, ""},
		"new keys in a retry without a fault": {func(j *Job) ([]string, bool) {
			return items(j, fmt.Sprint(j.Attempt)), j.Attempt > 1
		}, newKey},
		"an additional key after a crash": {func(j *Job) ([]string, bool) {
			if j.Attempt > 1 {
				return append(items(j, ""), j.Text+"/recovered"), true
			}
			return items(j, ""), true
		}, advice},
		"an additional key after a stall": {func(j *Job) ([]string, bool) {
			began := j.Now()
			j.Work(time.Millisecond)
			if j.Now()-began > 20*time.Millisecond {
				return append(items(j, ""), j.Text+"/slow"), true
			}
			return items(j, ""), true
		}, advice + "; if the number of keys depends on time"},
	} {
		for _, forwards := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, forwarded: %v", name, forwards), func(t *testing.T) {
				t.Parallel()
				r := runWithCrashPoints(withKeyedWork(forwards, c.work))
				require.NoError(t, r.Err)
				assert.Contains(t, r.Violation, c.want)
				assert.Equal(t, c.want == "", r.Verdict == linearizability.VerdictOK, r.Violation)
			})
		}
	}
}

func TestKeysCannotMultiplyEffectThatHadNoKey(t *testing.T) {
	s := handledBy(func(j *Job) {
		if j.Attempt == 1 {
			j.Acknowledge()
			j.Effect("charge")
			return
		}
		j.EffectOnce("charge", j.Text+"/again")
		chargeOnce(j)
	}, mq.QueueOptions{})
	s.Expect = []Expectation{AtMostOnce("orders", "charge")}
	assert.Contains(t, runWithCrashPoints(s).Violation, "more keys than in a fault-free run")
}

func TestRequeuedRefundMustKeepItsKey(t *testing.T) {
	s := handledBy(func(j *Job) {
		isRequeued := strings.HasSuffix(j.Text, "/again")
		if j.Attempt > 1 || isRequeued {
			j.EffectOnce("refund", j.Text)
		}
		if j.Attempt > 1 && !isRequeued {
			j.Publish("orders", j.Text+"/again")
		}
		j.Acknowledge()
	}, mq.QueueOptions{})
	s.Expect, s.AllowNoEvidence = []Expectation{AtMostOnce("orders", "refund")}, true
	assert.Contains(t, runWithCrashPoints(s).Violation, "used a new key (if each key is intended")
}

func TestEffectThatOnlyFaultsCauseMayFanOut(t *testing.T) {
	s := withKeyedWork(true, func(j *Job) ([]string, bool) {
		if j.Attempt == 1 {
			return nil, true
		}
		return []string{j.Text + "/a", j.Text + "/b"}, true
	})
	s.Expect, s.AllowNoEvidence = []Expectation{AtMostOnce("orders", "charge")}, true
	r := runWithCrashPoints(s)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.Equal(t, expect.Met, r.expectations[0].Status)
}
