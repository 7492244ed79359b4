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

// Protocols are not required to report their elections, so this file infers them. The critical path
// to each new leader reveals how an election starts: a timer expires, and the server sends a
// particular type of message.

// candidacies describes the message types that the servers in a run use to campaign for leadership.
type candidacies struct {
	opening []nameID // type of the first message in each successful election
	// binding holds the type of the last vote request in each successful election. In Raft, this is
	// RequestVote rather than PreVote.
	binding []nameID
	// retries is the set of timeouts at which a candidate merely retransmits its requests, rather
	// than starting a new attempt.
	retries map[index]bool
}

// attempt is one server's attempt to become leader. It consists of a timeout and every event that
// the timeout causes, up to the next timeout.
type attempt struct {
	served.Span
	server node.ID
	// binds reports whether a real vote request, which can depose a leader, reached another server.
	binds   bool
	first   index     // the timeout that started the attempt
	reached []node.ID // machines that handled an event of the attempt, including the candidate
}

// electingCall returns the handler call in which the server became leader, or none if it cannot be
// found.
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

// chainTo returns the causal chain of handler calls that led to a server becoming leader in the
// call electing, in chronological order. The chain starts just after the most recent call on a
// leader or a client.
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
		if timeout < 0 { // the election was triggered by a leadership transfer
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

// findRetries returns the timeouts at which a server retransmitted its previous vote request. A new
// attempt can look identical to the previous one, as with PreVote, so a timer that has ever started
// a new candidacy is not treated as a retransmission timer.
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

// opens reports whether m has the type of the first message in an election, such as PreVote. These
// types are learned from the run's successful elections. If there were none, it reports whether m
// is a vote request.
func (c *candidacies) opens(m *message) bool {
	return slices.Contains(c.opening, m.name) || len(c.opening) == 0 && m.candidacy
}

// binds reports whether m requests a real vote, as opposed to a pre-vote.
func (c *candidacies) binds(m *message) bool {
	return m.candidacy && !m.preVote && (len(c.binding) == 0 || slices.Contains(c.binding, m.name))
}

// delays reports whether attempt a may have delayed the server that wins the election at the end of
// the period. Other attempts, such as those on the far side of a network partition, merely failed
// while the winner's own timer was running.
func (r *Run) delays(a *attempt, electing index, period served.Span) bool {
	winner := r.calls[electing].machine
	starts := r.machine(winner).starts
	wasDown := slices.ContainsFunc(starts, func(start index) bool { return a.first < start && start < electing })
	mayBind := a.binds || len(r.candidacies.binding) == 0
	hasDeposed := a.binds && a.End <= period.Start
	return a.server == winner || wasDown || hasDeposed || mayBind && slices.Contains(a.reached, winner)
}

// wasDeposed reports whether a message from another server forced leader l to step down before the
// given time.
func (r *Run) wasDeposed(l lab.Leadership, before time.Duration) bool {
	calls := r.callsOf(l.Leader, served.Span{Start: l.At + 1, End: served.Forever})
	next := slices.IndexFunc(calls, func(c index) bool { return !r.calls[c].leads })
	if next < 0 || r.calls[calls[next]].event == sim.Started {
		return false
	}
	last := r.calls[calls[next]].before
	return last != none && r.isFromServer(last) && r.calls[last].at < before
}

// TellsSplitVotes reports whether split votes can be distinguished from other failed elections,
// which requires candidates to report their terms. It returns true if no election has been
// analysed.
func (r *Run) TellsSplitVotes() bool {
	return r.candidacies == nil || slices.ContainsFunc(r.messages, func(m message) bool { return m.term != 0 })
}

// attempts returns the election attempts that are in progress during the period, in order. It also
// includes any attempts that deposed the previous leader, which may have ended before that leader
// stepped down.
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

// sentIn returns the messages that were sent during the period, including its endpoints.
func (r *Run) sentIn(period served.Span) []message {
	bySending := func(m message, at time.Duration) int { return int(min(max(m.sent-at, -1), 1)) }
	first, _ := slices.BinarySearchFunc(r.messages, period.Start, bySending)
	end, _ := slices.BinarySearchFunc(r.messages, period.End+1, bySending)
	return r.messages[first:max(first, end)]
}

// startOfElection returns the start time of a successful election. Concurrent candidates take part
// in the same election, so this is the start of the earliest attempt that was still in progress
// when the winning attempt began.
func (r *Run) startOfElection(electing index, attempts []*attempt) time.Duration {
	winning := &r.calls[r.winningTimeout(r.chainTo(electing))]
	for _, a := range attempts {
		if a.server != winning.machine && a.Start < winning.at && a.End > winning.at {
			return a.Start
		}
	}
	return winning.at
}

// winningTimeout returns the timeout that started the successful election attempt, given the causal
// chain of handler calls that led to it. An attempt may use additional timers, so the result is the
// last timeout before the attempt's first message, such as PreVote.
func (r *Run) winningTimeout(chain []index) index {
	opened := len(r.candidacies.opening) == 0 // a single-server cluster sends no messages
	for _, c := range slices.Backward(chain) {
		if opened && r.calls[c].delayed && !r.candidacies.retries[c] {
			return c
		}
		opened = opened || r.isFromServer(c) && r.candidacies.opens(r.messageOf(&r.calls[c]))
	}
	return chain[0]
}

// failedElection is an election without a winner. Its span extends to the start of the next
// election.
type failedElection struct {
	served.Span
	busyUntil time.Duration // when the election's last attempt ended
}

// failedElections merges overlapping attempts into elections. The last election ends at until.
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

// whyFailed classifies an election without a winner. If the messages do not reveal a reason, the
// detail quotes a coverage point that the protocol reported, if there is one.
func (r *Run) whyFailed(election failedElection) (part Part, detail string) {
	terms := make(map[node.ID]uint64)      // term of each candidate
	reached := make(map[node.ID]bool)      // the candidates, and the servers that received their requests
	candidates := make(map[uint64]node.ID) // keyed by term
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
		return FailedElections, noMajority
	case hasCompetitors:
		return SplitVotes, ""
	case len(candidates) > 0 && candidates[0] == 0:
		return FailedElections, singleCandidate
	case len(candidates) == 0 && hasPreVotes:
		return FailedPreVotes, ""
	}
	return FailedElections, r.markIn(election.Span)
}

// markIn returns a phrase that quotes the first coverage point that a server reported during the
// period, or "" if there was none.
func (r *Run) markIn(period served.Span) string {
	for _, m := range r.marks {
		if m.call != none && period.Contains(r.calls[m.call].at) {
			text := string(m.text)
			if _, withoutProtocol, ok := strings.Cut(text, ": "); ok {
				text = withoutProtocol
			}
			return withMark + quoted(text)
		}
	}
	return ""
}
