package critical

import (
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
	r.assignStuckDisks(&p)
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

// assignStuckDisks explains the start of an outage that stuck disks cause before any request reveals it.
func (r *Run) assignStuckDisks(p *Path) {
	idle := served.Span{Start: p.Start, End: r.firstAwaited(p.Span)}
	if without := overlapping(r.Leaderless, idle); len(without) > 0 {
		idle.End = without[0].Start
	}
	for _, stuck := range r.served.Stuck(served.DefaultOutage) {
		p.assign(stuck.Intersect(idle), Disk, "")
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
		p.Steps = append(p.Steps, r.stillElecting(served.Span{Start: since, End: period.End}).within(period)...)
	}
	r.assignNoQuorum(&p)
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
