package mqjudge

import (
	"cmp"
	"maps"
	"slices"

	"quorumlab/mq"
)

const deadLetterExchange = "DeadLetterExchange"

// unsupportedOptions returns the options that were used, and that the rules for shared queues don't know.
// The rules would take their effects for violations. Such options are checked for walkers.
func (ev *Evidence) unsupportedOptions() (names []string) {
	subscribes := false // without a subscription, two options have no effect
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

// onlyDeadLettersDiffer reports whether some unfamiliar options change no more than where dead letters go.
func onlyDeadLettersDiffer(unsupported []string) bool {
	return len(unsupported) == 0 || slices.Equal(unsupported, []string{deadLetterExchange})
}

// checksWithoutDeadLetters lists the rules that hold wherever dead letters go.
var checksWithoutDeadLetters = []func(checker){
	checker.leases, checker.settling, checker.routing, checker.counts, checker.logs, checker.retention, checker.groups,
	checker.leasedQueues,
}

// FollowDeadLetterExchanges lets all rules check a run with dead-letter exchanges, if each works like the option
// DeadLetters. The caller must have emptied the queues until no more dead letters arrived.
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

// deadLetterTarget returns the queue to which an exchange routes all dead letters of a queue. It is known only
// if the bindings came before the messages, and a dead letter goes no further.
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
