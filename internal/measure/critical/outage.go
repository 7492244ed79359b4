package critical

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// Outage returns the critical path through a response gap.
func (r *Run) Outage(gap served.Span) Path {
	p := Path{gap, []Step{{Span: gap, Part: Unassigned}}}
	last, ended := r.served.AnsweredAt(gap.End)
	arrived := gap.End
	if ended {
		var answer Path
		answer, arrived = r.operation(last)
		p.replace(answer)
		r.followWaiting(&p, last.Start)
	} else {
		r.followWaiting(&p, gap.End)
	}

	elected := r.electedIn(gap)
	without := overlapping(r.Leaderless, gap)
	switch {
	case !ended && len(without) > 0 && without[len(without)-1].End >= gap.End:
		p = r.WithoutLeader(gap)
	case len(elected) > 0:
		at := elected[len(elected)-1].At
		p.replace(r.WithoutLeader(served.Span{Start: gap.Start, End: at}))
		if ended {
			p.assign(served.Span{Start: at, End: arrived}, Finding, "")
			p.enclose(served.Span{Start: max(at, arrived), End: gap.End}, FirstWork)
			// If the client stays partitioned from the new leader after the election, the partition
			// is the real cause of its wait.
			link := clientLink{workload.ClientID(max(last.Machine(), 1)), elected[len(elected)-1].Leader}
			for _, cut := range overlapping(r.cuts[link], served.Span{Start: at, End: arrived}) {
				if cut.End <= gap.End {
					p.assign(cut, CutOff, "")
				}
			}
		}
	}
	r.assignLateFollowers(&p)
	r.assignNoQuorum(&p)
	return p
}

// followWaiting explains an outage, up to the given time, by copying into p the critical path of
// whichever pending request is oldest at each point.
func (r *Run) followWaiting(p *Path, until time.Duration) {
	covered := p.Start
	for _, j := range r.served.Requests {
		if covered >= until || j.Start >= until {
			break
		}
		if j.End > covered {
			waiting := r.Operation(j).Within(served.Span{Start: covered, End: until})
			p.replace(waiting)
			covered = waiting.End
		}
	}
}

func (r *Run) assignNoQuorum(p *Path) {
	for _, without := range overlapping(r.NoQuorum, p.Span) {
		p.assign(without, NoQuorum, "")
	}
}

// WithoutLeader returns the critical path through a period in which the cluster is waiting for a
// new leader.
func (r *Run) WithoutLeader(period served.Span) Path {
	p := Path{Span: period}
	// The leader may have failed before the period began, for example if no client was waiting at
	// the time.
	since := period.Start
	if without := overlapping(r.Leaderless, period); len(without) > 0 {
		since = min(since, without[0].Start)
	}
	elected := r.electedIn(period)
	for i, l := range elected {
		election := Election
		if i < len(elected)-1 { // this leader did not last, and another election was needed
			election = FailedElections
		}
		p.Steps = append(p.Steps, r.electing(since, l, election).within(period)...)
		since = l.At
	}
	if since < period.End {
		rest := served.Span{Start: since, End: period.End}
		waiting := Path{rest, []Step{{Span: rest}}}
		r.assignAttempts(&waiting, r.attempts(rest), rest.End)
		p.Steps = append(p.Steps, waiting.within(period)...)
	}
	r.assignNoQuorum(&p)
	return p
}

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
	began := r.startOfElection(electing, attempts)
	r.assignAttempts(&p, attempts, began)
	p.enclose(served.Span{Start: began, End: l.At}, election)
	return p
}

// causesOf returns the critical path through the period. It starts at the handler call last, which
// ran on the given server, and works backwards through the calls that triggered it.
func (r *Run) causesOf(last causal.Index, period served.Span, server node.ID) Path {
	w := r.walkBack(period)
	for at := last; at != causal.None && w.at > period.Start && r.Calls[at].Cause != causal.None; at = r.Calls[at].Cause {
		w.follow(&r.Calls[at])
		server = r.Calls[r.Calls[at].Cause].Machine
	}
	return w.path(server)
}

// assignAttempts splits p, up to the given time, into failure detection, which lasts until the
// first election attempt, and failed elections.
func (r *Run) assignAttempts(p *Path, attempts []*attempt, until time.Duration) {
	noticing := Noticing
	if len(r.Leaders) == 0 || p.Start < r.Leaders[0].At {
		noticing = FirstTimeout
	}
	p.assign(served.Span{Start: p.Start, End: until}, noticing, "")
	for _, election := range failedElections(attempts, until) {
		part, detail := r.whyFailed(election)
		p.assign(election.Span, part, detail)
	}
}
