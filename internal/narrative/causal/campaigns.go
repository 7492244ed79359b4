package causal

import (
	"cmp"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/sim"
)

// Campaign is one server's attempt to become the leader, starting with a timeout.
type Campaign struct {
	Timeout Index
	Won     bool
	Binding bool // whether the server went beyond a pre-vote
}

// Campaigns reports whether a server that sends m is trying to become the leader.
func (g *Graph) Campaigns(m *Journey) bool {
	if g.Purposes[node.AskVote] != "" || m.Candidacy {
		return g.IsCandidacy(m)
	}
	return g.StatusAfter(m.Cause).Role == node.CandidateRole && g.RequestOf(m) == nil
}

// CandidacyStart returns the call in which the winner of an election began its successful attempt,
// or elected itself if the winner requested no votes.
func (g *Graph) CandidacyStart(elected Index) Index {
	start := elected
	var winning *Journey
	for _, m := range slices.Backward(g.SentIn(0, elected)) {
		if m.From != g.MachineOf(elected) || !m.BetweenServers() {
			continue
		}
		if m.Cause < elected && g.LeadsAfter(m.Cause) { // an earlier tenure
			break
		}
		if !g.Campaigns(m) {
			continue
		}
		winning = cmp.Or(winning, m)
		if m.Name != winning.Name || m.PreVote != winning.PreVote || firstField(g.Label(m)) != firstField(g.Label(winning)) {
			break
		}
		start = g.Origin(m.Cause)
	}
	return start
}

// findCampaigns lists the campaigns of a run, and identifies the candidacies that are only
// retransmissions. Successive pre-votes are identical, so we tell them apart by their timers: the
// election timer is the timer that causes the run's first new candidacy.
func (g *Graph) findCampaigns() {
	type candidacy struct {
		from node.ID
		name string
		term string // the other fields may change, as when a Paxos proposer learns more slots
	}
	var electionTimer NameID
	firstSent := make(map[candidacy]Index)
	latest := make(map[node.ID]*Campaign)
	elections := g.Elections
	settle := func(until Index) {
		for ; len(elections) > 0 && elections[0] <= until; elections = elections[1:] {
			if c := latest[g.MachineOf(elections[0])]; c != nil && !g.withdraws(c.Timeout, elections[0]) {
				c.Won = true
				g.WinningCampaign[elections[0]] = c
			}
			delete(latest, g.MachineOf(elections[0]))
		}
	}
	for _, m := range g.Journeys {
		if !m.BetweenServers() || !g.Campaigns(m) {
			continue
		}
		settle(m.Cause - 1)
		origin, label := g.Origin(m.Cause), g.Label(m)
		key := candidacy{m.From, label.Name, firstField(label)}
		if _, known := firstSent[key]; !known {
			firstSent[key] = origin
		}
		timer, isNew := g.Calls[origin].Name, firstSent[key] == origin
		if g.Calls[origin].Event != sim.Expired || latest[m.From] != nil && latest[m.From].Timeout == origin {
			if c := latest[m.From]; c != nil && !m.PreVote {
				c.Binding = true
			}
			continue
		}
		if electionTimer == 0 && isNew {
			electionTimer = timer
		}
		if timer != electionTimer || timer == 0 && !isNew && !m.PreVote {
			g.Retransmits[origin] = true
			continue
		}
		latest[m.From] = &Campaign{Timeout: origin, Binding: !m.PreVote}
		g.AllCampaigns = append(g.AllCampaigns, latest[m.From])
	}
	settle(g.FinalCall())
}

// withdraws reports whether a server stops being a candidate between two of its calls.
func (g *Graph) withdraws(first, last Index) bool {
	for call := g.Calls[last].Before; call > first; call = g.Calls[call].Before {
		if g.Calls[call].Event == sim.Started || g.ChangesRole(call) && g.StatusBefore(call).Role == node.CandidateRole {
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
