package critical

import (
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/plots/data"
)

// StreamOutage is Outage for the clients of a queue. They send a stream of commands, so one message may carry
// several operations, and an answer may come with that of a later one. Where the path of no single operation is
// known, it takes the causes of the answer that ends the gap. In the blocked periods, a publish waits for room.
// In those with too few replicas, a log has a leader but confirms nothing. In those without a consumer, messages wait for one.
func (r *Run) StreamOutage(gap served.Span, blocked, tooFew, noConsumer []served.Span) Path {
	p := r.streamOutage(gap, blocked)
	for _, period := range tooFew {
		p.assign(period, NoQuorum, "")
	}
	for _, period := range noConsumer {
		p.assign(period, NoConsumer, "")
	}
	return p
}

func (r *Run) streamOutage(gap served.Span, blocked []served.Span) Path {
	p := r.Outage(gap)
	last, ended := r.served.AnsweredAt(gap.End)
	if !ended || p.Time(Unassigned) == 0 {
		return p
	}
	client := workload.ClientID(max(last.Machine(), 1))
	calls := r.callsOf(client, served.Span{Start: gap.End, End: gap.End})
	answer := slices.IndexFunc(calls, func(c index) bool { return r.calls[c].message != 0 })
	if answer < 0 {
		return p
	}
	awaited := served.Span{Start: r.firstAwaited(gap), End: gap.End}
	causes := r.causesOf(calls[answer], awaited, client)
	for _, period := range blocked {
		causes.assign(period, Blocked, "")
	}
	for _, step := range slices.Clone(p.Steps) {
		if step.Part == Unassigned && step.Within(awaited) > 0 {
			p.replace(causes.Within(step.Span))
		}
	}
	return p
}

// firstAwaited returns from when on a gap has a request that will be answered. Before that, only requests
// without an answer are open, such as those of a crashed client, and the next answer says nothing about them.
func (r *Run) firstAwaited(gap served.Span) time.Duration {
	for _, j := range r.served.Requests {
		if j.Outcome != data.Unknown && j.End > gap.Start {
			return min(max(j.Start, gap.Start), gap.End)
		}
	}
	return gap.End
}

// Unheard returns the periods in which no server hears from a client, in order. Each begins with a message that is
// lost, and ends when the client sends one that arrives.
func (r *Run) Unheard(client node.ID) []served.Span {
	return r.lossPeriods(func(m *message) bool { return m.from == client && isServer(m.to) })
}

// Unreached is Unheard for the messages to a client.
func (r *Run) Unreached(client node.ID) []served.Span {
	return r.lossPeriods(func(m *message) bool { return m.to == client && isServer(m.from) })
}

func (r *Run) lossPeriods(includes func(*message) bool) (periods []served.Span) {
	lost := false
	for i := range r.messages {
		m := &r.messages[i]
		if !includes(m) {
			continue
		}
		if lost {
			periods[len(periods)-1].End = m.sent
		} else if m.dropped {
			periods = append(periods, served.Span{Start: m.sent, End: m.sent})
		}
		lost = m.dropped
	}
	return periods
}
