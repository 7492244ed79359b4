package narrator

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/rsm"
)

// This file locates the subject of a violation in the recorded run.

// namedIndexes returns the log indexes that the violation names, if a log ever reached them.
func (n *narrator) namedIndexes() []uint64 {
	var highest uint64
	for call := range n.last + 1 {
		highest = max(highest, n.StatusAfter(call).Last)
	}
	return slices.DeleteFunc(slices.Clone(n.Subject.Indexes), func(index uint64) bool { return index > highest })
}

func (n *narrator) namedServers() []node.ID {
	return slices.DeleteFunc(slices.Clone(n.Subject.Servers), func(id node.ID) bool { return id < 1 || int(id) > len(n.Servers) })
}

// findViolator returns the call that violated an invariant. Other servers may have had later calls
// at the same instant, for example because they restarted together.
func (n *narrator) findViolator() causal.Index {
	isKnown := n.DetectedOn != 0 && causal.IsServer(n.DetectedOn)
	for call := n.FirstCallAt(n.At+1) - 1; call >= 0; call-- {
		id := n.MachineOf(call)
		isSuspect := !isKnown || id == n.DetectedOn
		if causal.IsServer(id) && isSuspect {
			return call
		}
	}
	return causal.None
}

// namedRequests returns the last delivery of each client command that the violation quotes.
func (n *narrator) namedRequests() (requests []*causal.Journey) {
	seen := make(map[string]bool)
	for _, m := range slices.Backward(n.SentIn(0, n.last)) {
		request, ok := m.Body.(rsm.Request)
		if !ok || causal.IsServer(m.From) || !m.DeliveredBy(n.last) || n.isRedirected(m) || seen[string(request.Command)] {
			continue
		}
		seen[string(request.Command)] = true
		if n.isQuoted(string(request.Command)) {
			requests = append(requests, m)
		}
	}
	return requests
}

// namedResponses returns the last few messages to clients that contain a value that the violation
// mentions.
func (n *narrator) namedResponses() (responses []*causal.Journey) {
	const maxResponses, maxExamined = 2, 5000
	values := blame.Values(n.UserText)
	for _, m := range n.Subject.Messages {
		values = append(values, m.Body)
	}
	examined := 0
	for call := n.last; call >= 0 && len(values) > 0 && len(responses) < maxResponses && examined < maxExamined; call-- {
		m := n.Deliveries[call]
		if m == nil || causal.IsServer(m.To) || m.Request != 0 {
			continue
		}
		examined++
		if slices.ContainsFunc(blame.Values(n.message(m.Body)), func(value string) bool { return slices.Contains(values, value) }) {
			responses = append(responses, m)
		}
	}
	return responses
}

// maxIndexes limits the number of log entries whose history is shown.
const maxIndexes = 3

// findIndexes returns the log indexes that a safety violation is about, most important first.
func (n *narrator) findIndexes() (indexes []uint64) {
	if !n.HasLogs() {
		return nil
	}
	add := func(more ...uint64) {
		for _, index := range more {
			if index != 0 && len(indexes) < maxIndexes {
				indexes = names.AppendNew(indexes, index)
			}
		}
	}
	if n.conflict != nil {
		add(n.conflict.Second.Index, n.conflict.First.Index)
		if !n.conflict.IsInLog() { // another copy of a command shows that a client retried it
			for _, request := range n.namedRequests() {
				add(n.entriesOf(request)...)
			}
		}
		return indexes
	}
	if conflict := n.findConflict(); conflict != 0 {
		return []uint64{conflict} // anything that went wrong at later indexes is a consequence
	}
	if n.isRestart(n.violator) {
		add(n.firstChange(n.violator))
	}
	add(n.namedIndexes()...)
	if indexes == nil {
		for _, request := range n.namedRequests() {
			add(n.entriesOf(request)...)
		}
	}
	for _, o := range slices.Backward(n.Operations) {
		if attempts := n.attempts(o); o.Write && len(attempts) > 0 {
			add(n.entriesOf(attempts[0])...)
		}
	}
	if n.violator != causal.None {
		add(n.findMismatch(n.violator))
	}
	if n.violator != causal.None && indexes == nil {
		before, after := n.StatusBefore(n.violator), n.StatusAfter(n.violator)
		add(n.firstChange(n.violator))
		if indexes == nil && decided(after) > decided(before) {
			add(decided(after))
		}
	}
	return indexes
}

// isBound reports whether a violation names an index only as one end of a range, as in "from 144 to
// 100", so that the history of the entry there would explain nothing.
func (n *narrator) isBound(index uint64) bool {
	named := n.namedIndexes()
	if len(named) < 2 || !slices.Contains(named, index) || n.isLost(index) {
		return false
	}
	return !slices.Contains(n.changesOf(index), n.violator) && !slices.Contains(n.commitsOf(index), n.violator)
}

// findConflict returns a log index at which the run contradicts a decided value, or zero. It prefers
// the index that a new leader is said to be missing, or an index whose values the violation quotes.
func (n *narrator) findConflict() uint64 {
	conflicts := n.findConflicts()
	for _, index := range n.Subject.Indexes {
		if slices.Contains(conflicts, index) && n.violator != causal.None && n.Elects(n.violator) {
			return index
		}
	}
	return n.preferQuoted(conflicts)
}

// preferQuoted returns the first of the indexes at which a server decided a command that the violation
// quotes, or else the first index. It returns zero if there are no indexes.
func (n *narrator) preferQuoted(indexes []uint64) uint64 {
	for _, index := range indexes {
		for _, call := range n.commitsOf(index) {
			if command := n.Entry(call, index).Command; command != "" && n.isQuoted(command) {
				return index
			}
		}
	}
	if len(indexes) == 0 {
		return 0
	}
	return indexes[0]
}

func (n *narrator) isQuoted(command string) bool {
	return slices.Contains(n.Subject.Commands, command) || strings.Contains(n.UserText, strconv.Quote(n.command([]byte(command))))
}

// findConflicts returns the first few indexes at which a server decides a different value than
// another server did, or at which a newer leader stores one.
func (n *narrator) findConflicts() (conflicts []uint64) {
	const maxConflicts = 10
	type decision struct {
		entry node.LogEntry
		term  uint64
	}
	decisions := make(map[uint64]decision)
	for call := causal.Index(0); call <= n.last && n.HasLogs() && len(conflicts) < maxConflicts; call++ {
		before, after := n.StatusBefore(call), n.StatusAfter(call)
		for index := max(decided(before)+1, after.First); index <= min(decided(after), after.Last); index++ {
			entry := n.Entry(call, index)
			if first, known := decisions[index]; !known {
				decisions[index] = decision{entry, after.Term}
			} else if !n.isSameValue(first.entry, entry) {
				conflicts = names.AppendNew(conflicts, index)
			}
		}
		// Only the violating call is examined, because scanning the log after every call is slow.
		if call != n.violator || after.Role != node.LeaderRole {
			continue
		}
		for _, index := range slices.Sorted(maps.Keys(decisions)) {
			first, entry := decisions[index], n.Entry(call, index)
			// A Paxos leader may still learn the value, whereas a Raft leader must have the very same entry.
			contradicts := !isIdentical(first.entry, entry)
			if n.hasSlots() {
				contradicts = entry.Term >= after.Term && !isSame(first.entry, entry)
			}
			if index >= after.First && first.term < after.Term && contradicts {
				conflicts = names.AppendNew(conflicts, index)
			}
		}
	}
	return conflicts[:min(len(conflicts), maxConflicts)]
}

// findMismatch returns the lowest index at which a follower's log still differs from its leader's,
// although the follower has just appended later entries from that leader. It returns zero if there
// is no such index.
func (n *narrator) findMismatch(call causal.Index) uint64 {
	m, changed := n.Deliveries[call], n.firstChange(call)
	if m == nil || !m.BetweenServers() || !n.LeadsAfter(m.Cause) || n.hasSlots() {
		return 0
	}
	for index := max(n.StatusAfter(call).First, n.StatusAfter(m.Cause).First, 1); index < changed; index++ {
		if !isIdentical(n.Entry(call, index), n.Entry(m.Cause, index)) {
			return index
		}
	}
	return 0
}
