package served

import (
	"cmp"
	"iter"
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
			acknowledges[m.Queue] = acknowledges[m.Queue] || m.Settled > 0 || m.Held
		}
		unanswered := h.unansweredAcknowledgements()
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

// messageJobs returns the messages that a queue has not dropped. Those that are still there when the clients
// stop count as not done, because from then on consumers work faster than the scenario says, to empty the queue.
func (h History) messageJobs(stop time.Duration) (jobs []Job) {
	for j := range h.EachMessage() {
		switch {
		case j.Outcome == data.Failed:
		case j.Outcome == data.Unknown && !h.Messages.Messages[j.message].Held: // the run has emptied the queue, so it is not waiting
		case j.End > stop:
			jobs = append(jobs, Job{Span{j.Start, max(j.Start, stop)}, data.Unknown, j.client, j.message})
		default:
			jobs = append(jobs, j)
		}
	}
	return sortedByStart(jobs)
}

// unansweredAcknowledgements returns when consumers sent acknowledgements that got no answer, by queue and message.
// It has only those after which the message was not delivered again, because they have taken effect.
func (h History) unansweredAcknowledgements() map[[2]string]time.Duration {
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
