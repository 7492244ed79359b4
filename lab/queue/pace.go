package queue

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
)

// After the publishers stop, the consumers continue at their normal speed for a while, so that the
// latency of the last messages is not distorted. They then hurry to drain the queues, because the
// checkers can only detect lost messages once the queues are empty.

// KeepPace keeps the consumers running at their normal speed after the publishers stop, for extra
// plus the longest lease duration (at most maxAwaitedLease). It returns the time at which the
// consumers speed up to drain the queues.
func (d *driver) KeepPace(extra time.Duration) (until time.Duration) {
	d.overtime = extra + min(maxLease(d.Messaging), maxAwaitedLease)
	return d.Until + d.overtime
}

// maxAwaitedLease caps the time that KeepPace adds for leases to expire, to limit the cost of a
// run.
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

// draining reports whether the publishers have stopped creating messages.
func (d *driver) draining() bool { return d.Now() >= d.Until }

// hurrying reports whether the run is in its final phase, in which consumers acknowledge every
// message after minimal processing.
func (d *driver) hurrying() bool { return d.Now() >= d.Until+d.overtime }

// wouldKeep reports whether the receiver's configuration would leave a message in its queue
// forever. The receiver acknowledges such messages once the publishers have stopped.
func (r *receiver) wouldKeep(poison bool) bool {
	options := r.driver.topology.Queues[r.Queue]
	return (poison || r.Return+r.Forget+r.Postpone >= 1) && options.DeliveryLimit == mq.NoDeliveryLimit && options.TTL == 0
}

// usualUntil returns the time at which the first consumer stopped running at its normal speed.
// Consumers with handlers never speed up.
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
