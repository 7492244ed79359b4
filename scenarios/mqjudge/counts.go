package mqjudge

import (
	"maps"
	"slices"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// count holds lower and upper bounds on how many times an event occurred, based on the clients'
// observations.
type count struct{ lower, upper uint64 }

// add counts n events caused by one command. They raise the lower bound only if the command
// completed before the service's final counters were queried, since those counters may otherwise
// not include it.
func (c *count) add(i interval, known bool, n uint64, j checker) {
	c.upper += n
	if known && i.ended < j.Audit.Begun {
		c.lower += n
	}
}

// counts checks that the service's counters are consistent with the clients' observations.
func (ck checker) counts() {
	if !ck.Drained {
		return
	}
	for _, queue := range slices.Sorted(maps.Keys(ck.Audit.Queues)) {
		q := ck.Audit.Queues[queue]
		if ck.removes(queue, true, endOfTime) {
			continue // deleting a queue resets its counters
		}
		for _, c := range []struct {
			name string
			told uint64
			seen count
		}{
			{"published", q.Published, ck.published(queue)},
			{"delivered", q.Delivered, ck.delivered(queue, 1)},
			{"redelivered", q.Redelivered, ck.delivered(queue, 2)},
			{"acknowledged", q.Acknowledged, ck.said(queue, mq.Acknowledging)},
			{"returned", q.Returned, ck.said(queue, mq.Returning)},
			{"rejected", q.Rejected, ck.said(queue, mq.Rejecting)},
			{"purged", q.Purged, ck.purged(queue)},
		} {
			if c.told < c.seen.lower || c.told > c.seen.upper {
				ck.reportViolation(statisticsAdd, "queue %s reports that %d messages were %s, but clients observed between %d and %d",
					queue, c.told, c.name, c.seen.lower, c.seen.upper)
			}
		}
		ended := q.Acknowledged + q.Returned + q.Rejected + q.LeasesExpired
		if q.Options.Contract != mq.AtMostOnce && q.Delivered != ended+q.Leased {
			ck.reportViolation(statisticsAdd, "queue %s reports %d leases granted and %d ended, which does not match its number of active leases", queue, q.Delivered, ended)
		}
		target := q.Options.DeadLetters
		if q.Options.DeadLetterExchange != "" {
			if !ck.followsExchanges {
				continue
			}
			target = ck.Topology.Queues[queue].DeadLetters
		}
		if target == "" && q.DeadLettered > 0 || target != "" && q.Discarded > 0 {
			ck.reportViolation(deadLetters, "queue %s reports %d dead letters (its dead-letter queue is %q) and %d discarded messages, which contradicts its configuration", queue, q.DeadLettered, target, q.Discarded)
		}
	}
}

func (ck checker) published(queue string) (c count) {
	for _, e := range ck.enqueues {
		if e.queue == queue && e.outcome != linearizability.OutcomeFailed {
			c.add(e.interval, e.outcome == linearizability.OutcomeOK, 1, ck)
		}
	}
	return c
}

// delivered counts the deliveries whose attempt number is at least attempt.
func (ck checker) delivered(queue string, attempt uint32) (c count) {
	for _, d := range ck.deliveries {
		if d.queue == queue && d.lease.Attempt >= attempt {
			c.add(d.interval, true, 1, ck)
		}
	}
	for _, r := range ck.receives {
		if r.queue == queue && !r.known {
			c.add(r.interval, false, uint64(r.max), ck)
		}
	}
	return c
}

func (ck checker) said(queue string, how mq.Settlement) (c count) {
	for _, s := range ck.settled {
		if s.queue == queue && s.how == how && s.err == nil {
			c.add(s.interval, s.known, 1, ck)
		}
	}
	return c
}

func (ck checker) purged(queue string) (c count) {
	for _, r := range ck.removals {
		switch {
		case r.queue != queue:
		case r.known:
			c.add(r.interval, true, r.messages, ck)
		default:
			c.upper = 1 << 62
		}
	}
	return c
}

// sourceDeleted reports whether any queue that sends its dead letters to the given queue may have
// been deleted.
func (ck checker) sourceDeleted(queue string) bool {
	for name, o := range ck.Topology.Queues {
		if o.DeadLetters == queue && ck.removes(name, true, endOfTime) {
			return true
		}
	}
	return false
}

// statistics checks that the service's final counters are consistent with each other.
func (ck checker) statistics() {
	if !ck.Drained {
		return
	}
	died := make(map[string]uint64) // number of dead letters sent to each queue
	for queue, q := range ck.Audit.Queues {
		died[ck.Topology.Queues[queue].DeadLetters] += q.DeadLettered
	}
	for _, queue := range slices.Sorted(maps.Keys(ck.Audit.Queues)) {
		q := ck.Audit.Queues[queue]
		gone := q.Purged + q.DeadLettered + q.Discarded
		if q.Options.Contract == mq.AtMostOnce {
			gone += q.Delivered
		} else {
			gone += q.Acknowledged
		}
		if stored := q.Published + q.DeadLetters; stored != q.Ready+q.Leased+gone {
			ck.reportViolation(statisticsAdd, "queue %s: %d messages were stored, but %d are accounted for", queue, stored, q.Ready+q.Leased+gone)
		}
		// A deleted queue's counters are lost, so extra dead letters are allowed if a source queue
		// was deleted.
		if q.DeadLetters < died[queue] || q.DeadLetters > died[queue] && !ck.sourceDeleted(queue) {
			ck.reportViolation(deadLetters, "%d dead letters were sent to queue %s, but %d arrived", died[queue], queue, q.DeadLetters)
		}
	}
}
