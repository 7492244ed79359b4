package lab

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

func TestFailedExpectationNamesRemovalOptions(t *testing.T) {
	failsOn := func(text string, fail func(*Job)) func(*Job) {
		return func(j *Job) {
			if j.Text == text || j.Poison {
				fail(j)
				return
			}
			chargeOnce(j)
		}
	}
	retry := func(j *Job) { j.Extend(time.Millisecond) }
	reject := func(j *Job) { j.Reject() }
	charged, failing := ExactlyOnce("orders", "charge"), Check("fails", func(t *CheckT, _ *Result) { t.Error("failed") })
	const notPoison = " It is not a poison message (see Producer.Poison and job.Poison), so the expectation applies to it."
	for name, c := range map[string]struct {
		options mq.QueueOptions
		poison  float64
		handler func(*Job)
		expect  Expectation
		want    string
	}{
		"default limit": {
			handler: failsOn("C1-2", retry), expect: charged,
			want: `The queue "orders" discarded "C1-2" at the default DeliveryLimit of 20, which mq.NoDeliveryLimit disables.` + notPoison,
		},
		"dead letter among poison messages": {
			options: mq.QueueOptions{DeliveryLimit: 3, DeadLetters: "dead"}, poison: 0.5, handler: retry, expect: charged,
			want: `The queue "orders" dead-lettered "C1-4" at its DeliveryLimit of 3.` + notPoison,
		},
		"rejected": {
			options: mq.QueueOptions{DeadLetters: "dead"}, handler: failsOn("C1-2", reject), expect: charged,
			want: `The queue "orders" dead-lettered "C1-2" because a consumer rejected it.` + notPoison,
		},
		"expired": {
			options: mq.QueueOptions{Lease: time.Second, TTL: 500 * time.Millisecond, DeadLetters: "dead"},
			handler: failsOn("C1-2", func(*Job) {}), expect: failing,
			want: `The queue "orders" dead-lettered "C1-2" when its TTL expired.`,
		},
		"poison": {
			options: mq.QueueOptions{DeliveryLimit: 2}, poison: 1, handler: failsOn("", retry), expect: failing,
			want: `The queue "orders" discarded "C1-1" at its DeliveryLimit of 2. The producer's Poison field marked it as a poison message.`,
		},
		"lost without a removal":         {options: mq.QueueOptions{DeliveryLimit: 1}, handler: failsOn("C1-2", func(j *Job) { j.Acknowledge() }), expect: charged},
		"rejected without a dead letter": {handler: failsOn("C1-2", reject), expect: charged},
	} {
		t.Run(name, func(t *testing.T) {
			queues := Queues{"orders": c.options}
			if c.options.DeadLetters != "" {
				queues["dead"] = mq.QueueOptions{}
			}
			s := queues.Scenario(Producer{Queue: "orders", Rate: 10, Poison: c.poison}, Consumer{Queue: "orders"}.Handle(c.handler))
			s.Servers = 1
			s.Duration = time.Second
			s.Expect = []Expectation{c.expect}
			r := Run(s, Raft, 1)
			require.Equal(t, linearizability.VerdictViolation, r.Verdict, r.Err)
			assert.Equal(t, c.want, reporterOf(r).describeRemoval())
			if c.want == "" {
				assert.NotRegexp(t, "DeliveryLimit|Poison", r.Account())
				return
			}
			assert.Contains(t, r.Account(), c.want)

			s.Expect = nil
			assert.Empty(t, reporterOf(Run(s, Raft, 1)).describeRemoval(), "no expectation failed")
		})
	}
}

func TestFailedExpectationMentionsEmptyRun(t *testing.T) {
	for rate, isEmpty := range map[float64]bool{0.001: true, 10: false} {
		s := Queues{"orders": {}}.Scenario(Producer{Queue: "orders", Rate: rate}, Consumer{Queue: "orders"})
		s.Servers, s.Duration = 1, time.Second
		s.Expect = []Expectation{Check("fails", func(t *CheckT, _ *Result) { t.Error("failed") })}
		r := Run(s, Raft, 1)
		require.Equal(t, linearizability.VerdictViolation, r.Verdict, r.Err)
		assert.Equal(t, isEmpty, strings.Contains(r.Account(), "No message was published"))
	}
}
