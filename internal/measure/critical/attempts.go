package critical

import (
	"slices"
	"strings"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// Protocols are not required to report their elections, so this file infers them. The critical path
// to each new leader reveals how an election starts: a timer expires, and the server sends a
// particular type of message.

// candidacies describes the message types that the servers in a run use to campaign for leadership.
type candidacies struct {
	opening []causal.NameID // type of the first message in each successful election
	// binding holds the type of the last vote request in each successful election. In Raft, this is
	// RequestVote rather than PreVote.
	binding []causal.NameID
	timers  []causal.NameID // name of the timer that started each successful election
	// retries is the set of timeouts at which a candidate merely retransmits its requests, rather
	// than starting a new attempt.
	retries map[causal.Index]bool
	// invitations is the set of calls in which a server campaigned because the leader told it to.
	invitations map[causal.Index]bool
}

// attempt is one server's attempt to become leader. It consists of a timeout or an invitation from the
// leader, and every event that it causes, up to the next timeout.
type attempt struct {
	served.Span
	server node.ID
	// binds reports whether a real vote request, which can depose a leader, reached another server.
	binds   bool
	first   causal.Index // the call that started the attempt
	reached []node.ID    // machines that handled an event of the attempt, including the candidate
	// raised is the call in which the candidate raised its term, or none if it sent no real vote
	// request.
	raised causal.Index
}

// electingCall returns the handler call in which the server became leader, or none if it cannot be
// found.
func (r *Run) electingCall(l Leader) causal.Index {
	calls := r.callsOf(l.Leader, served.Span{Start: l.At, End: l.At})
	for _, c := range slices.Backward(calls) {
		if !r.Calls[c].Leads {
			return c
		}
	}
	if len(calls) == 0 {
		return causal.None
	}
	return calls[0]
}

// chainTo returns the causal chain of handler calls that led to a server becoming leader in the
// call electing, in chronological order. The chain starts just after the most recent call on a
// leader or a client, other than a call in which the previous leader voted.
func (r *Run) chainTo(electing causal.Index) (chain []causal.Index) {
	for c := electing; c != causal.None && causal.IsServer(r.Calls[c].Machine); c = r.Calls[c].Cause {
		if r.Calls[c].Leads && c != electing && !r.deliversCandidacy(c) {
			break
		}
		chain = append(chain, c)
	}
	slices.Reverse(chain)
	return chain
}

func (r *Run) deliversCandidacy(c causal.Index) bool {
	return r.isFromServer(c) && r.messageOf(&r.Calls[c]).Candidacy
}

// isFromLeader reports whether call c delivers a message that a leader sent, other than a response to a
// vote request.
func (r *Run) isFromLeader(c causal.Index) bool {
	sender := r.Calls[c].Cause
	return r.isFromServer(c) && sender != causal.None && r.Calls[sender].Leads && !r.deliversCandidacy(sender)
}

// findInvitations returns the calls in which a leader's message made a follower request votes, either
// immediately or after a sync.
func (r *Run) findInvitations() map[causal.Index]bool {
	invitations := make(map[causal.Index]bool)
	for _, m := range r.Messages {
		if !m.Candidacy || m.PreVote || m.Cause == causal.None {
			continue
		}
		trigger := m.Cause
		if r.Calls[trigger].Event == sim.Synced {
			trigger = r.Calls[trigger].Cause
		}
		if trigger == causal.None || r.Calls[trigger].Leads || !r.isFromLeader(trigger) {
			continue
		}
		// A slow sync also holds back the requests of any timeout that occurs in the meantime.
		meanwhile := r.callsOf(m.From, served.Span{Start: r.Calls[trigger].At, End: m.Sent})
		if !slices.ContainsFunc(meanwhile, func(c causal.Index) bool { return r.Calls[c].Delayed }) {
			invitations[trigger] = true
		}
	}
	return invitations
}

func (r *Run) findCandidacies() *candidacies {
	found := &candidacies{retries: r.findRetries(), invitations: r.findInvitations()}
	for _, l := range r.Leaders {
		chain := r.chainTo(r.electingCall(l))
		timeout := slices.IndexFunc(chain, func(c causal.Index) bool { return r.Calls[c].Delayed })
		if timeout < 0 { // a leadership transfer triggered the election, or a busy disk hides its timeout
			continue
		}
		if !found.retries[chain[timeout]] {
			found.timers = append(found.timers, r.Calls[chain[timeout]].Name)
		}
		var sent []*causal.Message
		for _, c := range chain[timeout:] {
			if r.isFromServer(c) {
				sent = append(sent, r.messageOf(&r.Calls[c]))
			}
		}
		if len(sent) > 0 {
			found.opening = append(found.opening, sent[0].Name)
		}
		if described := slices.DeleteFunc(sent, func(m *causal.Message) bool { return !m.Candidacy }); len(described) > 0 {
			found.binding = append(found.binding, described[len(described)-1].Name)
		}
	}
	if len(found.timers) == 0 {
		found.timers = r.firstCandidateTimer()
	}
	return found
}

// firstCandidateTimer returns the name of the first timer that expired on the run's first candidate
// before it requested votes, or nil if there is none. It identifies the election timer if no
// successful election does, for example because the disks were never idle, so that each chain of
// causes leads through the syncs back to the server's start.
func (r *Run) firstCandidateTimer() []causal.NameID {
	first := slices.IndexFunc(r.Messages, func(m causal.Message) bool { return m.Candidacy })
	if first < 0 {
		return nil
	}
	request := &r.Messages[first]
	for _, c := range r.callsOf(request.From, served.Span{End: request.Sent}) {
		if r.Calls[c].Delayed {
			return []causal.NameID{r.Calls[c].Name}
		}
	}
	return nil
}

// findRetries returns the timeouts at which a server retransmitted its previous vote request. A new
// attempt can look identical to the previous one, as with PreVote, so a timer that has ever started
// a new candidacy is not treated as a retransmission timer.
func (r *Run) findRetries() map[causal.Index]bool {
	type candidacy struct {
		name causal.NameID
		term uint64
	}
	last := make(map[node.ID]candidacy)
	opensAttempts := make(map[causal.NameID]bool)
	retries := make(map[causal.Index]bool)
	for _, m := range r.Messages {
		if !m.Candidacy || m.Cause == causal.None {
			continue
		}
		this := candidacy{m.Name, m.Term}
		switch cause := &r.Calls[m.Cause]; {
		case !cause.Delayed:
		case this != last[m.From]:
			opensAttempts[cause.Name] = true
		case !opensAttempts[cause.Name]:
			retries[m.Cause] = true
		}
		last[m.From] = this
	}
	return retries
}

// opens reports whether m has the type of the first message in an election, such as PreVote. These
// types are learned from the run's successful elections. If there were none, it reports whether m
// is a vote request.
func (c *candidacies) opens(m *causal.Message) bool {
	return slices.Contains(c.opening, m.Name) || len(c.opening) == 0 && m.Candidacy
}

// binds reports whether m requests a real vote, as opposed to a pre-vote.
func (c *candidacies) binds(m *causal.Message) bool {
	return m.Candidacy && !m.PreVote && (len(c.binding) == 0 || slices.Contains(c.binding, m.Name))
}

// delays reports whether attempt a may have delayed the server that wins the election at the end of
// the period. Other attempts, such as those on the far side of a network partition, merely failed
// while the winner's own timer was running.
func (r *Run) delays(a *attempt, electing causal.Index, period served.Span) bool {
	winner := r.Calls[electing].Machine
	starts := r.Machine(winner).Starts
	wasDown := slices.ContainsFunc(starts, func(start causal.Index) bool { return a.first < start && start < electing })
	mayBind := a.binds || len(r.candidacies.binding) == 0
	hasDeposed := a.binds && a.End <= period.Start
	return a.server == winner || wasDown || hasDeposed || mayBind && slices.Contains(a.reached, winner)
}

// wasDeposed reports whether a message from another server forced leader l to step down before the
// given time.
func (r *Run) wasDeposed(l Leader, before time.Duration) bool {
	calls := r.callsOf(l.Leader, served.Span{Start: l.At + 1, End: served.Forever})
	next := slices.IndexFunc(calls, func(c causal.Index) bool { return !r.Calls[c].Leads })
	if next < 0 || r.Calls[calls[next]].Event == sim.Started {
		return false
	}
	last := r.Calls[calls[next]].Before
	return last != causal.None && r.isFromServer(last) && r.Calls[last].At < before
}

// TellsSplitVotes reports whether split votes can be distinguished from other failed elections,
// which requires candidates to report their terms. It returns true if no election has been
// analysed.
func (r *Run) TellsSplitVotes() bool {
	return r.candidacies == nil || slices.ContainsFunc(r.Messages, func(m causal.Message) bool { return m.Term != 0 })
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
	var begun []*attempt
	first, end := r.FirstCallAt(period.Start), r.FirstCallAt(period.End+1)
	ofCall := make([]*attempt, max(0, end-first))
	for i := first; i < end; i++ {
		c := &r.Calls[i]
		var a *attempt
		switch {
		case !causal.IsServer(c.Machine), c.Delayed && c.Leads, r.candidacies.retries[i]:
		case c.Delayed, r.candidacies.invitations[i]:
			a = &attempt{Span: served.Span{Start: c.At}, server: c.Machine, first: i, raised: causal.None}
			begun = append(begun, a)
		case c.Event == sim.Synced:
			if cause := r.causesInElection(i)[0]; cause >= first {
				a = ofCall[cause-first]
			}
		case c.Cause >= first:
			a = ofCall[c.Cause-first]
		}
		if a != nil {
			a.End = c.At
			if !slices.Contains(a.reached, c.Machine) {
				a.reached = append(a.reached, c.Machine)
			}
		}
		ofCall[i-first] = a
	}
	asks := make(map[*attempt]bool)
	for _, m := range r.sentIn(period) {
		if m.Cause < first || m.Cause >= end || !causal.IsServer(m.To) || ofCall[m.Cause-first] == nil {
			continue
		}
		a := ofCall[m.Cause-first]
		asks[a] = asks[a] || r.candidacies.opens(&m) || r.candidacies.invitations[a.first]
		if !r.candidacies.binds(&m) {
			continue
		}
		a.binds = a.binds || !m.Dropped
		raised := []causal.Index{m.Cause}
		if r.Calls[m.Cause].Event == sim.Synced { // one slow sync may release the requests of multiple attempts
			raised = r.causesInElection(m.Cause)
		}
		for _, c := range raised {
			if c < first {
				break
			}
			if own := ofCall[c-first]; own != nil && own.server == m.From && own.raised == causal.None {
				own.raised = c
				own.binds = own.binds || !m.Dropped
				asks[own] = asks[own] || r.candidacies.opens(&m)
			}
		}
	}
	return slices.DeleteFunc(begun, func(a *attempt) bool { return !asks[a] })
}

// causesInElection returns the cause of a handler call. A sync that had to wait for the previous
// sync is started by the completion of that sync, but covers the writes made in the meantime. If any
// calls in that time may have changed the server's vote, it returns those calls instead, latest
// first.
func (r *Run) causesInElection(call causal.Index) (causes []causal.Index) {
	cause := r.Calls[call].Cause
	if r.Calls[call].Event == sim.Synced && cause != causal.None && r.Calls[cause].Event == sim.Synced {
		for c := r.Calls[cause].Before; c > r.Calls[cause].Cause; c = r.Calls[c].Before {
			if r.mayChangeVote(c) {
				causes = append(causes, c)
			}
		}
	}
	if causes == nil {
		return []causal.Index{cause}
	}
	return causes
}

// mayChangeVote reports whether a handler call is an election timeout, delivers a real vote request,
// or delivers the response to a pre-vote.
func (r *Run) mayChangeVote(call causal.Index) bool {
	c := &r.Calls[call]
	switch {
	case c.Delayed:
		return !c.Leads && slices.Contains(r.candidacies.timers, c.Name)
	case !r.isFromServer(call):
		return false
	case r.messageOf(c).Candidacy:
		return r.candidacies.binds(r.messageOf(c))
	case c.Cause == causal.None || !r.isFromServer(c.Cause):
		return false
	}
	request := r.messageOf(&r.Calls[c.Cause])
	return request.Candidacy && !r.candidacies.binds(request)
}

// sentIn returns the messages that were sent during the period, including its endpoints.
func (r *Run) sentIn(period served.Span) []causal.Message {
	bySending := func(m causal.Message, at time.Duration) int { return int(min(max(m.Sent-at, -1), 1)) }
	first, _ := slices.BinarySearchFunc(r.Messages, period.Start, bySending)
	end, _ := slices.BinarySearchFunc(r.Messages, period.End+1, bySending)
	return r.Messages[first:max(first, end)]
}

// failedElection is an election without a winner. Its span extends to the start of the next
// election.
type failedElection struct {
	served.Span
	busyUntil time.Duration // when the election's last attempt ended
	binds     bool          // whether any of the attempts sent a real vote request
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
		last.binds = last.binds || a.binds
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
		if !m.Candidacy || r.candidacies.retries[m.Cause] {
			continue
		}
		if !r.candidacies.binds(&m) {
			hasPreVotes = true
			continue
		}
		if term, known := terms[m.From]; known && term != m.Term {
			return FailedElections, timedOut
		}
		competitor := candidates[m.Term]
		hasCompetitors = hasCompetitors || m.Term != 0 && competitor != 0 && competitor != m.From
		candidates[m.Term] = m.From
		terms[m.From] = m.Term
		reached[m.From] = true
		if !m.Dropped {
			reached[m.To] = true
		}
	}
	switch {
	case len(candidates) > 0 && election.busyUntil > election.End:
		return FailedElections, timedOut
	case len(candidates) == 0 && election.binds: // the requests were still waiting for a disk
		return FailedElections, timedOut
	case len(candidates) > 0 && 2*len(reached) <= len(r.Servers):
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
	for _, m := range r.Marks {
		if m.Call != causal.None && period.Contains(r.Calls[m.Call].At) {
			text := string(m.Text)
			if _, withoutProtocol, ok := strings.Cut(text, ": "); ok {
				text = withoutProtocol
			}
			return withMark + quoted(text)
		}
	}
	return ""
}
