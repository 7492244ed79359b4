package mqjudge

import (
	"cmp"
	"maps"
	"slices"

	"quorumlab/mq"
)

const deadLetterExchange = "DeadLetterExchange"

// unsupportedOptions returns the names of the options in use that the checks for shared queues do
// not support, and whose effects they would misreport as violations. These options are tested
// instead by clients with private queues, whose responses a reference model predicts.
func (ev *Evidence) unsupportedOptions() (names []string) {
	subscribes := false // a queue's AutoDelete and SingleActive options have no effect without a subscription
	for a := range ev.shared() {
		_, is := a.Command.(mq.Subscribe)
		subscribes = subscribes || is
	}
	add := func(name string, used bool) {
		if used && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	inspect := func(c mq.Command) {
		switch c := c.(type) {
		case mq.DeclareQueue:
			add(deadLetterExchange, c.Options.DeadLetterExchange != "" && !ev.followsExchanges)
			add("Expires", c.Options.Expires > 0)
			add("AutoDelete", c.Options.AutoDelete && subscribes)
			add("SingleActive", c.Options.SingleActive && subscribes)
			add("Owner", c.Options.Owner != 0)
		case mq.DeclareExchange:
			add("Headers", c.Type == mq.Headers)
			add("Alternate", c.Options.Alternate != "")
			add("AutoDelete", c.Options.AutoDelete)
		case mq.Bind:
			add("ToExchange", c.ToExchange)
		case mq.Publish:
			add("CC or BCC", len(mq.WithoutHeaders(c.Properties, mq.HeaderCC, mq.HeaderBCC)) < len(c.Properties))
			add("SkipFull", c.SkipFull)
		case mq.ReplaceValue:
			add("ReplaceValue", true)
		case mq.Receive:
			add("Remove", c.Remove)
		}
	}
	for _, d := range ev.Topology.declarations {
		inspect(d)
	}
	for a := range ev.shared() {
		inspect(a.Command)
	}
	return names
}

// onlyDeadLettersDiffer reports whether the given unsupported options affect nothing but
// dead-letter routing.
func onlyDeadLettersDiffer(unsupported []string) bool {
	return len(unsupported) == 0 || slices.Equal(unsupported, []string{deadLetterExchange})
}

// checksWithoutDeadLetters lists the rules that do not depend on dead-letter routing.
var checksWithoutDeadLetters = []func(checker){
	checker.leases, checker.settling, checker.routing, checker.counts, checker.logs, checker.retention, checker.groups,
	checker.leasedQueues,
}

// FollowDeadLetterExchanges enables all rules for a run that uses dead-letter exchanges, provided
// that each exchange is equivalent to a fixed DeadLetters queue. Otherwise, it does nothing. The
// caller must have drained the queues until no more dead letters arrived.
func (ev *Evidence) FollowDeadLetterExchanges() {
	for a := range ev.shared() {
		switch a.Command.(type) {
		case mq.DeleteExchange, mq.DeleteQueue:
			return
		}
	}
	queues := maps.Clone(ev.Topology.Queues)
	for name, o := range ev.Topology.Queues {
		if o.DeadLetterExchange == "" {
			continue
		}
		target, known := ev.deadLetterTarget(name)
		if !known {
			return
		}
		o.DeadLetters = target
		queues[name] = o
	}
	ev.Topology.Queues = queues
	ev.followsExchanges = true
}

// deadLetterTarget returns the single queue to which a queue's dead-letter exchange routes all its
// dead letters. The target is known only if the bindings were created before any message was
// published, and the target does not forward dead letters itself.
func (ev *Evidence) deadLetterTarget(queue string) (target string, known bool) {
	o := ev.Topology.Queues[queue]
	kind, declared := ev.Topology.exchanges[o.DeadLetterExchange]
	if !declared || kind == mq.MQTT || o.DeadLetterKey == mq.EmptyKey || ev.Topology.namesAsDeadLetters(queue) {
		return "", false
	}
	for _, e := range ev.enqueues {
		if e.queue != queue {
			continue
		}
		changes := func(b rebinding) bool {
			return b.Exchange == o.DeadLetterExchange && (!b.bound || b.end == 0 || b.end > e.call)
		}
		targets := ev.Topology.targets(o.DeadLetterExchange, cmp.Or(o.DeadLetterKey, e.key))
		if len(targets) != 1 || target != "" && target != targets[0] || slices.ContainsFunc(ev.bindings, changes) {
			return "", false
		}
		target = targets[0]
	}
	next, isQueue := ev.Topology.Queues[target]
	return target, target == "" || isQueue && next.DeadLetters == "" && next.DeadLetterExchange == ""
}
