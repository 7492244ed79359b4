package queue

import (
	"cmp"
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

// hurrying is true earlier for a receiver that keeps every message, because waiting would end none.
func (r *receiver) hurrying() bool {
	return r.driver.hurrying() || r.driver.draining() && r.keepsAll()
}

func (r Receiver) keepsAll() bool { return r.Return+r.Forget+r.Postpone >= 1 }

// usualUntil returns when the first consumer hurries. Handlers never do.
func (c *driver) usualUntil() time.Duration {
	until := c.Now()
	for _, role := range c.Roles {
		switch role := role.(type) {
		case Follower:
			until = min(until, c.Until+c.overtime)
		case Receiver:
			if role.keepsAll() {
				return c.Until
			}
			if role.handler == nil {
				until = min(until, c.Until+c.overtime)
			}
		}
	}
	return until
}
