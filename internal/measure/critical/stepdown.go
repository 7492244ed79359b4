package critical

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// A leader may step down because its followers respond too late, for example because their disks
// are slow. Until then, clients are waiting for those followers, not for anyone to notice a failure.

// assignLateFollowers relabels failure detection in p with the critical path of the response that
// the leader was waiting for when it stepped down. It does nothing unless the leader stepped down
// after one of its own timeouts, and the response eventually arrived.
func (r *Run) assignLateFollowers(p *Path) {
	timeout := r.steppingDown(p.Span)
	if timeout == causal.None {
		return
	}
	response, since := r.overdueResponse(timeout)
	if response == causal.None {
		return
	}
	call := &r.Calls[response]
	late := r.causesOf(response, served.Span{Start: since, End: call.At}, call.Machine)
	late = late.Within(served.Span{Start: since, End: r.Calls[timeout].At})
	for _, step := range slices.Clone(p.Steps) {
		if step.Part == Noticing && step.Within(late.Span) > 0 {
			p.replace(late.Within(step.Span))
		}
	}
}

// steppingDown returns the timeout in the period at which the server that was leader at its start
// stepped down, or none.
func (r *Run) steppingDown(period served.Span) causal.Index {
	earlier := r.electedIn(served.Span{Start: -1, End: period.Start})
	if len(earlier) == 0 {
		return causal.None
	}
	calls := r.callsOf(earlier[len(earlier)-1].Leader, served.Span{Start: period.Start + 1, End: served.Forever})
	next := slices.IndexFunc(calls, func(c causal.Index) bool { return !r.Calls[c].Leads })
	if next <= 0 || r.Calls[calls[next]].Event == sim.Started {
		return causal.None
	}
	last := calls[next-1]
	if !r.Calls[last].Delayed || r.Calls[last].At > period.End {
		return causal.None
	}
	return last
}

// overdueResponse returns the call that delivered the most overdue of the responses that were pending
// at the leader's given timeout, and the time since which that response had been pending.
func (r *Run) overdueResponse(timeout causal.Index) (response causal.Index, since time.Duration) {
	leader := &r.Calls[timeout]
	response, since = causal.None, leader.At
	for _, c := range r.callsOf(leader.Machine, served.Span{Start: leader.At, End: served.Forever}) {
		if c < timeout || !r.isFromServer(c) {
			continue
		}
		if began := r.startOfResponse(c, leader.Machine); began != causal.None && r.Calls[began].At < since {
			response, since = c, r.Calls[began].At
		}
	}
	return response, since
}

// startOfResponse returns the call for which a follower's message had to wait: either the call that
// started the follower's sync, or the leader's call that sent the request. It returns none if the
// message that the given call delivers is not a response.
func (r *Run) startOfResponse(delivery causal.Index, leader node.ID) causal.Index {
	sender := r.Calls[delivery].Cause
	if sender == causal.None || r.messageOf(&r.Calls[delivery]).Candidacy {
		return causal.None
	}
	cause := r.Calls[sender].Cause
	switch {
	case cause == causal.None:
	case r.Calls[sender].Event == sim.Synced, r.Calls[cause].Machine == leader && r.Calls[cause].Leads:
		return cause
	}
	return causal.None
}
