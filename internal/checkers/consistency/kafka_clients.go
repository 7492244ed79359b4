package consistency

import (
	"fmt"
	"maps"
	"slices"

	"quorumlab/linearizability"
)

// logClient tracks one client, which may act as both a producer and a consumer.
type logClient struct {
	*logs
	sent       map[string]sighting // the client's last send to each key
	positions  map[string]position // the client's position in each key, where known
	subscribed bool
	// rewound records how far the client has read each log that has stayed assigned to it since it
	// last rewound to the start.
	rewound map[string]logEnd
}

// position is the point in a log from which a consumer's next poll continues.
type position struct {
	next int64 // lowest offset that the next poll may return
	by   int   // the operation that set this position
	seek bool  // whether the client requested this offset explicitly
}

// logEnd records how far a consumer progressed after rewinding to the start of a log.
type logEnd struct {
	tried        bool // whether the consumer polled after the rewind, or the rewind itself did not succeed
	reached      bool // whether its last successful poll returned no records for the key
	rewind, poll int
}

// checkClients checks the order of each client's sends and polls. For each key, it also returns how
// far a consumer read after rewinding to the start of that log. If multiple consumers rewound, it
// prefers one that reached the end, and then the one that rewound last.
func (l *logs) checkClients() map[string]logEnd {
	ends := make(map[string]logEnd)
	for _, operations := range groupBy(l.order, func(i int) string { return l.h[i].Client }) {
		c := logClient{logs: l, sent: make(map[string]sighting), positions: make(map[string]position), rewound: make(map[string]logEnd)}
		for _, i := range operations {
			c.step(i)
		}
		for key, end := range c.rewound {
			best, known := ends[key]
			if !end.tried {
				continue
			}
			if !known || end.reached && !best.reached || end.reached == best.reached && l.h[end.rewind].Call > l.h[best.rewind].Call {
				ends[key] = end
			}
		}
	}
	return ends
}

func (c *logClient) step(i int) {
	o := &c.h[i]
	if o.Move != 0 {
		c.move(i)
	}
	switch {
	case o.ok():
		c.checkSends(i)
		c.checkPolls(i)
	case o.Outcome == linearizability.OutcomeUnknown && (o.Polled || len(o.Sends) == 0):
		clear(c.positions) // the operation may have advanced the consumer
	}
	if o.Polled && len(o.From) == 0 {
		for key, end := range c.rewound {
			at, known := c.positions[key]
			end.tried = true
			if o.ok() {
				end.reached, end.poll = known && at.by != i && c.h[end.rewind].ok(), i
			}
			c.rewound[key] = end
		}
	}
}

// move applies the assignment change in operation i to the consumer.
func (c *logClient) move(i int) {
	o := &c.h[i]
	if o.Move == Rewind {
		clear(c.rewound)
		for _, key := range o.Keys {
			c.rewound[key] = logEnd{tried: !o.ok(), rewind: i, poll: none}
		}
	}
	if o.failed() {
		return
	}
	kept := make(map[string]bool, len(o.Keys))
	for _, key := range o.Keys {
		kept[key] = o.Move != Subscribe
	}
	maps.DeleteFunc(c.positions, func(key string, _ position) bool { return !kept[key] })
	maps.DeleteFunc(c.rewound, func(key string, _ logEnd) bool { return !kept[key] })
	c.subscribed = o.Move == Subscribe || c.subscribed && !o.ok()
	if o.Move == Rewind {
		for _, key := range o.Keys {
			c.positions[key] = position{0, i, true}
		}
	}
}

func (c *logClient) checkSends(i int) {
	for _, r := range c.h[i].Sends {
		if r.Offset == NoOffset {
			continue
		}
		if before, any := c.sent[r.Key]; any && r.Offset <= before.Offset {
			c.report.add(internal(before.by == i)+"nonmonotonic-send", []int{before.by, i}, "The send of %s %s was assigned offset %d%s, but the same client's earlier send of %s was assigned offset %d.",
				r.Value, c.h[i].origin(), r.Offset, inKey(r.Key), before.Value, before.Offset)
		}
		c.sent[r.Key] = sighting{r, i}
	}
}

// internal returns "int-" if its argument is true, and "" otherwise. Jepsen adds this prefix to the
// name of an anomaly that occurs within a single operation.
func internal(is bool) string {
	if is {
		return "int-"
	}
	return ""
}

func (c *logClient) checkPolls(i int) {
	o := &c.h[i]
	for key, offset := range o.From {
		c.positions[key] = position{offset, i, true}
	}
	for _, r := range o.Polls {
		if at, known := c.positions[r.Key]; known && !o.Rebalanced {
			c.checkNext(i, at, r)
		}
		c.positions[r.Key] = position{r.Offset + 1, i, false}
	}
	if c.subscribed || o.Rebalanced {
		clear(c.positions)
	}
}

// checkNext checks that polled record r is the first known record at or after the consumer's
// position.
func (c *logClient) checkNext(i int, at position, r Record) {
	offsets := c.offsets[r.Key]
	index, _ := slices.BinarySearch(offsets, at.next)
	if r.Offset >= at.next && offsets[index] == r.Offset {
		return
	}
	prefix, since := internal(at.by == i && !at.seek), ""
	switch {
	case at.seek && at.by == i:
		since = fmt.Sprintf("after requesting offset %d", at.next)
	case at.seek:
		since = "as the first record after a rewind"
	case at.by == i:
		since = fmt.Sprintf("immediately after offset %d", at.next-1)
	default:
		since = fmt.Sprintf("after the previous poll %s had ended at offset %d", c.h[at.by].origin(), at.next-1)
	}
	if r.Offset < at.next {
		c.report.add(prefix+"nonmonotonic-poll", []int{at.by, i}, "The poll %s returned offset %d%s %s.", c.h[i].origin(), r.Offset, inKey(r.Key), since)
		return
	}
	skipped := c.cells[r.Key][offsets[index]]
	c.report.add(prefix+"poll-skip", []int{skipped.by, at.by, i}, "The poll %s returned offset %d%s %s. It skipped %s at offset %d, which the operation %s observed.",
		c.h[i].origin(), r.Offset, inKey(r.Key), since, skipped.Value, skipped.Offset, c.h[skipped.by].origin())
}
