package critical

import (
	"slices"
	"strings"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// A protocol need not say what an election is. The path to each new leader shows how a server begins one: a
// timer expires, and the server sends a certain type of message.

// candidacies are the types of message with which the servers of a run ask to lead.
type candidacies struct {
	opening []nameID // the first of each successful election
	binding []nameID // the last that says it is a candidacy, such as RequestVote after PreVote
	// retries are the timeouts at which a candidate only asks again. They begin no attempt.
	retries map[index]bool
}

// attempt is a timeout of a server that wants to lead, and all that follows from it without another timeout.
type attempt struct {
	served.Span
	server  node.ID
	binds   bool      // it has reached another server with a binding candidacy, which can depose a leader
	first   index     // its timeout
	reached []node.ID // the servers that have handled one of its messages
}

// electingCall returns the call in which a server became leader.
func (r *Run) electingCall(l lab.Leadership) index {
	calls := r.callsOf(l.Leader, served.Span{Start: l.At, End: l.At})
	for _, c := range slices.Backward(calls) {
		if !r.calls[c].leads {
			return c
		}
	}
	if len(calls) == 0 {
		return none
	}
	return calls[0]
}

// chainTo returns the causes of an electing call since the last that belongs to a leader or a client. The
// earliest comes first.
func (r *Run) chainTo(electing index) (chain []index) {
	for c := electing; c != none && isServer(r.calls[c].machine); c = r.calls[c].cause {
		if r.calls[c].leads && c != electing {
			break
		}
		chain = append(chain, c)
	}
	slices.Reverse(chain)
	return chain
}

func (r *Run) findCandidacies() *candidacies {
	found := &candidacies{retries: r.findRetries()}
	for _, l := range r.Leaders {
		chain := r.chainTo(r.electingCall(l))
		timeout := slices.IndexFunc(chain, func(c index) bool { return r.calls[c].delayed })
		if timeout < 0 { // a leader has handed over
			continue
		}
		var sent []*message
		for _, c := range chain[timeout:] {
			if r.isFromServer(c) {
				sent = append(sent, r.messageOf(&r.calls[c]))
			}
		}
		if len(sent) > 0 {
			found.opening = append(found.opening, sent[0].name)
		}
		if described := slices.DeleteFunc(sent, func(m *message) bool { return !m.candidacy }); len(described) > 0 {
			found.binding = append(found.binding, described[len(described)-1].name)
		}
	}
	return found
}

// findRetries returns the timeouts that repeat a server's last candidacy. A new attempt may look like the
// last, as a PreVote does, so a timer that has ever caused a new candidacy never counts.
func (r *Run) findRetries() map[index]bool {
	type candidacy struct {
		name nameID
		term uint64
	}
	last := make(map[node.ID]candidacy)
	opensAttempts := make(map[nameID]bool)
	retries := make(map[index]bool)
	for _, m := range r.messages {
		if !m.candidacy || m.cause == none {
			continue
		}
		this := candidacy{m.name, m.term}
		switch cause := &r.calls[m.cause]; {
		case !cause.delayed:
		case this != last[m.from]:
			opensAttempts[cause.name] = true
		case !opensAttempts[cause.name]:
			retries[m.cause] = true
		}
		last[m.from] = this
	}
	return retries
}

// opens reports whether a message is the first of an attempt. If no election has succeeded, it has to say so.
func (c *candidacies) opens(m *message) bool {
	return slices.Contains(c.opening, m.name) || len(c.opening) == 0 && m.candidacy
}

// binds reports whether a message asks for a real vote.
func (c *candidacies) binds(m *message) bool {
	return m.candidacy && !m.preVote && (len(c.binding) == 0 || slices.Contains(c.binding, m.name))
}

// delays reports whether an attempt may have delayed the server that is elected at the end of a period. The others
// have only failed while that server's own timer was running, for example on the far side of a partition.
func (r *Run) delays(a *attempt, electing index, period served.Span) bool {
	winner := r.calls[electing].machine
	starts := r.machine(winner).starts
	wasDown := slices.ContainsFunc(starts, func(start index) bool { return a.first < start && start < electing })
	mayBind := a.binds || len(r.candidacies.binding) == 0
	hasDeposed := a.binds && a.End <= period.Start
	return a.server == winner || wasDown || hasDeposed || mayBind && slices.Contains(a.reached, winner)
}

// wasDeposed reports whether a message has made a leader step down before a moment.
func (r *Run) wasDeposed(l lab.Leadership, before time.Duration) bool {
	calls := r.callsOf(l.Leader, served.Span{Start: l.At + 1, End: served.Forever})
	next := slices.IndexFunc(calls, func(c index) bool { return !r.calls[c].leads })
	if next < 0 || r.calls[calls[next]].event == sim.Started {
		return false
	}
	last := r.calls[calls[next]].before
	return last != none && r.isFromServer(last) && r.calls[last].at < before
}

// TellsSplitVotes reports whether the protocol says enough of itself to tell a split vote from other failed
// elections, as far as the run has had any.
func (r *Run) TellsSplitVotes() bool {
	return r.candidacies == nil || slices.ContainsFunc(r.messages, func(m message) bool { return m.term != 0 })
}

// attempts returns those that are under way in a period, in order. It also returns those that have deposed the
// last leader, although they may have ended before it learned of them.
func (r *Run) attempts(period served.Span) []*attempt {
	since := period
	deposed := false
	if earlier := r.electedIn(served.Span{Start: -1, End: period.Start}); len(earlier) > 0 {
		since.Start = min(period.Start, earlier[len(earlier)-1].At+1)
		deposed = r.wasDeposed(earlier[len(earlier)-1], period.End)
	}
	isOver := func(a *attempt) bool { return a.End < period.Start && !(a.binds && deposed) }
	return slices.DeleteFunc(r.attemptsBegunIn(since), isOver)
}

func (r *Run) attemptsBegunIn(period served.Span) []*attempt {
	if r.candidacies == nil {
		r.candidacies = r.findCandidacies()
	}
	var timeouts []*attempt
	first, end := r.firstCallAt(period.Start), r.firstCallAt(period.End+1)
	ofCall := make([]*attempt, max(0, end-first))
	for i := first; i < end; i++ {
		c := &r.calls[i]
		var a *attempt
		switch {
		case !isServer(c.machine), c.delayed && c.leads, r.candidacies.retries[i]:
		case c.delayed:
			a = &attempt{Span: served.Span{Start: c.at}, server: c.machine, first: i}
			timeouts = append(timeouts, a)
		case c.cause >= first:
			a = ofCall[c.cause-first]
		}
		if a != nil {
			a.End = c.at
			if !slices.Contains(a.reached, c.machine) {
				a.reached = append(a.reached, c.machine)
			}
		}
		ofCall[i-first] = a
	}
	asks := make(map[*attempt]bool)
	for _, m := range r.sentIn(period) {
		if m.cause < first || m.cause >= end || !isServer(m.to) || ofCall[m.cause-first] == nil {
			continue
		}
		a := ofCall[m.cause-first]
		asks[a] = asks[a] || r.candidacies.opens(&m)
		a.binds = a.binds || !m.dropped && r.candidacies.binds(&m)
	}
	return slices.DeleteFunc(timeouts, func(a *attempt) bool { return !asks[a] })
}

// sentIn returns the messages that were sent in a period.
func (r *Run) sentIn(period served.Span) []message {
	bySending := func(m message, at time.Duration) int { return int(min(max(m.sent-at, -1), 1)) }
	first, _ := slices.BinarySearchFunc(r.messages, period.Start, bySending)
	end, _ := slices.BinarySearchFunc(r.messages, period.End+1, bySending)
	return r.messages[first:max(first, end)]
}

// startOfElection returns when the election began that a server has won. Rivals share an election, so that is
// the start of the first attempt that was still under way when the winning one began.
func (r *Run) startOfElection(electing index, attempts []*attempt) time.Duration {
	winning := &r.calls[r.winningTimeout(r.chainTo(electing))]
	for _, a := range attempts {
		if a.server != winning.machine && a.Start < winning.at && a.End > winning.at {
			return a.Start
		}
	}
	return winning.at
}

// winningTimeout returns the call with which the last attempt of a chain begins. An attempt may have timers of
// its own, so that is the last timeout before an opening message.
func (r *Run) winningTimeout(chain []index) index {
	opened := len(r.candidacies.opening) == 0 // a single server sends nothing
	for _, c := range slices.Backward(chain) {
		if opened && r.calls[c].delayed && !r.candidacies.retries[c] {
			return c
		}
		opened = opened || r.isFromServer(c) && r.candidacies.opens(r.messageOf(&r.calls[c]))
	}
	return chain[0]
}

// failedElection lasts until the next election begins.
type failedElection struct {
	served.Span
	busyUntil time.Duration // the end of its last attempt
}

// failedElections joins overlapping attempts. The last election lasts up to a moment.
func failedElections(attempts []*attempt, until time.Duration) (elections []failedElection) {
	for _, a := range attempts {
		if a.Start >= until {
			break
		}
		if len(elections) == 0 || a.Start >= elections[len(elections)-1].busyUntil {
			if len(elections) > 0 {
				elections[len(elections)-1].End = a.Start
			}
			elections = append(elections, failedElection{Span: served.Span{Start: a.Start, End: until}})
		}
		last := &elections[len(elections)-1]
		last.busyUntil = max(last.busyUntil, a.End)
	}
	return elections
}

// whyFailed names an election without a winner, with the protocol's own words if it has some.
func (r *Run) whyFailed(election failedElection) (part Part, detail string) {
	const timedOut = "ones that timed out before their votes arrived"
	terms := make(map[node.ID]uint64)      // of each candidate
	reached := make(map[node.ID]bool)      // the candidates, and the servers that they have reached
	candidates := make(map[uint64]node.ID) // by term
	hasPreVotes := false
	hasCompetitors := false
	for _, m := range r.sentIn(served.Span{Start: election.Start, End: election.End - 1}) {
		if !m.candidacy || r.candidacies.retries[m.cause] {
			continue
		}
		if !r.candidacies.binds(&m) {
			hasPreVotes = true
			continue
		}
		if term, known := terms[m.from]; known && term != m.term {
			return FailedElections, timedOut
		}
		competitor := candidates[m.term]
		hasCompetitors = hasCompetitors || m.term != 0 && competitor != 0 && competitor != m.from
		candidates[m.term] = m.from
		terms[m.from] = m.term
		reached[m.from] = true
		if !m.dropped {
			reached[m.to] = true
		}
	}
	switch {
	case len(candidates) > 0 && election.busyUntil > election.End:
		return FailedElections, timedOut
	case len(candidates) > 0 && 2*len(reached) <= len(r.servers):
		return FailedElections, "ones that reached no majority"
	case hasCompetitors:
		return SplitVotes, ""
	case len(candidates) > 0 && candidates[0] == 0:
		return FailedElections, "ones of a single candidate"
	case len(candidates) == 0 && hasPreVotes:
		return FailedPreVotes, ""
	}
	return FailedElections, r.markIn(election.Span)
}

// markIn returns the words for the first mark that a server has noted in a period, if there is one.
func (r *Run) markIn(period served.Span) string {
	for _, m := range r.marks {
		if m.call != none && period.Contains(r.calls[m.call].at) {
			text := string(m.text)
			if _, withoutProtocol, ok := strings.Cut(text, ": "); ok {
				text = withoutProtocol
			}
			return "with the mark " + quoted(text)
		}
	}
	return ""
}
