package queue

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
)

// When the publishers stop, the consumers keep their pace for a while, so that the last messages take as long
// as any others. Then they hurry, because only an empty queue shows the checkers what is lost.

// KeepPace lets the consumers go on as usual for a time after the publishers have stopped, and for the longest lease.
func (d *driver) KeepPace(extra time.Duration) (until time.Duration) {
	d.overtime = extra + min(maxLease(d.Messaging), maxAwaitedLease)
	return d.Until + d.overtime
}

// maxAwaitedLease limits the cost of a run.
const maxAwaitedLease = 5 * time.Minute

func maxLease(m Messaging) (lease time.Duration) {
	queues := mqjudge.NewTopology(m.Declarations).Queues
	for _, role := range m.Roles {
		if r, ok := role.(Receiver); ok && queues[r.Queue].Contract != mq.AtMostOnce {
			lease = max(lease, cmp.Or(r.Lease, queues[r.Queue].Lease, mq.DefaultLease))
		}
	}
	return lease
}

// draining reports whether the time to make messages is over.
func (d *driver) draining() bool { return d.Now() >= d.Until }

// hurrying reports whether consumers acknowledge every message, and hardly work on it.
func (d *driver) hurrying() bool { return d.Now() >= d.Until+d.overtime }

// wouldKeep reports whether a message would stay in its queue for ever. The receiver acknowledges such a message as
// soon as the publishers have stopped.
func (r *receiver) wouldKeep(poison bool) bool {
	options := r.driver.topology.Queues[r.Queue]
	return (poison || r.Return+r.Forget+r.Postpone >= 1) && options.DeliveryLimit == mq.NoDeliveryLimit && options.TTL == 0
}

// usualUntil returns when the first consumer hurried. Handlers never do.
func (d *driver) usualUntil() time.Duration {
	hurries := func(role Role) bool {
		_, publishes := role.(Publisher)
		return !publishes && handlerOf(role) == nil
	}
	switch {
	case d.cutShort:
		return d.Until
	case slices.ContainsFunc(d.Roles, hurries):
		return d.Until + d.overtime
	}
	return d.Now()
}
