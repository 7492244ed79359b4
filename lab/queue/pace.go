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
func (c *driver) KeepPace(d time.Duration) (until time.Duration) {
	c.overtime = d + min(longestLease(c.Messaging), longestAwaitedLease)
	return c.Until + c.overtime
}

// longestAwaitedLease limits the cost of a run.
const longestAwaitedLease = 5 * time.Minute

func longestLease(m Messaging) (longest time.Duration) {
	queues := mqjudge.NewTopology(m.Declarations).Queues
	for _, role := range m.Roles {
		if r, ok := role.(Receiver); ok && queues[r.Queue].Contract != mq.AtMostOnce {
			longest = max(longest, cmp.Or(r.Lease, queues[r.Queue].Lease, mq.DefaultLease))
		}
	}
	return longest
}

// draining reports whether the time to make messages is over.
func (c *driver) draining() bool { return c.Now() >= c.Until }

// hurrying reports whether consumers acknowledge every message, and hardly work on it.
func (c *driver) hurrying() bool { return c.Now() >= c.Until+c.overtime }

// wouldKeep reports whether a message would stay in its queue for ever. The receiver acknowledges such a message as
// soon as the publishers have stopped.
func (r *receiver) wouldKeep(poison bool) bool {
	options := r.driver.topology.Queues[r.Queue]
	return (poison || r.Return+r.Forget+r.Postpone >= 1) && options.DeliveryLimit == mq.NoDeliveryLimit && options.TTL == 0
}

// usualUntil returns when the first consumer hurried. Handlers never do.
func (c *driver) usualUntil() time.Duration {
	hurries := func(role Role) bool {
		_, publishes := role.(Publisher)
		return !publishes && handlerOf(role) == nil
	}
	switch {
	case c.cutShort:
		return c.Until
	case slices.ContainsFunc(c.Roles, hurries):
		return c.Until + c.overtime
	}
	return c.Now()
}
