package queue

import (
	"slices"

	"quorumlab/mq"
)

// noteSettlement records that the queue has accepted the job's acknowledgement or rejection.
func (t *task) noteSettlement(how mq.Settlement) {
	t.stored.remover = t
	t.rejected = how == mq.Rejecting
	t.settledAfterFailure = t.killed
}

func (t *task) hasDeadLetterQueue() bool {
	options := t.driver.topology.Queues[t.Queue]
	return options.DeadLetters != "" || options.DeadLetterExchange != ""
}

// isDiscarded reports whether a job removed the copy from its queue without creating a dead letter.
func (c *storedCopy) isDiscarded() bool {
	return c.remover != nil && !(c.remover.rejected && c.remover.hasDeadLetterQueue())
}

// isAbandoned reports whether a job discarded the copy without completing the call that failed.
func (c *storedCopy) isAbandoned() bool {
	return c.outage != nil && c.isDiscarded() && !c.remover.completedCall
}

// leadsTo reports whether some copy of m, or of a message that stems from m, matches.
func (m *handledMessage) leadsTo(matches func(*storedCopy) bool) bool {
	return slices.ContainsFunc(m.copies, matches) || slices.ContainsFunc(m.jobs, func(j *jobOutput) bool { return j.leadsTo(matches) })
}

// leadsTo reports whether a message that the job published leads to a matching copy.
func (j *jobOutput) leadsTo(matches func(*storedCopy) bool) bool {
	return slices.ContainsFunc(j.published, func(m *handledMessage) bool { return m.leadsTo(matches) })
}

// isRetried reports whether the handler left the failing call to a later job, through a redelivery or
// a follow-up message.
func (t *task) isRetried() bool {
	return t.leases && !t.released || t.leadsTo((*storedCopy).isFailing)
}

// markDiscardedMessages records which failing messages the handlers discarded, and how the last job to
// give up on each message removed it. It must be called at the end of the run.
func (h *handlers) markDiscardedMessages() {
	for _, c := range h.failingCopies {
		t := c.remover
		if c.startedOutage() && c.outage.message.losesDeadLetter() {
			c.outage.message.life.Discarded = true
		}
		if t == nil || !t.leases {
			continue
		}
		life := t.message.life
		if c.startedOutage() {
			life.Discarded = life.Discarded || c.isDiscarded()
		} else if continuesWork := c.isDeadLetter || life.SkippedCall; !continuesWork || !c.isAbandoned() {
			continue
		}
		life.KeptIfRejected = t.hasDeadLetterQueue()
		life.SkippedCall = !t.completedCall
		life.NeverRetried = t.settledAfterFailure && t.retries() == t.message.ancestors
		life.SettledWhilePanicking = t.settledAfterFailure && t.endedInPanic
		life.AcknowledgedAttempt = int(t.delivery.Attempt)
		if t.rejected {
			life.AcknowledgedAttempt = 0
		}
	}
}

// losesDeadLetter reports whether the handlers retried a dead letter of m, and then gave up on it.
func (m *handledMessage) losesDeadLetter() bool {
	return slices.ContainsFunc(m.copies, func(c *storedCopy) bool {
		return c.isDeadLetter && c.isDiscarded() && (c.isAbandoned() || c.remover.leadsTo((*storedCopy).isAbandoned))
	})
}

// retries returns the number of earlier deliveries and follow-up messages that led to the job, not
// counting the interrupted jobs.
func (t *task) retries() int {
	return t.message.ancestors + int(t.delivery.Attempt) - 1 - t.earlierInterruptions
}
