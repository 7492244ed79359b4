package critical

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// One rule divides the critical path to a new leader into phases: the successful election starts with
// the event that triggered the request which the deciding voter granted. If a timer had to expire before
// any server campaigned or before that voter agreed, the earlier time is failure detection or failed
// elections. Otherwise, no server detected a failure, and the earlier steps keep their own components.

// electing returns the critical path from the given time to the election of leader l. The time
// spent in the successful election is labelled with the latency component election.
func (r *Run) electing(since time.Duration, l Leader, election Part) Path {
	period := served.Span{Start: since, End: l.At}
	electing := r.electingCall(l)
	p := r.causesOf(electing, period, l.Leader)
	if electing == causal.None {
		return p
	}
	attempts := slices.DeleteFunc(r.attempts(period), func(a *attempt) bool { return !r.delays(a, electing, period) })
	trigger := r.triggerOf(r.chainTo(electing), lastAttempt(attempts, l.Leader, electing-1))
	successful := lastAttempt(attempts, l.Leader, trigger)
	began := r.startOfElection(l.Leader, trigger, attempts)
	first := trigger
	if len(attempts) > 0 {
		first = min(first, attempts[0].first)
	}
	r.assignLeadUp(&p, first, began)
	r.assignFailures(&p, slices.DeleteFunc(attempts, func(a *attempt) bool { return a == successful }), began)
	p.enclose(served.Span{Start: began, End: l.At}, election)
	return p
}

// lastAttempt returns the server's last attempt that starts no later than the given call, or nil.
func lastAttempt(attempts []*attempt, server node.ID, until causal.Index) (last *attempt) {
	for _, a := range attempts {
		if a.server == server && a.first <= until {
			last = a
		}
	}
	return last
}

// stillElecting is like electing, but for a period that ends before any server is elected.
func (r *Run) stillElecting(period served.Span) Path {
	p := Path{period, []Step{{Span: period, Part: Unassigned}}}
	attempts, first := r.attempts(period), causal.None
	if len(attempts) > 0 {
		first = attempts[0].first
	}
	r.assignLeadUp(&p, first, period.End)
	r.assignFailures(&p, attempts, period.End)
	return p
}

// assignLeadUp explains p up to the given time, given the call in which the first server campaigned,
// which may be none.
func (r *Run) assignLeadUp(p *Path, first causal.Index, until time.Duration) {
	switch {
	case first != causal.None && r.isFromLeader(first):
		if call := &r.Calls[first]; call.At > p.Start {
			p.replace(r.causesOf(first, served.Span{Start: p.Start, End: call.At}, call.Machine))
		}
	case len(r.Leaders) == 0 || p.Start < r.Leaders[0].At:
		p.assign(served.Span{Start: p.Start, End: until}, FirstTimeout, "")
	default:
		p.assign(served.Span{Start: p.Start, End: until}, Noticing, "")
	}
}

// assignFailures labels p, from the first of the attempts up to the given time, as failed elections.
func (r *Run) assignFailures(p *Path, attempts []*attempt, until time.Duration) {
	for _, election := range failedElections(attempts, until) {
		part, detail := r.whyFailed(election)
		p.assign(election.Span, part, detail)
	}
}

// triggerOf returns the call that triggered the successful request, given the causal chain that led to
// the election and the winner's last attempt, which may be nil. An attempt may use additional timers, so
// a timeout is the trigger only if it precedes the attempt's first message, such as PreVote.
func (r *Run) triggerOf(chain []causal.Index, last *attempt) causal.Index {
	trigger := causal.None
	if last != nil { // if a disk was busy, the chain leads through earlier syncs and misses this call
		trigger = last.first
	}
	opened := len(r.candidacies.opening) == 0 // a single-server cluster sends no messages
	var request *causal.Message               // the next message in the chain
	for _, c := range slices.Backward(chain) {
		switch {
		case r.isFromServer(c):
			request = r.messageOf(&r.Calls[c])
			opened = opened || r.candidacies.opens(request)
		case r.candidacies.retries[c]:
			if request != nil && r.wasDenied(request, c) {
				return c
			}
		case opened && r.Calls[c].Delayed:
			return max(trigger, c)
		}
	}
	if trigger == causal.None {
		return chain[0]
	}
	return trigger
}

// wasDenied reports whether a candidate repeated a request at the given retry because the voter had not
// granted it, for example while it still trusted the old leader, and not because a message was dropped.
func (r *Run) wasDenied(request *causal.Message, retry causal.Index) bool {
	for _, m := range slices.Backward(r.sentIn(served.Span{End: r.Calls[retry].At})) {
		isRequest := m.From == request.From && m.To == request.To && m.Name == request.Name
		isResponse := m.From == request.To && m.To == request.From
		switch {
		case m.Cause >= retry:
		case isRequest, isResponse && m.Dropped:
			return !m.Dropped
		}
	}
	return false
}

// startOfElection returns the start time of a successful election. Concurrent candidates take part
// in the same election, so this is the start of the earliest attempt that was still in progress
// at the trigger of the winner's request.
func (r *Run) startOfElection(winner node.ID, trigger causal.Index, attempts []*attempt) time.Duration {
	previous := causal.None
	for _, a := range attempts {
		if a.server == winner && a.binds && a.first < trigger {
			previous = a.first
		}
	}
	began := r.Calls[trigger].At
	for _, a := range attempts {
		// An attempt belongs to an earlier election if the winner had already heard of its term or
		// competed with it, even if its slow responses are still arriving.
		isEarlier := a.raised != causal.None && r.happenedBefore(a.raised, trigger) || a.first < previous
		// If a voter times out just as the winner's request arrives, and handles both events in one
		// batch, the chain of causes leads to that timeout, and the winner's attempt appears to end there.
		seemsToEnd := a.server == winner && a.End == began
		isInProgress := a.End > began || seemsToEnd
		if a.server != r.Calls[trigger].Machine && !isEarlier && a.Start < began && isInProgress {
			return a.Start
		}
	}
	return began
}
