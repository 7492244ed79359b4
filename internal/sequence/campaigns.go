package sequence

import (
	"cmp"
	"slices"
	"strings"

	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// campaign is one server's attempt to become the leader, starting with a timeout.
type campaign struct {
	timeout causal.Index
	won     bool
}

// campaigns reports whether a server that sends m is trying to become the leader.
func (r *run) campaigns(m *message) bool {
	if r.Purposes[node.AskVote] != "" || m.Candidacy {
		return r.isCandidacy(m)
	}
	return r.StatusAfter(m.Cause).Role == node.CandidateRole && r.requestOf(m) == nil
}

// candidacyStart returns the call in which the winner of an election began its successful attempt,
// or elected itself if the winner requested no votes.
func (r *run) candidacyStart(elected causal.Index) causal.Index {
	start := elected
	var winning *message
	for _, m := range slices.Backward(r.sentIn(0, elected)) {
		if m.From != r.machineOf(elected) || !m.betweenServers() {
			continue
		}
		if m.Cause < elected && r.leadsAfter(m.Cause) { // an earlier tenure
			break
		}
		if !r.campaigns(m) {
			continue
		}
		winning = cmp.Or(winning, m)
		if m.Name != winning.Name || m.PreVote != winning.PreVote || firstField(r.label(m)) != firstField(r.label(winning)) {
			break
		}
		start = r.origin(m.Cause)
	}
	return start
}

// findCampaigns lists the campaigns of a run, and identifies the candidacies that are only
// retransmissions. Successive pre-votes are identical, so we tell them apart by their timers: the
// election timer is the timer that causes the run's first new candidacy.
func (r *run) findCampaigns() {
	type candidacy struct {
		from  node.ID
		label node.DiagramLabel
	}
	var electionTimer causal.NameID
	firstSent := make(map[candidacy]causal.Index)
	latest := make(map[node.ID]*campaign)
	elections := r.elections
	settle := func(until causal.Index) {
		for ; len(elections) > 0 && elections[0] <= until; elections = elections[1:] {
			if c := latest[r.machineOf(elections[0])]; c != nil && !r.withdraws(c.timeout, elections[0]) {
				c.won = true
				r.winningCampaign[elections[0]] = c
			}
			delete(latest, r.machineOf(elections[0]))
		}
	}
	for _, m := range r.messages {
		if !m.betweenServers() || !r.campaigns(m) {
			continue
		}
		settle(m.Cause - 1)
		origin, key := r.origin(m.Cause), candidacy{m.From, r.label(m)}
		if _, known := firstSent[key]; !known {
			firstSent[key] = origin
		}
		timer, isNew := r.Calls[origin].Name, firstSent[key] == origin
		if r.Calls[origin].Event != sim.Expired || latest[m.From] != nil && latest[m.From].timeout == origin {
			continue
		}
		if electionTimer == 0 && isNew {
			electionTimer = timer
		}
		if timer != electionTimer || timer == 0 && !isNew && !m.PreVote {
			r.retransmits[origin] = true
			continue
		}
		latest[m.From] = &campaign{timeout: origin}
		r.campaignList = append(r.campaignList, latest[m.From])
	}
	settle(r.lastCall())
}

// withdraws reports whether a server stops being a candidate between two of its calls.
func (r *run) withdraws(first, last causal.Index) bool {
	for call := r.Calls[last].Before; call > first; call = r.Calls[call].Before {
		if r.Calls[call].Event == sim.Started || r.changesRole(call) && r.StatusBefore(call).Role == node.CandidateRole {
			return true
		}
	}
	return false
}

// firstField returns the first field of a label, which for a candidacy is the term or ballot.
func firstField(label node.DiagramLabel) string {
	field, _, _ := strings.Cut(label.Fields, ", ")
	return field
}
