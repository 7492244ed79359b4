package narrator

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// explainEntry explains the history of a log index: who stored, committed, replaced or lost each of
// its values, and how the leaders that did so were elected.
func (n *narrator) explainEntry(index uint64, distance int) {
	if !n.isNew("entry", index, distance) {
		return
	}
	changes := n.changesOf(index)
	if len(changes) == 0 {
		return
	}
	for _, call := range changes {
		n.explainChange(call, index, distance)
	}
	for _, call := range n.commitsOf(index) {
		n.explainCommit(call, index, distance)
	}
	n.explainHiddenAcceptances(index, distance)
	n.explainContradiction(changes, index, distance)
	n.explainLostPromises(changes, index, distance-1)
	// Each later leader had to preserve the entry, but only those that touched it can be at fault.
	for _, call := range changes {
		if elected := n.leaderBehind(call); elected > changes[0] {
			n.explainElection(elected, index, distance)
		} else if elected != causal.None {
			n.explainElection(elected, 0, distance+2)
		}
	}
	for _, call := range n.commitsOf(index) {
		if elected := n.leaderBehind(call); elected > changes[0] {
			n.explainElection(elected, index, distance)
		}
	}
	if n.violator != causal.None && n.leaderBehind(n.violator) > changes[0] {
		n.explainElection(n.leaderBehind(n.violator), index, distance)
	}
}

// explainContradiction points out the first call that stores a different value at index after a
// server has decided that index. A delayed message from an older leader may do so harmlessly.
func (n *narrator) explainContradiction(changes []causal.Index, index uint64, distance int) {
	commits := n.commitsOf(index)
	if len(commits) == 0 || index != n.indexes[0] {
		return
	}
	decision := n.Entry(commits[0], index)
	for _, call := range changes {
		entry := n.Entry(call, index)
		isNewer := entry.Term > n.StatusAfter(commits[0]).Term
		if call > commits[0] && isNewer && !n.isSameValue(entry, decision) && n.Calls[call].Event != sim.Started {
			n.stepOf(call, distance-1).remark("This contradicts %s, which %s marked as %s at %s.",
				n.entry(decision), n.name(n.MachineOf(commits[0])), n.words.Committed, n.Clock(n.Calls[commits[0]].At))
			return
		}
	}
}

// changesOf returns the calls in which a server's log changed at index, in order. Compaction is not
// a change.
func (n *narrator) changesOf(index uint64) (calls []causal.Index) {
	for id := range n.ServerIDs() {
		var held node.LogEntry
		for _, call := range n.callsOf(id, 0, n.last) {
			entry := n.Entry(call, index)
			if !isIdentical(entry, held) && index >= n.StatusAfter(call).First && !n.failedToBoot(call) {
				calls = append(calls, call)
				held = entry
			}
		}
	}
	slices.Sort(calls)
	return calls
}

// entryBefore returns the entry that a call's server held at index before that call, or before the
// crash if the call is a restart.
func (n *narrator) entryBefore(call causal.Index, index uint64) node.LogEntry {
	return n.Entry(n.previousState(call), index)
}

// commitsOf returns the first call that committed or applied each distinct value at index.
func (n *narrator) commitsOf(index uint64) (calls []causal.Index) {
	var values []node.LogEntry
	for call := range n.last + 1 {
		if decided(n.StatusBefore(call)) >= index || decided(n.StatusAfter(call)) < index || index < n.StatusAfter(call).First {
			continue
		}
		entry := n.Entry(call, index)
		if !slices.ContainsFunc(values, func(known node.LogEntry) bool { return n.isSameValue(known, entry) }) {
			values = append(values, entry)
			calls = append(calls, call)
		}
	}
	return calls
}

// decided returns the highest index that a server treats as final.
func decided(s node.Status) uint64 { return max(s.Committed, s.Applied) }

// isLost reports whether a server lost or replaced a value that it had stored at index.
func (n *narrator) isLost(index uint64) bool {
	return slices.ContainsFunc(n.changesOf(index), func(call causal.Index) bool {
		old := n.entryBefore(call, index)
		return !isEmpty(old) && !isSame(old, n.Entry(call, index))
	})
}

func (n *narrator) explainChange(call causal.Index, index uint64, distance int) {
	if n.Calls[call].Event == sim.Started {
		if !n.forgetsOnlyLearned(call, index) {
			n.explainRestart(call, distance)
		}
		return
	}
	old, entry := n.entryBefore(call, index), n.Entry(call, index)
	s := n.stepOf(call, distance)
	s.indexes = names.AppendNew(s.indexes, index)
	m := n.Deliveries[call]
	if m == nil || !m.BetweenServers() || m.From == m.To || m.Cause == causal.None {
		return
	}
	sender, receiver := n.StatusAfter(m.Cause), n.StatusAfter(call)
	replaces := !isEmpty(old) && !isSame(old, entry)
	s.showsTrigger = s.showsTrigger || n.isLate(m) || replaces && !n.Elects(call) && (isEmpty(entry) || index <= decided(n.StatusBefore(call)))
	if sender.Role == node.LeaderRole && sender.Term != receiver.Term && receiver.Term != 0 {
		s.showsTrigger = true
		verb := "is already"
		switch {
		case n.HasPromises && receiver.Role > node.FollowerRole: // it reports its own ballot, not its promise
			verb = "is a proposer"
		case receiver.Term < sender.Term:
			verb = "stays"
		}
		s.remark("%s sent it%s, but %s %s%s.", n.name(m.From), inTerm(sender), n.name(m.To), verb, inTerm(receiver))
	}
}

func (n *narrator) explainCommit(call causal.Index, index uint64, distance int) {
	if n.Calls[call].Event == sim.Started {
		n.explainRestart(call, distance)
	}
	s := n.stepOf(call, distance)
	s.committed = names.AppendNew(s.committed, index)
	holders, description := n.describeHolders(call, index)
	if s.committed[0] == index {
		s.remark("%s", description)
	}
	// A commit is routine if the leader has just heard from the last server of a majority.
	m := n.Deliveries[call]
	if m != nil && (!n.LeadsAfter(call) || n.isLate(m) || !slices.Contains(holders, m.From)) {
		s.showsTrigger = true
	}
	if !n.LeadsAfter(call) {
		return
	}
	since := n.leaderBehind(call)
	for _, stored := range n.Writes(n.MachineOf(call), index) {
		if stored <= call {
			since = max(since, stored)
		}
	}
	// If too few servers hold the value, the leader must have miscounted the responses.
	isMinority := 2*len(holders) <= cmp.Or(len(n.StatusAfter(call).Members), len(n.Servers)-n.Spares)
	for _, earlier := range n.callsOf(n.MachineOf(call), since+1, call) {
		other := n.Deliveries[earlier]
		if other == nil || m == nil || !other.BetweenServers() || len(commandsIn(reflect.ValueOf(other.Body), 0)) > 0 {
			continue
		}
		isStale := other.Name == m.Name && other.Cause < since && !slices.Contains(holders, other.From) && n.isLate(other)
		if isStale || isMinority && n.mayAcknowledge(other, index) {
			n.stepOf(earlier, distance).showsTrigger = true
		}
	}
}

// mayAcknowledge reports whether a response could be about the entry at index.
func (n *narrator) mayAcknowledge(m *causal.Journey, index uint64) bool {
	if last := n.Label(m).Last; last != 0 {
		return n.Covers(m, index)
	}
	return hasInteger(reflect.ValueOf(m.Body), index, 0) || decided(n.StatusAfter(m.Received)) >= index
}

// describeHolders returns the servers that hold the value that a call commits at index, and a
// sentence that lists them. The sentence includes their terms if those differ.
func (n *narrator) describeHolders(call causal.Index, index uint64) (holders []node.ID, sentence string) {
	entry := n.Entry(call, index)
	var withTerms []string
	termsDiffer := false
	for id := range n.ServerIDs() {
		state := n.stateOf(id, call+1)
		other := n.Entry(state, index)
		if index < n.StatusAfter(state).First || !isEmpty(other) && isSame(other, entry) && (n.hasSlots() || other.Term == entry.Term) {
			holders = append(holders, id)
			withTerms = append(withTerms, n.name(id)+n.termOfEntry(other))
			termsDiffer = termsDiffer || !isEmpty(other) && other.Term != entry.Term
		}
	}
	list := n.list(holders)
	if termsDiffer {
		list = names.Join(withTerms, "and")
	}
	if isEmpty(entry) {
		return holders, "Its log has no value there."
	}
	return holders, fmt.Sprintf("The value %s is in the %s of %s.", n.entry(entry), byNumber(holders, "log", "logs"), list)
}

// leaderBehind returns the election of the leader that performed a call or sent its message, or None.
func (n *narrator) leaderBehind(call causal.Index) causal.Index {
	if m := n.Trigger(call); !n.LeadsAfter(call) && m != nil && m.BetweenServers() {
		call = m.Cause
	}
	if !n.LeadsAfter(call) {
		return causal.None
	}
	for _, elected := range slices.Backward(n.Elections) {
		if elected <= call && n.MachineOf(elected) == n.MachineOf(call) {
			return elected
		}
	}
	return causal.None
}

// logEffects returns verb phrases for the changes that a step makes to the log. For a step that no
// entry's history has selected, it describes the first change.
func (n *narrator) logEffects(s *step) (effects []string) {
	before, after := n.StatusBefore(s.call), n.StatusAfter(s.call)
	indexes := s.indexes
	if first := n.firstChange(s.call); s.showsTrigger && first != 0 && indexes == nil && !s.hiddenAccept {
		indexes = []uint64{first}
	}
	for _, index := range indexes {
		effects = names.AppendNew(effects, n.describeChange(s.call, index))
	}
	for _, index := range slices.Sorted(slices.Values(s.committed)) {
		if after.Committed >= index {
			effects = append(effects, fmt.Sprintf("marks %s as %s%s", n.position(index), n.words.Committed, inTerm(after)))
		} else {
			effects = append(effects, "applies "+n.position(index))
		}
	}
	switch {
	case !s.showsTrigger || s.committed != nil:
	case after.Committed > before.Committed:
		effects = append(effects, fmt.Sprintf("marks %s as %s", n.position(after.Committed), n.words.Committed))
	case after.Committed < before.Committed:
		effects = append(effects, fmt.Sprintf("lowers its highest %s %s from %d to %d", n.words.Committed, n.words.Entry, before.Committed, after.Committed))
	case after.Applied > before.Applied:
		effects = append(effects, "applies "+n.position(after.Applied))
	}
	return effects
}

// firstChange returns the lowest log index that a call changes, or zero.
func (n *narrator) firstChange(call causal.Index) uint64 {
	before, after := n.StatusBefore(call), n.StatusAfter(call)
	for index := max(after.First, before.First, 1); index <= max(before.Last, after.Last); index++ {
		if !isIdentical(n.Entry(call, index), n.entryBefore(call, index)) {
			return index
		}
	}
	return 0
}

func (n *narrator) describeChange(call causal.Index, index uint64) string {
	old, entry := n.entryBefore(call, index), n.Entry(call, index)
	position := n.position(index)
	switch {
	case isEmpty(entry) && n.StatusAfter(call).Last < index:
		return "truncates its log from " + n.position(n.StatusAfter(call).Last+1)
	case isEmpty(entry):
		return fmt.Sprintf("deletes %s from its log", position)
	case n.learns(call, index):
		return fmt.Sprintf("learns %s for %s", n.entry(entry), position)
	case isEmpty(old) && n.hasSlots():
		return fmt.Sprintf("stores %s in %s", n.entry(entry), position)
	case isEmpty(old):
		return fmt.Sprintf("appends %s to its log: %s", position, n.entry(entry))
	case !isSame(old, entry):
		return fmt.Sprintf("overwrites %s in %s with %s", n.entry(old), position, n.entry(entry))
	case !n.hasSlots():
		return fmt.Sprintf("replaces %s with the same command from another term: %s", position, n.entry(entry))
	case entry.Term == 0: // a learner may store a chosen value without its ballot
		return fmt.Sprintf("learns the value in %s: %s", position, n.entry(entry))
	case n.LeadsAfter(call):
		return fmt.Sprintf("proposes the same value in %s again: %s", position, n.entry(entry))
	}
	return fmt.Sprintf("accepts the same value in %s again: %s", position, n.entry(entry))
}

// position names a log index, as in "slot 4".
func (n *narrator) position(index uint64) string { return fmt.Sprintf("%s %d", n.words.Entry, index) }

// isEmpty reports whether e is a hole, or lies beyond the end of the log.
func isEmpty(e node.LogEntry) bool { return e.Term == 0 && e.Command == "" && e.Name == "" }

// isSame reports whether two entries have the same content, regardless of their terms.
func isSame(a, b node.LogEntry) bool {
	return a.Command == b.Command && a.Name == b.Name && isEmpty(a) == isEmpty(b)
}

func isIdentical(a, b node.LogEntry) bool { return isSame(a, b) && a.Term == b.Term }

// isSameValue reports whether two entries count as the same decision. Paxos proposes a value again
// with a new ballot, whereas the term is part of a Raft entry's identity.
func (n *narrator) isSameValue(a, b node.LogEntry) bool {
	return isSame(a, b) && (n.hasSlots() || a.Command != "" || a.Term == b.Term)
}

// entry describes a log entry, including its term.
func (n *narrator) entry(e node.LogEntry) string {
	if isEmpty(e) {
		return "nothing"
	}
	return shortValue(cmp.Or(n.Describe(e), "an entry"), 32) + n.termOfEntry(e)
}

func (n *narrator) termOfEntry(e node.LogEntry) string {
	switch {
	case isEmpty(e) || e.Term == 0:
		return ""
	case e.TermName == "":
		return fmt.Sprintf(" (term %d)", e.Term)
	case n.hasSlots() && !strings.Contains(e.TermName, " "):
		return fmt.Sprintf(" (ballot %s)", e.TermName)
	}
	return fmt.Sprintf(" (%s)", e.TermName)
}
