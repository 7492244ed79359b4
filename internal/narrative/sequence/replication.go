package sequence

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// chooseReplication adds the messages with which a leader replicates the entry at index, from its
// call since up to the call until. If committed is true, the acknowledgements that the leader has
// received by then formed a quorum.
func (e *Episode) chooseReplication(since, until causal.Index, index uint64, committed bool) {
	leader := e.MachineOf(since)
	acknowledged := causing
	if committed {
		acknowledged = quorum
	}
	messages := e.SentIn(since, until)
	// A follower whose log repair is already shown does not need the leader's first attempt as well.
	offered := make(map[node.ID]bool)
	for _, m := range messages {
		if m.From == leader && e.chosen[m] >= causing && e.Label(m).Last < index && e.responses[m] == nil {
			offered[m.To] = e.ResponseTo(m) != nil && e.ResponseTo(m).Rejects() || offered[m.To]
		}
	}
	done := make(map[node.ID]bool)
	var carriers []*message
	for _, m := range messages {
		switch {
		case !m.BetweenServers():
		case m.From == leader && !e.IsResponseType(m) && e.Covers(m, index):
			if !offered[m.To] {
				e.choose(m, optional)
				e.choose(e.ResponseTo(m), optional)
			}
			offered[m.To] = true
			carriers = append(carriers, m)
		case m.To == leader && !done[m.From] && m.DeliveredBy(until) && e.Acknowledges(m, index):
			done[m.From] = true
			// A follower may acknowledge multiple requests at once. We draw the acknowledgement
			// with the last request that carried the entry.
			for _, request := range carriers {
				if request.To == m.From && request.DeliveredBy(m.Cause) {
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
	last := e.Deliveries[commit]
	for last != nil && last.From == last.To && last.Cause > since { // a proposer may notify itself of the decision
		last = e.Deliveries[last.Cause]
	}
	if last == nil || !last.BetweenServers() || e.chosen[last] == quorum {
		return
	}
	if other := e.Label(last).Last; other != 0 && other != index {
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
	commit := e.CommitOf(elected, status.Last)
	if commit == causal.None || commit > until {
		tenure := e.Tenure(elected)
		e.chooseAnnouncement(elected, until)
		e.chooseReplication(elected, min(until, tenure[len(tenure)-1]), status.Last, false)
		return
	}
	chain := e.chain(commit, elected)
	e.chooseChain(slices.DeleteFunc(chain, func(m *message) bool { return !m.BetweenServers() }))
	e.chooseCommit(elected, commit, status.Last)
}

// chooseAnnouncement adds a new leader's first broadcast, unless that is a mere heartbeat.
func (e *Episode) chooseAnnouncement(elected, until causal.Index) {
	tenure := e.Tenure(elected)
	last := min(until, tenure[min(len(tenure)-1, causal.MaxLookBack)])
	for _, m := range e.SentIn(elected, last) {
		announces := m.BetweenServers() && e.Origin(m.Cause) == e.Origin(elected) && !e.IsResponseType(m)
		if announces && !m.Content().Heartbeat && m.Reason != sim.MachineDown {
			e.chooseRound(m, causing)
			return
		}
	}
}

// chooseFirstOffer adds a leader's first broadcast of the entry that it appended in the call since.
func (e *Episode) chooseFirstOffer(since, until causal.Index, index uint64) {
	for _, m := range e.SentIn(since, until) {
		if m.From != e.MachineOf(since) || !m.BetweenServers() {
			continue
		}
		if !e.LeadsAfter(m.Cause) {
			return
		}
		if !e.Covers(m, index) {
			continue
		}
		e.chooseRound(m, optional)
		e.includeSend(m)
		// Messages to servers that are down explain why an entry is not committed.
		for _, sibling := range e.SentIn(m.Cause, m.Cause) {
			if sibling.Name == m.Name && sibling.Dropped && e.marks[e.CommitOf(since, index)] != Commit {
				e.choose(sibling, causing)
			}
		}
		return
	}
}

// chooseExchange adds the messages between two servers that led to a call, such as the rounds of a
// log repair. They were sent in the call since or later.
func (e *Episode) chooseExchange(since, call causal.Index) {
	last := e.Trigger(call)
	if last == nil {
		return
	}
	if call > last.Received { // Raft installs a snapshot only after a disk sync
		e.include(positionOf(call))
	}
	if e.chosen[last] != 0 {
		return
	}
	chain := e.chain(call, since)
	for i, m := range slices.Backward(chain) {
		if m.From != last.To && m.To != last.To {
			chain = chain[i+1:]
			break
		}
	}
	for _, m := range append(e.collapse(chain), last) {
		if m.BetweenServers() {
			e.choose(m, causing)
		}
	}
	e.choose(e.ResponseTo(last), optional)
}
