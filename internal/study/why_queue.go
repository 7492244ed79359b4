package study

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/served"
	"quorumlab/internal/text/latency"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/plots/data"
)

// messagePath splits the time from the publish of a message to its acknowledgement.
//
// The length of each part is exact. The queue's clock measures the waits inside it, so their places between
// sending and receiving are only estimates.
func (r *run) messagePath(j served.Job) critical.Path {
	m := &r.Messages.Messages[j.Message()]
	t := m.Times
	p := messageSteps{at: j.Start}
	if t.Received == 0 {
		p.addUntil(j.End, critical.Unassigned, 0)
		return critical.Path{Span: j.Span, Steps: p.steps}
	}
	publisher, consumer := workload.ClientID(m.Machine), workload.ClientID(t.Consumer)
	p.addUntil(m.Sent, critical.InPublisher, publisher)

	replication := p.skipStalls(r.stallsOf(m.Machine), t.Received, t.Blocked+t.Queued+t.Redelivery+t.Unknown)
	storing := min(replication, max(0, cmp.Or(m.Confirmed, t.Received)-m.Sent-t.Blocked))
	server := r.leaderAt(t.Received)
	p.add(storing, critical.Replication, server)
	p.add(t.Blocked, critical.Blocked, server)
	p.add(t.Queued, critical.InQueue, server)
	p.add(t.Redelivery, critical.Redelivery, server)
	p.add(t.Unknown, critical.Unassigned, server)
	delivering := len(p.steps)
	p.add(replication-storing, critical.Replication, server)
	p.addUntil(t.Received, critical.NoLeader, server)

	p.addUntil(t.Began, critical.InPrefetch, consumer)
	p.addUntil(t.Ended, critical.Work, consumer)

	end := max(j.End, m.Settled)
	p.add(p.skipStalls(r.stallsOf(t.Consumer), end, 0), critical.Replication, r.leaderAt(end))
	p.addUntil(end, critical.NoLeader, consumer)
	p.reassign(delivering, r.unreachablePeriods(t.Consumer), consumer)
	return critical.Path{Span: served.Span{Start: j.Start, End: p.at}, Steps: p.steps}.Within(j.Span)
}

// outagePath splits a time without answers.
func (r *run) outagePath(gap served.Span) critical.Path {
	if r.Messages == nil {
		return r.paths.Outage(gap)
	}
	var blocked, tooFew []served.Span
	for _, period := range r.Messages.TooFewInSync {
		tooFew = append(tooFew, served.Span(period))
	}
	for i := range r.Messages.Messages {
		m := &r.Messages.Messages[i]
		if wait := (served.Span{Start: m.Sent, End: m.Sent + m.Times.Blocked}); wait.Within(gap) > 0 {
			blocked = append(blocked, wait)
		}
	}
	var noConsumer []served.Span
	for _, stall := range r.Messages.Stalls {
		for _, period := range stall.NoConsumer {
			noConsumer = append(noConsumer, served.Span(period))
		}
	}
	return r.paths.StreamOutage(gap, blocked, tooFew, noConsumer)
}

// leaderAt returns the last server that was elected up to a moment.
func (r *run) leaderAt(at time.Duration) node.ID {
	leader := node.ID(1)
	for _, change := range r.Leaders {
		if change.At <= at && change.Leader != 0 {
			leader = change.Leader
		}
	}
	return leader
}

// stall is a period in which the commands of a client can't be replicated.
type stall struct {
	served.Span
	part critical.Part
}

// stallsOf returns those of a client, in order and without overlaps.
func (r *run) stallsOf(client int) []stall {
	if known, ok := r.stalls[client]; ok {
		return known
	}
	stalls := r.failoversOf(client)
	for _, period := range r.Messages.TooFewInSync {
		stalls = withStall(stalls, stall{served.Span(period), critical.NoQuorum})
	}
	sample := served.Latencies(r.served.Requests, r.served.Window)
	baseLatency := latency.Quantile(sample.Sorted[:sample.Answered], 0.1)
	for _, period := range r.paths.Unheard(workload.ClientID(client)) {
		period.End = r.repeatedAt(client, period, baseLatency)
		stalls = withStall(stalls, stall{period, critical.LostMessages})
	}
	if r.stalls == nil {
		r.stalls = make(map[int][]stall)
	}
	r.stalls[client] = stalls
	return stalls
}

// repeatedAt estimates when a client sent the first request of a period of lost messages again. Later messages may
// arrive before that, but they wait for it.
func (r *run) repeatedAt(client int, lost served.Span, baseLatency time.Duration) time.Duration {
	requests := r.served.Requests
	first := sort.Search(len(requests), func(i int) bool { return requests[i].Start >= lost.Start })
	for _, j := range requests[first:] {
		if j.Start >= lost.End {
			break
		}
		if j.Machine() == client && j.Outcome == data.OK {
			return max(lost.End, j.End-baseLatency)
		}
	}
	return lost.End
}

// unreachablePeriods returns the periods in which no message reaches a consumer, in order and without overlaps.
func (r *run) unreachablePeriods(consumer int) (stalls []stall) {
	if known, ok := r.unreachable[consumer]; ok {
		return known
	}
	for _, period := range r.absences.Of(consumer) {
		stalls = withStall(stalls, stall{period, critical.NoConsumer})
	}
	id := workload.ClientID(consumer)
	for _, period := range slices.Concat(r.paths.Unreached(id), r.paths.Unheard(id)) {
		stalls = withStall(stalls, stall{period, critical.LostMessages})
	}
	if r.unreachable == nil {
		r.unreachable = make(map[int][]stall)
	}
	r.unreachable[consumer] = stalls
	return stalls
}

// stallsIn returns the parts of some stalls that lie in a span.
func stallsIn(span served.Span, stalls []stall) (parts []stall) {
	first := sort.Search(len(stalls), func(i int) bool { return stalls[i].End > span.Start })
	for _, s := range stalls[first:] {
		if s.Start >= span.End {
			break
		}
		parts = append(parts, stall{served.Span{Start: max(s.Start, span.Start), End: min(s.End, span.End)}, s.part})
	}
	return parts
}

// withStall adds the parts of a stall that no other one covers.
func withStall(stalls []stall, added stall) []stall {
	i := sort.Search(len(stalls), func(i int) bool { return stalls[i].End > added.Start })
	for ; added.Length() > 0; i++ {
		if i < len(stalls) && stalls[i].Start <= added.Start {
			added.Start = stalls[i].End
			continue
		}
		free := added
		if i < len(stalls) {
			free.End = min(free.End, stalls[i].Start)
		}
		stalls = slices.Insert(stalls, i, free)
		added.Start = free.End
	}
	return stalls
}

// failoversOf returns the periods without a leader, and after each, the wait of a client for its next answer.
func (r *run) failoversOf(client int) (stalls []stall) {
	requests := r.served.Requests
	for i, without := range r.paths.Leaderless {
		stalls = append(stalls, stall{without, critical.NoLeader})
		next := slices.IndexFunc(requests, func(j served.Job) bool {
			return j.Machine() == client && j.Outcome == data.OK && j.End > without.End
		})
		if next < 0 || without.End <= r.served.FirstLeader {
			continue
		}
		requests = requests[next:]
		finding := served.Span{Start: max(without.End, requests[0].Start), End: requests[0].End}
		if i+1 < len(r.paths.Leaderless) {
			finding.End = min(finding.End, r.paths.Leaderless[i+1].Start)
		}
		if finding.Length() > 0 {
			stalls = append(stalls, stall{finding, critical.Finding})
		}
	}
	return stalls
}

// messageSteps lays the parts of a message's time end to end.
type messageSteps struct {
	steps  []critical.Step
	at     time.Duration
	stalls []stall
	skips  time.Duration // how much of the stalls add still has to leave out
}

func (ms *messageSteps) addUntil(end time.Duration, part critical.Part, machine node.ID) {
	if end > ms.at {
		ms.steps = append(ms.steps, critical.Step{Span: served.Span{Start: ms.at, End: end}, Part: part, From: machine, To: machine})
		ms.at = end
	}
}

// skipStalls prepares the steps up to a moment, of which some time is already assigned. It returns the
// time that is left when the stalls are taken out too.
func (ms *messageSteps) skipStalls(stalls []stall, end, assigned time.Duration) time.Duration {
	left := max(0, end-ms.at-assigned)
	first := sort.Search(len(stalls), func(i int) bool { return stalls[i].End > ms.at })
	ms.stalls = stalls[first:max(first, sort.Search(len(stalls), func(i int) bool { return stalls[i].Start > end }))]
	ms.skips = 0
	for _, s := range ms.stalls {
		ms.skips += s.Within(served.Span{Start: ms.at, End: end})
	}
	ms.skips = min(ms.skips, left)
	return left - ms.skips
}

// add adds a part of some length, around the stalls.
func (ms *messageSteps) add(length time.Duration, part critical.Part, machine node.ID) {
	for _, s := range ms.stalls {
		before := max(0, s.Start-ms.at)
		if s.End <= ms.at || before > length {
			continue
		}
		ms.addUntil(ms.at+before, part, machine)
		length -= before
		skipped := min(ms.skips, s.End-ms.at)
		ms.addUntil(ms.at+skipped, s.part, machine)
		ms.skips -= skipped
	}
	ms.addUntil(ms.at+length, part, machine)
}

// reassign gives the time in which the consumer was away to that cause, from a step on. A consumer that is only cut
// off goes on with its work.
func (ms *messageSteps) reassign(first int, away []stall, consumer node.ID) {
	if len(away) == 0 {
		return
	}
	later := slices.Clone(ms.steps[first:])
	ms.steps = ms.steps[:first]
	for _, step := range later {
		ms.at = step.Start
		for _, s := range stallsIn(step.Span, away) {
			if step.Part == critical.Replication || s.part == critical.NoConsumer {
				ms.addUntil(s.Start, step.Part, step.From)
				ms.addUntil(s.End, s.part, consumer)
			}
		}
		ms.addUntil(step.End, step.Part, step.From)
	}
}
