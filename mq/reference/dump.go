package reference

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// String returns a dump of the entire state, in the same format that the tests of package mq use
// for the real state machine.
func (m *Machine) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "time %v gateways %v\n", m.now, m.gateways)
	slices.SortFunc(m.queues, func(a, b *queue) int { return cmp.Compare(a.name, b.name) })
	for _, q := range m.queues {
		fmt.Fprintf(&b, "queue %s %+v %+v next %d", q.name, q.options, q.counters, q.next)
		fmt.Fprintf(&b, " used %v by %v\n", q.used, q.subscriptions)
		for _, msg := range q.messages {
			fmt.Fprintf(&b, "%d %s %q %v deliveries %d", msg.pos, msg.key, msg.body, msg.published, msg.deliveries)
			if msg.held {
				fmt.Fprintf(&b, " held by %d until %v", msg.consumer, msg.deadline)
			}
			if msg.death != nil {
				fmt.Fprintf(&b, " %+v %+v", *msg.death, msg.deaths)
			}
			if msg.exchange != "" || msg.properties != "" || msg.expires > 0 || msg.priority > 0 || len(msg.deaths) > 0 {
				fmt.Fprintf(&b, " %s %q %v %d", msg.exchange, msg.properties, msg.expires, msg.priority)
			}
			b.WriteByte('\n')
		}
	}
	for _, l := range m.logs {
		fmt.Fprintf(&b, "log %s %+v\n", l.name, l.options)
		for i, p := range l.partitions {
			fmt.Fprintf(&b, "partition %d from %d:", i, p.start)
			for _, x := range p.records[p.start:] {
				fmt.Fprintf(&b, " %d %s %q %v", x.Offset, x.Key, x.Body, x.Published)
			}
			b.WriteByte('\n')
		}
		slices.SortFunc(l.groups, func(a, b *group) int { return cmp.Compare(a.name, b.name) })
		for _, g := range l.groups {
			fmt.Fprintf(&b, "group %s generation %d:", g.name, g.generation)
			for _, gm := range g.members {
				fmt.Fprintf(&b, " %d until %v", gm.id, gm.deadline)
			}
			for _, c := range g.committed {
				fmt.Fprintf(&b, " %v %d", c.Committed, c.Offset)
			}
			b.WriteByte('\n')
		}
	}
	slices.SortFunc(m.exchanges, func(a, b *exchange) int { return cmp.Compare(a.name, b.name) })
	for _, x := range m.exchanges {
		fmt.Fprintf(&b, "exchange %s %v %+v:", x.name, x.kind, x.options)
		slices.SortFunc(x.bindings, func(a, b [3]string) int { return slices.Compare(a[:], b[:]) })
		for _, t := range x.bindings {
			fmt.Fprintf(&b, " %q to %q", t[0], t[1])
			if t[2] != "" {
				fmt.Fprintf(&b, " as %q", t[2])
			}
		}
		b.WriteByte('\n')
	}
	for _, name := range slices.Sorted(maps.Keys(m.values)) {
		fmt.Fprintf(&b, "value %s %q\n", name, m.values[name])
	}
	return b.String()
}
