package queue

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/mq"
)

// addStep numbers a step and adds it to the timeline of a message. It returns the numbered step.
func (d *driver) addStep(o *origin, s effects.Step) effects.Step {
	d.handlers.steps++
	s.Order = d.handlers.steps
	o.life.Add(s)
	return s
}

// logEvent adds a step of a producer or a queue to the timeline of a message.
func (d *driver) logEvent(o *origin, kind effects.Kind, format string, arguments ...any) {
	d.addStep(o, effects.Step{At: d.Now(), Kind: kind, Text: fmt.Sprintf(format, arguments...)})
}

// log adds a step of this job to the timeline of subject, the message for which the job is working.
// If the job is handling another message, that message's timeline shows the step too.
func (t *task) log(subject *origin, s effects.Step) {
	s.At = t.driver.Now()
	s.Job = effects.Job{
		ID: t.id, Client: t.number, Message: t.message.text, Attempt: int(t.delivery.Attempt),
		Duplicate: t.stored.isDuplicate, Superseded: t.delivery.Attempt < t.stored.latest,
	}
	if subject == t.message.origin {
		t.driver.addStep(subject, s)
		return
	}
	s.Text += fmt.Sprintf(" on behalf of %q", subject.body)
	s = t.driver.addStep(subject, s)
	s.Kind = effects.Routine
	t.message.life.Add(s)
}

// logStep adds a routine step to the message's timeline. The text omits the sentence's subject.
func (t *task) logStep(format string, arguments ...any) {
	t.log(t.message.origin, effects.Step{Text: fmt.Sprintf(format, arguments...)})
}

// logAccess is like logStep, for a step that uses a database key.
func (t *task) logAccess(key string, access effects.Access, format string, arguments ...any) {
	t.access = access
	t.log(t.message.origin, effects.Step{Text: fmt.Sprintf(format, arguments...), Key: key, Access: access})
}

// logFault is like logStep, for a fault that affects the job.
func (t *task) logFault(format string, arguments ...any) {
	kind := effects.Fault
	if t.isTargeted {
		kind = effects.Injected
	}
	t.isTargeted = false
	t.log(t.message.origin, effects.Step{Kind: kind, Text: fmt.Sprintf(format, arguments...)})
	t.message.life.Disturbed = true
	t.message.life.Struck = true
}

// logWait records how long the job waited before its handler started, if the wait consumed a
// significant part of the lease.
func (t *task) logWait() {
	waited := t.driver.Now() - t.received
	switch {
	case waited < t.notableWait():
	case t.began-t.received > waited/2:
		t.logStep("started its handler after the message had waited for %v in the consumer's prefetch buffer", rounded(t.began-t.received))
	default:
		t.logStep("started its handler %v after the delivery", rounded(waited))
	}
}

// notableWait returns the shortest wait that a timeline mentions.
func (r *receiver) notableWait() time.Duration { return min(r.lease()/4, time.Second) }

// describeBacklog returns a clause that explains why a message that was published at the given time
// is only now being delivered. It returns "" if the message did not wait long behind other messages.
func (r *receiver) describeBacklog(published time.Duration) string {
	deliveries, waited := r.driver.handlers.deliveries[r.Queue], r.driver.Now()-published
	first, _ := slices.BinarySearch(deliveries, published)
	earlier, _ := slices.BinarySearch(deliveries, r.driver.Now())
	if waited < r.notableWait() || earlier <= first {
		return ""
	}
	others := fmt.Sprintf("%d other deliveries", earlier-first) // which may all be of one message
	if earlier-first == 1 {
		others = "1 other delivery"
	}
	return fmt.Sprintf(", %v after it was published and behind %s", rounded(waited), others)
}

// describeConsumers returns a clause that explains what is keeping the consumers of a queue from
// receiving more messages, or "" if nothing is.
func (d *driver) describeConsumers(queue string) string {
	const maxConsumers = 3
	var states []string
	for i, w := range d.handlers.workers {
		isReplaced := slices.ContainsFunc(d.handlers.workers[i+1:], func(later *worker) bool { return later.number == w.number })
		switch {
		case w.Queue != queue, isReplaced, len(states) == maxConsumers:
		case w.crashed:
			states = append(states, fmt.Sprintf("C%d was down", w.number))
		case len(w.heldSlots) > 0:
			const format = "%d of C%d's %d prefetch slots held messages that its handler had left unacknowledged, such as %q"
			states = append(states, fmt.Sprintf(format, len(w.heldSlots), w.number, max(w.load.Sessions, 1), w.heldSlots[0].task.message.text))
		case len(w.tasks) > 0:
			states = append(states, fmt.Sprintf("C%d was handling %q", w.number, w.tasks[0].message.text))
		}
	}
	if len(states) == 0 {
		return ""
	}
	return ", while " + strings.Join(states, " and ")
}

func rounded(d time.Duration) time.Duration {
	if d < time.Millisecond {
		return d.Round(time.Microsecond)
	}
	return d.Round(time.Millisecond)
}

// logDelivery adds a delivery to the message's timeline.
func (r *receiver) logDelivery(d mq.Delivery) {
	m := r.driver.messageOf(string(d.Body))
	m.life.Disturbed = m.life.Disturbed || len(m.copies) > 0 || d.Attempt > 1
	m.life.Redelivered = m.life.Redelivered || d.Attempt > 1
	stored := m.copyOf(r.Queue, d)
	what := fmt.Sprintf("%q", m.text)
	if stored.isDuplicate {
		what = "the duplicate of " + what
	}
	sentence := fmt.Sprintf("C%d received %s from %s", r.number, what, r.Queue)
	switch {
	case d.Attempt < stored.latest:
		sentence += fmt.Sprintf(" (attempt %d, which arrived late)", d.Attempt)
	case d.Attempt == stored.latest: // an unreplicated server may forget a delivery
		sentence += fmt.Sprintf(" (attempt %d again)", d.Attempt)
	case d.Attempt > stored.latest+1:
		sentence = fmt.Sprintf("%s, and %s (attempt %d; attempt %d had not arrived)", r.whyRedelivered(d), sentence, d.Attempt, d.Attempt-1)
	case d.Attempt > 1:
		sentence = fmt.Sprintf("%s, and %s (attempt %d)", r.whyRedelivered(d), sentence, d.Attempt)
	case stored.isDeadLetter:
		sentence += " as a dead letter"
	case stored.isDuplicate && m.lostConfirm:
		sentence += " as a new message (attempt 1)"
	case stored.isDuplicate:
		sentence = "The producer resent the message, because it had received no confirm, and " + sentence
	default:
		sentence += r.describeBacklog(r.driver.record.Made[string(d.Body)].At)
	}
	if r.handler == nil {
		sentence += ". This consumer has no handler"
	}
	if !r.driver.handlers.halted {
		r.driver.logEvent(m.origin, effects.Routine, "%s", sentence)
	}
	r.recordArrival(d)
}

// whyRedelivered returns a clause that explains how the delivery attempt before d ended.
func (r *receiver) whyRedelivered(d mq.Delivery) string {
	previous := mq.Lease{Message: d.Message, Attempt: d.Attempt - 1}
	if number, ok := r.driver.handlers.returned[queueLease{r.Queue, previous}]; ok {
		return fmt.Sprintf("C%d returned the message", number)
	}
	return "The lease expired"
}
