package narrator

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// findVoteTypes returns the types of the messages that complete elections. They identify the votes
// of a protocol that does not declare its votes.
func (n *narrator) findVoteTypes() map[causal.NameID]bool {
	types := make(map[causal.NameID]bool)
	for _, elected := range n.Elections {
		if m := n.Deliveries[elected]; m != nil && m.BetweenServers() {
			types[m.Name] = true
		}
	}
	if slices.ContainsFunc(n.Journeys, n.isDeclaredVote) {
		return nil
	}
	return types
}

func (n *narrator) isDeclaredVote(m *causal.Journey) bool {
	_, isVoter := m.Body.(node.Voter)
	_, isPromiser := m.Body.(node.Promiser)
	return isVoter || isPromiser || n.IsVote(m)
}

// termOfVote returns the term in a vote's own Term field or, if it has none, the sender's term. The
// two differ if the sender entered a later term while the vote was waiting for a disk sync.
func (n *narrator) termOfVote(vote *causal.Journey) uint64 {
	if body := reflect.Indirect(reflect.ValueOf(vote.Body)); body.Kind() == reflect.Struct {
		switch term := body.FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, "term") }); {
		case term.CanUint():
			return term.Uint()
		case term.CanInt():
			return uint64(term.Int())
		}
	}
	return n.StatusAfter(vote.Cause).Term
}

// grants reports whether m grants a vote, a pre-vote or a promise.
func (n *narrator) grants(m *causal.Journey) bool {
	if voter, ok := m.Body.(node.Voter); ok && !m.Content().PreVote {
		return voter.Votes()
	}
	if promiser, ok := m.Body.(node.Promiser); ok && !m.Content().PreVote {
		return promiser.Promises().Ballot != 0
	}
	if _, describesItself := m.Body.(node.ContentReporter); describesItself {
		return m.Content().Vote && !m.Rejects()
	}
	return (n.IsVote(m) || n.voteTypes[m.Name]) && !m.Rejects() && !hasFalseFlag(m.Body)
}

// hasFalseFlag reports whether a message has exactly one boolean field, such as Granted, and that
// field is false.
func hasFalseFlag(body node.Message) bool { return describe.FalseFlag(body) != "" }

// votesOf returns the votes that the winner of an election received as a candidate, in order. They
// include any votes that it should not have counted, such as those for an earlier term.
func (n *narrator) votesOf(elected causal.Index) (votes []*causal.Journey) {
	start := n.CandidacyStart(elected)
	for call := elected; call != causal.None && n.Calls[call].Event != sim.Started; call = n.Calls[call].Before {
		if m := n.Deliveries[call]; m != nil && m.BetweenServers() && n.grants(m) && !m.Content().PreVote {
			votes = append(votes, m)
		}
		before := n.StatusBefore(call)
		reachedStart := start != elected && call <= start
		notCandidate := n.HasStatuses && before.Role != node.CandidateRole
		if reachedStart || notCandidate || before.Role == node.LeaderRole {
			break
		}
	}
	slices.Reverse(votes)
	return votes
}

func (n *narrator) describeElection(elected causal.Index) string {
	verb := "is elected"
	if !slices.ContainsFunc(n.Journeys, n.grants) && len(n.AllCampaigns) == 0 {
		verb = "becomes the leader"
	}
	return fmt.Sprintf("%s %s%s%s.", n.name(n.MachineOf(elected)), verb, inTerm(n.StatusAfter(elected)), n.describeVoters(elected))
}

// describeVoters returns a phrase such as ", with votes from S2 and S3".
func (n *narrator) describeVoters(elected causal.Index) string {
	var voters []node.ID
	for _, m := range n.votesOf(elected) {
		if m.From != m.To {
			voters = names.AppendNew(voters, m.From)
		}
	}
	slices.Sort(voters)
	switch {
	case len(voters) == 1:
		return fmt.Sprintf(", with a %s from %s", n.words.Vote, n.list(voters))
	case len(voters) > 1:
		return fmt.Sprintf(", with %ss from %s", n.words.Vote, n.list(voters))
	case n.hasOnlyPreVotes(elected):
		return fmt.Sprintf(", having received pre-votes, but no %s from any other server", n.words.Vote)
	case len(n.Servers) > 1 && slices.ContainsFunc(n.Journeys, n.grants) && n.StatusBefore(elected).Role == node.CandidateRole:
		return fmt.Sprintf(", without a %s from any other server", n.words.Vote)
	}
	return ""
}

// hasOnlyPreVotes reports whether a candidate without votes has received a pre-vote.
func (n *narrator) hasOnlyPreVotes(elected causal.Index) bool {
	for call := elected; call != causal.None && n.StatusBefore(call).Role == node.CandidateRole; call = n.Calls[call].Before {
		if m := n.Deliveries[call]; m != nil && m.From != m.To && m.Content().PreVote && n.grants(m) {
			return true
		}
	}
	return false
}

// explainElection explains how a server became the leader. If index is not zero, it shows what each
// voter held and reported at that log index.
func (n *narrator) explainElection(elected causal.Index, index uint64, distance int) {
	n.stepOf(elected, distance)
	winner, status := n.MachineOf(elected), n.StatusAfter(elected)
	for _, m := range n.votesOf(elected) {
		if m.Cause == causal.None {
			continue
		}
		isForOtherTerm := !n.hasSlots() && n.StatusAfter(m.Cause).Term < status.Term && n.HasStatuses
		if isForOtherTerm || n.isLate(m) && (n.IsDuplicate(m) || m.Cause < n.CandidacyStart(elected)) {
			n.stepOf(m.Received, distance).showsTrigger = true
		}
		if index != 0 {
			n.explainVote(m, elected, index, distance)
		}
		// A voter that has restarted may have forgotten an earlier vote or entry.
		if boot := n.bootOf(m.Cause); n.isRestart(boot) && n.lostState(boot) != nil {
			n.explainRestart(boot, distance+1)
		}
	}
	if index == 0 || !n.hasSlots() || index > status.Last && isEmpty(n.entryBefore(elected, index)) {
		return
	}
	if !slices.ContainsFunc(n.votesOf(elected), func(m *causal.Journey) bool { return m.From == winner }) {
		n.steps[elected].remark("%s itself held %s in %s.", n.name(winner), n.entry(n.entryBefore(elected, index)), n.position(index))
	}
}

// explainVote shows a promise, which reports the voter's entry at index. A vote reports nothing, so
// it is shown only if the voter has an entry that the winner is missing.
func (n *narrator) explainVote(m *causal.Journey, elected causal.Index, index uint64, distance int) {
	held, winners := n.Entry(m.Cause, index), n.entryBefore(elected, index)
	carriesLog := n.hasSlots() || hasList(m.Body)
	if !carriesLog && (isEmpty(held) || isIdentical(held, winners)) || index < n.StatusAfter(m.Cause).First {
		return
	}
	if isEmpty(held) {
		distance++
	}
	s := n.stepOf(m.Cause, distance)
	s.sent = names.AppendNew(s.sent, m)
	if carriesLog {
		verb, state := "holds", m.Cause
		// The promise may have waited for a disk sync, during which the entry has changed.
		if request := n.RequestOf(m); request != nil && !isIdentical(n.Entry(request.Received, index), held) {
			verb, state = "held", request.Received
			held = n.Entry(state, index)
		}
		// For a chosen slot, LogEntry returns the learned value, which may differ from the accepted one.
		if n.HasPromises && !isEmpty(held) && index <= decided(n.StatusAfter(state)) {
			verb = "has learned"
		}
		s.remark("%s %s %s in %s.", n.name(m.From), verb, n.entry(held), n.position(index))
		return
	}
	s.remark("%s's log %s, and %s's log %s.", n.name(m.From), n.describeLogEnd(m.Cause), n.name(m.To), n.describeLogEnd(n.Calls[elected].Before))
}

// describeLogEnd returns a phrase such as "ends at entry 5 (term 2)" for the log after a call.
func (n *narrator) describeLogEnd(call causal.Index) string {
	last := n.StatusAfter(call).Last
	if last == 0 {
		return "is empty"
	}
	return "ends at " + n.position(last) + n.termOfEntry(n.Entry(call, last))
}

// explainTerm explains the elections in the term of a call's server. It also shows the votes of any
// server that voted more than once in that term or, if no log entry is involved, of that server.
func (n *narrator) explainTerm(call causal.Index) {
	id := n.MachineOf(call)
	term := max(n.StatusAfter(call).Term, n.StatusAfter(n.previousState(call)).Term)
	if term == 0 {
		return
	}
	distance := 1 + 2*min(len(n.indexes), 1)
	for _, elected := range n.Elections {
		if elected <= call && n.StatusAfter(elected).Term == term {
			n.explainElection(elected, 0, distance)
		}
	}
	votes := make(map[node.ID][]*causal.Journey)
	for _, m := range n.SentIn(0, call) {
		isRepeated := slices.ContainsFunc(votes[m.From], func(other *causal.Journey) bool { return other.To == m.To })
		isVote := m.BetweenServers() && n.grants(m) && !m.Content().PreVote
		if isVote && !isRepeated && n.termOfVote(m) == term {
			votes[m.From] = append(votes[m.From], m)
		}
	}
	for voter := range n.ServerIDs() {
		// A candidate votes for itself without a message.
		candidacy := n.candidacyIn(voter, term, call)
		isTwice := len(votes[voter]) > 1 || candidacy != causal.None && slices.ContainsFunc(votes[voter], func(m *causal.Journey) bool { return m.To != voter })
		if !isTwice && (voter != id || len(n.indexes) > 0) {
			continue
		}
		if candidacy != causal.None && !n.hasSlots() {
			n.stepOf(candidacy, 1).showsTrigger = true
		}
		for _, m := range votes[voter] {
			s := n.stepOf(m.Cause, 1)
			s.sent = names.AppendNew(s.sent, m)
			n.explainState(m.Cause, 1)
		}
		if last := len(votes[voter]) - 1; isTwice {
			n.explainBetween(voter, min(votes[voter][0].Cause, cmp.Or(max(candidacy, 0), call)), votes[voter][last].Cause)
		}
	}
}

// explainBetween shows the first message of each type that a server receives between two calls. One
// of those messages, or a restart, must have made the server forget its earlier decision.
func (n *narrator) explainBetween(id node.ID, first, last causal.Index) {
	seen := make(map[causal.NameID]bool)
	for _, call := range n.callsOf(id, max(first, n.bootOf(last))+1, last) {
		if m := n.Deliveries[call]; m != nil && m.BetweenServers() && !seen[m.Name] {
			seen[m.Name] = true
			n.stepOf(call, 2).showsTrigger = true
		}
	}
}

// candidacyIn returns the call, up to last, in which a server moved to a term as a candidate, or None.
func (n *narrator) candidacyIn(id node.ID, term uint64, last causal.Index) causal.Index {
	for _, call := range n.callsOf(id, 0, last) {
		after := n.StatusAfter(call)
		if after.Role == node.CandidateRole && after.Term == term && n.StatusBefore(call).Term < term {
			return call
		}
	}
	return causal.None
}
