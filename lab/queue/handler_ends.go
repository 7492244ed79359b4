package queue

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/history/effects"
	"quorumlab/mq"
)

// A message comes to a good end if a consumer acknowledges or rejects it. This file finds those that don't.

const (
	// loopingAttempts and loopingCalls tell a loop from a backlog, if handlers are still busy at the end of a run.
	loopingAttempts = 3
	loopingCalls    = 20
)

// recordSettlement is called when a consumer sends an acknowledgement or a rejection.
func (r *receiver) recordSettlement(l mq.Lease) {
	stored := r.driver.handlers.copies[queueMessage{r.Queue, l.Message}]
	if stored.endedAt == 0 && l.Attempt >= stored.latest {
		stored.endedAt = r.driver.Now()
	}
}

// recordLateSettlement is called when the queue refuses one of them, because the lease has ended.
func (r *receiver) recordLateSettlement(l mq.Lease) {
	stored := r.driver.handlers.copies[queueMessage{r.Queue, l.Message}]
	if l.Attempt >= stored.latest && !stored.removed {
		stored.endedAt = 0
	}
}

// recordRemoval is called when a queue gives a message up.
func (d *driver) recordRemoval(m mq.Movement) {
	if d.handlers.halted {
		return
	}
	message := d.messageOf(m.Body)
	life := message.life
	life.Add(d.Now(), fmt.Sprintf("The queue %s gave up %q (%v).", m.Queue, message.text, m.Reason))
	life.MarkLast(effects.Removal)
	life.Disturbed = true
	isDeadLetter := false
	for _, stored := range message.copies {
		if stored.queue == m.Queue {
			stored.removed = true
			stored.endedAt = d.Now()
			isDeadLetter = stored.isDeadLetter
		}
	}
	switch {
	case d.isCausedByPause(m):
		life.Excused = true
	case m.Reason != mq.ReasonDeliveryLimit, m.DeadLettered, isDeadLetter, message.poison, life.BadEnd != nil:
	default:
		const format = "the queue %s discarded %q at its delivery limit of %d, because no handler had acknowledged or rejected it in time"
		life.BadEnd = &effects.BadEnd{At: d.Now(), Text: fmt.Sprintf(format, m.Queue, message.text, d.deliveryLimit(m.Queue))}
	}
}

// isCausedByPause reports whether a pause at a place has used up the deliveries of a message, or has left a backlog
// that is too long or too old.
func (d *driver) isCausedByPause(m mq.Movement) bool {
	return slices.ContainsFunc(d.handlers.strikes, func(s strike) bool {
		if m.Reason == mq.ReasonDeliveryLimit {
			return s.pauses() && s.task.Queue == m.Queue && d.Now() <= s.end+s.task.lease()
		}
		return s.pauses() && m.Reason != mq.ReasonRejected
	})
}

func (d *driver) deliveryLimit(queue string) uint32 {
	if limit := d.topology.Queues[queue].DeliveryLimit; limit > 0 {
		return limit
	}
	return mq.DefaultDeliveryLimit
}

// halt stops all handlers for good, because this one would go on for ever. It doesn't return.
func (t *task) halt(why string) {
	t.message.life.BadEnd = &effects.BadEnd{At: t.driver.Now(), Text: why, Endless: true}
	t.driver.handlers.halted = true
	t.wait(untilResponse)
}

// markLoops finds the messages that keep the handlers busy at the end of a run, because they come again and again.
func (d *driver) markLoops() {
	mark := func(m *handledMessage, format string, arguments ...any) {
		if m.life.BadEnd == nil {
			text := fmt.Sprintf("%q never came to an end. After %v, ", m.body, d.Now().Round(time.Second)) + fmt.Sprintf(format, arguments...)
			m.life.BadEnd = &effects.BadEnd{At: m.life.End(), Text: text}
		}
	}
	for _, body := range sortedKeys(d.handlers.messages) {
		m := d.handlers.messages[body]
		for _, stored := range m.copies {
			if stored.endedAt == 0 && stored.latest >= loopingAttempts {
				mark(m, "the queue %s had delivered it %d times", stored.queue, stored.latest)
			}
		}
		isOpen := len(m.copies) == 0 || m.copies[len(m.copies)-1].endedAt == 0
		if isOpen && m.ancestors >= loopingAttempts*len(d.topology.Queues) {
			mark(m, "handlers had published it %d times", m.ancestors)
		}
	}
	for _, w := range d.handlers.workers {
		for _, t := range w.tasks {
			if !w.crashed && t.calls >= loopingCalls && t.leases && !t.released && t.leaseEnds < d.Now() {
				mark(t.message, "its handler had made %d calls, and had lost the lease", t.calls)
			}
		}
	}
}
