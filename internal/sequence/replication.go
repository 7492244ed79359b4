package sequence

import (
	"slices"

	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// tenure returns the calls of a leader from since until it loses the leadership. The first of
// them is since itself, which must be a call of that leader.
func (r *run) tenure(since causal.Index) []causal.Index {
	calls := r.Machine(r.machineOf(since)).Calls
	first, _ := slices.BinarySearch(calls, since)
	end := first + 1
	for end < len(calls) && r.leadsAfter(calls[end]) && !r.elects(calls[end]) {
		end++
	}
	return calls[first:end]
}

// commitOf returns the call in which the leader of the call since commits index, or None if the
// leader does not commit it during that tenure.
func (r *run) commitOf(since causal.Index, index uint64) causal.Index {
	for _, call := range r.tenure(since) {
		if r.StatusBefore(call).Committed < index && r.StatusAfter(call).Committed >= index {
			return call
		}
	}
	return causal.None
}

// covers reports whether m carries or acknowledges the entry at index.
func (r *run) covers(m *message, index uint64) bool {
	label := r.label(m)
	return label.First <= index && index <= label.Last
}

// acknowledges reports whether m tells the leader that its sender has stored the entry at index.
func (r *run) acknowledges(m *message, index uint64) bool {
	if m.rejects() {
		return false
	}
	if _, labelled := m.body.(node.DiagramLabeler); labelled && r.label(m).Last != 0 {
		return r.isResponseType(m) && r.covers(m, index)
	}
	if r.StatusAfter(m.Cause).Last < index {
		return false
	}
	// Without log indexes in the labels, we rely on the state of the sender.
	request := r.requestOf(m)
	if request != nil && r.label(request).Last != 0 {
		return r.covers(request, index)
	}
	if r.Purposes[node.Replicated] != "" {
		_, labelled := m.body.(node.DiagramLabeler)
		return r.hasPurpose(m, node.Replicated) && (!labelled || request != nil && r.hasPurpose(request, node.Replicate))
	}
	return request != nil && r.StatusAfter(request.Cause).Last >= index
}

// chooseReplication adds the messages with which a leader replicates the entry at index, from its
// call since up to the call until. If committed is true, the acknowledgements that the leader has
// received by then formed a quorum.
func (e *Episode) chooseReplication(since, until causal.Index, index uint64, committed bool) {
	leader := e.machineOf(since)
	acknowledged := causing
	if committed {
		acknowledged = quorum
	}
	messages := e.sentIn(since, until)
	// A follower whose log repair is already shown does not need the leader's first attempt as well.
	offered := make(map[node.ID]bool)
	for _, m := range messages {
		if m.From == leader && e.chosen[m] >= causing && e.label(m).Last < index && e.responses[m] == nil {
			offered[m.To] = e.responseTo(m) != nil && e.responseTo(m).rejects() || offered[m.To]
		}
	}
	done := make(map[node.ID]bool)
	var carriers []*message
	for _, m := range messages {
		switch {
		case !m.betweenServers():
		case m.From == leader && !e.isResponseType(m) && e.covers(m, index):
			if !offered[m.To] {
				e.choose(m, optional)
				e.choose(e.responseTo(m), optional)
			}
			offered[m.To] = true
			carriers = append(carriers, m)
		case m.To == leader && !done[m.From] && m.deliveredBy(until) && e.acknowledges(m, index):
			done[m.From] = true
			// A follower may acknowledge multiple requests at once. We draw the acknowledgement
			// with the last request that carried the entry.
			for _, request := range carriers {
				if request.To == m.From && request.deliveredBy(m.Cause) {
					e.responses[m] = request
				}
			}
			e.chooseAcknowledgement(m, acknowledged, offered[m.From])
			if committed {
				e.support(until, m)
			}
		}
	}
}

// chooseAcknowledgement adds an acknowledgement and its request. Unless the entry's broadcast has
// already been added, it also adds the rest of the request's round.
func (e *Episode) chooseAcknowledgement(m *message, p priority, broadcastChosen bool) {
	if !broadcastChosen {
		e.chooseRound(m, p)
		return
	}
	e.choose(m, p)
	e.choose(e.responses[m], p)
}

// chooseCommit adds a commit and the quorum behind it. The entry at index must have been in the
// leader's log since the call since.
func (e *Episode) chooseCommit(since, commit causal.Index, index uint64) {
	e.mark(commit, Commit)
	e.focus = max(e.focus, index)
	e.chooseReplication(since, commit, index, true)
	// Raft commits an entry from an earlier term only together with a later entry, and Paxos may
	// have been waiting for an earlier slot.
	last := e.delivery[commit]
	if last == nil || !last.betweenServers() || e.chosen[last] == quorum {
		return
	}
	if other := e.label(last).Last; other != 0 && other != index {
		e.chooseReplication(since, commit, min(other, e.StatusAfter(commit).Committed), true)
	}
	e.support(commit, last)
	e.choose(e.responses[last], quorum)
}

// chooseRecovery adds the work with which a new leader commits the entries that were in its log
// when it was elected, stopping at the call until.
func (e *Episode) chooseRecovery(elected, until causal.Index) {
	status := e.StatusAfter(elected)
	if status.Last <= status.Committed {
		e.chooseAnnouncement(elected, until)
		return
	}
	e.focus = max(e.focus, status.Last)
	commit := e.commitOf(elected, status.Last)
	if commit == causal.None || commit > until {
		tenure := e.tenure(elected)
		e.chooseAnnouncement(elected, until)
		e.chooseReplication(elected, min(until, tenure[len(tenure)-1]), status.Last, false)
		return
	}
	chain := e.chain(commit, elected)
	e.chooseChain(slices.DeleteFunc(chain, func(m *message) bool { return !m.betweenServers() }))
	e.chooseCommit(elected, commit, status.Last)
}

// chooseAnnouncement adds a new leader's first broadcast, unless that is a mere heartbeat.
func (e *Episode) chooseAnnouncement(elected, until causal.Index) {
	tenure := e.tenure(elected)
	last := min(until, tenure[min(len(tenure)-1, maxLookBack)])
	for _, m := range e.sentIn(elected, last) {
		announces := m.betweenServers() && e.origin(m.Cause) == e.origin(elected) && !e.isResponseType(m)
		if announces && !m.content().Heartbeat && m.Reason != sim.MachineDown {
			e.chooseRound(m, causing)
			return
		}
	}
}
