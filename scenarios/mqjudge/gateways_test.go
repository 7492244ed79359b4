package mqjudge

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/mq"
)

func batch(commands ...mq.Command) (b mq.Batch) {
	for _, c := range commands {
		b.Add(c)
	}
	return b
}

// substitution models a bug in which the service applies a different command from the one sent.
type substitution struct{ sent, applied mq.Command }

// brokenBy runs the steps, each a command or a substitution, and returns the first violated rule.
// If buggy is false, the service ignores substitutions and applies the command that was sent.
func brokenBy(t *testing.T, steps []any, buggy bool) string {
	declared := []mq.Command{mq.DeclareQueue{Queue: "q"}, mq.DeclareExchange{Exchange: "x"}}
	machine, transcript := mq.New(), new(Transcript)
	for i, step := range append([]any{declared[0], declared[1], mq.KeepAlive{Timeout: time.Second}, mq.KeepAlive{Timeout: time.Second}}, steps...) {
		m, wrong := step.(substitution)
		if !wrong {
			m.sent = step.(mq.Command)
		}
		if !wrong || !buggy {
			m.applied = m.sent
		}
		a := answeredBy(machine, int64(2*i+1), m.applied)
		a.Command = m.sent
		transcript.Asked = append(transcript.Asked, a)
	}
	found := Read(Case{Transcript: transcript, Topology: NewTopology(declared)}).Judge()
	assert.False(t, found.Undecided)
	if len(found.Broken) == 0 {
		return ""
	}
	return found.Broken[0].Invariant
}

func TestGatewayRules(t *testing.T) {
	one, two := mq.GatewayID(1).Consumer(1), mq.GatewayID(2).Consumer(1)
	renew, end := mq.KeepAlive{Gateway: 1, Timeout: time.Second}, mq.KeepAlive{Gateway: 1}
	publish := mq.Publish{Key: "q", Messages: [][]byte{[]byte("m")}}
	take := func(c mq.ConsumerID) mq.Command { return mq.Receive{Queue: "q", Consumer: c, Max: 1} }
	lock := func(c mq.ConsumerID) mq.Command { return mq.Subscribe{Queue: "q", Consumer: c, Exclusive: true} }
	lease := []mq.Lease{{Message: 1, Attempt: 1}}
	unlock := mq.Unsubscribe{Queue: "q", Consumer: one}
	set, find := mq.SetValue{Name: "q", Value: []byte("v")}, mq.FindValues{Filter: "#"}
	nothing := batch()
	for _, c := range []struct {
		name, rule string
		steps      []any
	}{
		{"an ID is used twice", gatewayRule, []any{substitution{mq.KeepAlive{Timeout: time.Second}, renew}}},
		{"a gateway session ends early", gatewayRule, []any{substitution{renew, end}, renew}},
		{"a closed gateway is not fenced", gatewayRule, []any{end, substitution{mq.Fenced{Gateway: 1, Batch: batch(set)}, batch(set)}}},
		{"a lease outlasts its gateway", gatewayRule, []any{publish, take(one), substitution{end, renew}, mq.Acknowledge{Queue: "q", Consumer: one, Leases: lease}}},
		{"a lease ends before its gateway", leaseExclusion, []any{batch(publish, take(one)), substitution{nothing, mq.Return{Queue: "q", Consumer: one, Leases: lease}}, take(two), renew}},
		{"a lease ends with its gateway", "", []any{batch(publish, take(one), end, take(two))}},
		{"a batch loses a command", batchRule, []any{substitution{batch(renew, renew), batch(renew)}}},
		{"a fenced batch continues after an error", batchRule, []any{substitution{mq.Fenced{Gateway: 1, Batch: batch(mq.Purge{}, set)}, batch(mq.Purge{}, set)}}},
		{"two exclusive subscribers", subscriptionRule, []any{substitution{lock(one), nothing}, lock(two), renew}},
		{"an exclusive subscription survives Unsubscribe", subscriptionRule, []any{lock(one), substitution{unlock, nothing}, lock(two)}},
		{"an exclusive subscription outlasts its gateway", subscriptionRule, []any{lock(one), substitution{end, renew}, lock(two)}},
		{"a value is lost", "Linearizability", []any{substitution{set, nothing}, find}},
		{"a value is deleted with its queue", "", []any{set, mq.DeleteQueue{Queue: "q"}, find}},
		{"a value was never set", valueRule, []any{substitution{nothing, set}, find}},
		{"an exchange is lost", routing, []any{substitution{nothing, mq.DeleteExchange{Exchange: "x"}}, mq.DescribeExchange{Exchange: "x"}}},
	} {
		assert.Equal(t, c.rule, brokenBy(t, c.steps, true), c.name)
		assert.Empty(t, brokenBy(t, c.steps, false), c.name)
	}
}
