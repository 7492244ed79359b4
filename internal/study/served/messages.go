package served

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/plots/data"
)

// EachMessage yields the messages of a queue, each with the time from its publish to its acknowledgement. A
// dead letter has failed. A message without an acknowledgement lasts until the end of the run.
func (h History) EachMessage() iter.Seq[Job] {
	return func(yield func(Job) bool) {
		acknowledges := make(map[string]bool) // by queue
		for _, m := range h.Messages.Messages {
			acknowledges[m.Queue] = acknowledges[m.Queue] || m.Settled > 0 || m.Held || m.Removed > 0
		}
		unanswered := h.acksWithoutResponse()
		for i, m := range h.Messages.Messages {
			end, outcome := cmp.Or(m.Settled, unanswered[[2]string{m.Queue, m.Value}]), data.OK
			if !acknowledges[m.Queue] { // as in a log
				end = m.Delivered
			}
			switch {
			case m.Confirmed == 0 && m.Delivered == 0:
				continue // it may never have been stored
			case m.Dead:
				end, outcome = max(m.Settled, m.Delivered), data.Failed
			case end == 0:
				end, outcome = h.Length, data.Unknown
			}
			if !yield(Job{Span{cmp.Or(m.Made, m.Sent), end}, outcome, m.Machine, i}) {
				return
			}
		}
	}
}

// addMessages sorts the stored messages of a queue into Jobs and GivenUp. One that is still there when the
// consumers begin to hurry counts as not done, and its time is a lower bound.
func (r *Run) addMessages() {
	for j := range r.EachMessage() {
		m := &r.Messages.Messages[j.index]
		isGone := j.Outcome == data.Unknown && !m.Held // the run has emptied the queue, so it is not waiting
		switch {
		case j.Outcome == data.Failed || isGone:
			j.End = max(j.Start, cmp.Or(m.Removed, m.Times.Ended, m.Confirmed))
			j.Outcome = data.Failed
			r.GivenUp = append(r.GivenUp, j)
		case j.End > r.FollowedUntil:
			j.End = max(j.Start, r.FollowedUntil)
			j.Outcome = data.Unknown
			r.Jobs = append(r.Jobs, j)
		default:
			r.Jobs = append(r.Jobs, j)
		}
	}
	r.Jobs = sortedByStart(r.Jobs)
}

// Waiting returns all that make up the backlog.
func (r *Run) Waiting() []Job { return slices.Concat(r.Jobs, r.GivenUp) }

// acksWithoutResponse returns when consumers sent acknowledgements that got no answer, by queue and message.
// It has only those after which the message was not delivered again, because they have taken effect.
func (h History) acksWithoutResponse() map[[2]string]time.Duration {
	sent := make(map[[2]string]time.Duration)
	for _, o := range h.Operations {
		if ack, ok := o.Input.(linearizability.Acknowledge); ok && o.Outcome == linearizability.OutcomeUnknown {
			sent[[2]string{o.Key, ack.Value}] = o.Called
		}
	}
	for _, o := range h.Operations {
		_, receives := o.Input.(linearizability.Receive)
		value, _ := o.Output.(string)
		if name := [2]string{o.Key, value}; receives && o.Ended > sent[name] {
			delete(sent, name)
		}
	}
	return sent
}
