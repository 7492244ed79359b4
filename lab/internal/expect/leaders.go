package expect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// leader is a running server that considers itself the leader.
type leader struct {
	id   node.ID
	term uint64
}

// leaders is the set of servers that consider themselves leader, from a given time until the next
// change.
type leaders struct {
	since time.Duration
	all   []leader
}

// newest returns the leader with the highest term, or the zero value if there is no leader.
func (l leaders) newest() leader {
	if len(l.all) == 0 {
		return leader{}
	}
	return slices.MaxFunc(l.all, func(a, b leader) int { return cmp.Compare(a.term, b.term) })
}

func (l leaders) has(id node.ID) bool {
	return slices.ContainsFunc(l.all, func(one leader) bool { return one.id == id })
}

// leaderLog records every change in the set of leaders.
type leaderLog struct {
	reported bool // the servers implement node.Leader
	states   []leaders
}

// set records whether a server considers itself the leader at the given time.
func (l *leaderLog) set(now time.Duration, server leader, leads bool) {
	last := l.states[len(l.states)-1]
	if leads && slices.Contains(last.all, server) || !leads && !last.has(server.id) {
		return
	}
	all := slices.DeleteFunc(slices.Clone(last.all), func(old leader) bool { return old.id == server.id })
	if leads {
		all = append(all, server)
	}
	l.states = append(l.states, leaders{now, all})
}

// between returns the set of leaders after all events at time start, followed by each change before
// end.
func (l *leaderLog) between(start, end time.Duration) (states []leaders) {
	for _, s := range l.states {
		if s.since <= start {
			states = []leaders{{start, s.all}}
		} else if s.since < end {
			states = append(states, s)
		}
	}
	return states
}

// FirstElection returns the time at which the first leader was elected, or zero if there was none.
func (r *Run) FirstElection() time.Duration {
	for _, state := range r.leaders.states {
		if len(state.all) > 0 {
			return state.since
		}
	}
	return 0
}

// AfterStartup returns a view of the run in which spans exclude the first election and the requests
// that it delayed, but nothing from the time firstFault on.
func (r *Run) AfterStartup(firstFault time.Duration) *Run {
	later, elected := *r, r.FirstElection()
	later.from = elected
	for _, q := range r.Requests {
		if q.Called < elected && q.Outcome == linearizability.OutcomeOK {
			later.from = max(later.from, min(q.Ended, firstFault))
		}
	}
	return &later
}

// withFirstElection appends a hint to a violated expectation if the given time is before the first
// leader was elected.
func (r *Run) withFirstElection(o Outcome, at time.Duration) Outcome {
	if elected := r.FirstElection(); at < elected {
		o.Text += fmt.Sprintf(". The first leader was not elected until %s, so start the span later", rounded(elected))
		o.BeforeElection = true
	}
	return o
}

var needsLeads = untested("The servers do not report whether they are the leader. Implement node.Leader.")

// LeaderCount checks that exactly want of the target servers are leaders at all times during span.
func (r *Run) LeaderCount(span sim.Span, target sim.Target, want int) Outcome {
	start, end := r.window(span)
	return r.withAnyFollowers(target, start, end, func(target sim.Target) Outcome { return r.leaderCount(start, end, target, want) })
}

func (r *Run) leaderCount(start, end time.Duration, target sim.Target, want int) Outcome {
	servers, whyNone := r.resolve(target, start, end)
	switch {
	case !r.leaders.reported:
		return needsLeads
	case start >= min(end, r.Length):
		return endsTooEarly
	case servers == nil:
		return untested("%s", whyNone)
	}
	for _, state := range r.leaders.between(start, end) {
		leading := slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return !state.has(id) })
		switch at := state.since; len(leading) {
		case want:
		case 0:
			none := broken(at, "there was no leader among %s at %s", blamed(servers), timestamp(at))
			if target == sim.Leader && at >= r.FirstElection() {
				none.Text += fmt.Sprintf(". Here, sim.Leader refers to the previous leader, %s. To select its successor, use sim.Followers", list(servers))
				return none
			}
			if len(servers) == 1 {
				none = broken(at, "%s was not leader at %s", blamed(servers), timestamp(at))
			}
			return r.withFirstElection(none, at)
		case 1:
			return broken(at, "%s was leader at %s", blamed(leading), timestamp(at))
		default:
			return broken(at, "%s were leaders at %s", blamed(leading), timestamp(at))
		}
	}
	if end > r.Length {
		return endsTooEarly
	}
	return Outcome{}
}

// LeaderStays checks that a single server remains leader in the same term throughout span, and that
// no other server is elected.
func (r *Run) LeaderStays(span sim.Span) Outcome {
	start, end := r.window(span)
	states := r.leaders.between(start, end)
	first := states[0].newest()
	switch {
	case !r.leaders.reported:
		return needsLeads
	case start >= min(end, r.Length):
		return endsTooEarly
	case first.id == 0:
		none := broken(start, "there was no leader at %s", timestamp(start))
		none.Rejected = blame.Servers(r.servers...)
		return r.withFirstElection(none, start)
	}
	for _, state := range states {
		at := state.since
		elected := slices.IndexFunc(state.all, func(l leader) bool { return !slices.Contains(states[0].all, l) })
		switch {
		case elected >= 0:
			return broken(at, "%s was elected at %s", blame.Server(state.all[elected].id), timestamp(at))
		case r.crashed(first.id, at, at):
			return broken(at, "%s crashed at %s", blame.Server(first.id), timestamp(at))
		case !state.has(first.id):
			return broken(at, "%s stepped down at %s", blame.Server(first.id), timestamp(at))
		}
	}
	if end > r.Length {
		return endsTooEarly
	}
	return Outcome{}
}
