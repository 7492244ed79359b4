package sequence

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// election is a set of overlapping attempts to become the leader.
type election struct {
	first, last causal.Index
	messages    []*message
}

// electionsIn groups the election messages that were sent from the call first to the call last. A
// message belongs to an election if it is a candidacy, or if an election message caused it.
// Retransmissions are omitted.
func (r *run) electionsIn(first, last causal.Index) (elections []*election) {
	electionOf := make(map[*message]*election)
	for _, m := range r.SentIn(first, last) {
		if !m.BetweenServers() || len(elections) == 0 && !r.Campaigns(m) {
			continue
		}
		cause := r.RequestOf(m)
		if cause == nil && !r.LeadsAfter(m.Cause) {
			cause = r.Trigger(m.Cause)
		}
		current := electionOf[cause]
		if current == nil {
			if !r.Campaigns(m) || r.Retransmits[r.Origin(m.Cause)] {
				continue
			}
			start := max(first, r.Origin(m.Cause))
			// A pre-vote that succeeds only when it is resent continues the election that it began.
			continues := cause != nil && r.IsVote(cause)
			isSeparate := len(elections) > 0 && elections[len(elections)-1].last < start && !continues
			if len(elections) == 0 || isSeparate {
				elections = append(elections, &election{first: start})
			}
			current = elections[len(elections)-1]
		}
		electionOf[m] = current
		current.messages = append(current.messages, m)
		current.last = max(current.last, m.Cause, m.Received)
	}
	return elections
}

// chooseElections adds the elections from the call first to the call last, and marks the winner if
// last elects a leader. Failed elections are omitted according to the level of detail.
func (e *Episode) chooseElections(first, last causal.Index) {
	failed := e.electionsIn(first, last)
	if e.Elects(last) {
		begin := e.chooseVictory(first, last)
		timeout := begin
		if c := e.WinningCampaign[last]; c != nil {
			timeout = c.Timeout
		}
		failed = slices.DeleteFunc(failed, func(el *election) bool {
			decisive := el.last >= begin || el.first <= timeout && timeout <= el.last
			if decisive && e.detail < Minimal {
				e.chooseElection(el, last)
			}
			return decisive
		})
	}
	shown := len(failed)
	switch {
	case e.detail == Minimal:
		shown = 0
	case e.detail == Condensed || shown > 3:
		shown = min(shown, 1)
	}
	for _, el := range failed[:shown] {
		e.chooseElection(el, last)
	}
	if len(failed) > 0 {
		e.include(positionOf(failed[0].first))
	}
}

// chooseElection adds the messages of an election up to the call until, without retransmissions.
func (e *Episode) chooseElection(el *election, until causal.Index) {
	type content struct {
		link  causal.Link
		label node.DiagramLabel
	}
	seen := make(map[content]bool)
	for _, m := range el.messages {
		c := content{causal.Link{From: m.From, To: m.To}, e.Label(m)}
		if e.RequestOf(m) != nil || seen[c] || !e.Campaigns(m) && !m.DeliveredBy(until) {
			continue
		}
		seen[c] = true
		if !e.Campaigns(m) && e.detail >= Condensed {
			continue
		}
		e.choose(m, optional)
		e.choose(e.ResponseTo(m), optional)
		e.includeSend(m)
		if vote := e.Trigger(m.Cause); vote != nil && e.IsVote(vote) {
			if resent := e.RequestOf(vote); resent != nil && resent.Cause >= el.first && e.Retransmits[e.Origin(resent.Cause)] {
				e.chooseRound(vote, causing)
				e.mark(e.Origin(resent.Cause), Timeout)
			}
		}
		if origin := e.Origin(m.Cause); e.Calls[origin].Event == sim.Expired && e.Campaigns(m) {
			e.mark(origin, Timeout)
		}
	}
}

// chooseVictory adds the messages that made a server the leader in the call elected. It returns the
// first call of the winning attempt.
func (e *Episode) chooseVictory(first, elected causal.Index) (begin causal.Index) {
	e.mark(elected, Elected)
	winner := e.MachineOf(elected)
	begin = e.chooseCampaign(elected, first)
	term := e.StatusAfter(elected).Term
	voted := make(map[node.ID]bool)
	since := min(first, e.CandidacyStart(elected))
	for _, m := range slices.Backward(e.SentIn(since, elected)) {
		if m.To != winner || !m.DeliveredBy(elected) || !e.IsVote(m) || m.Rejects() || voted[m.From] {
			continue
		}
		// A Paxos proposer may promise its ballot after the acceptors do, and an acceptor may have
		// moved on by the time that its promise is durable.
		request := e.RequestOf(m)
		inTerm := e.StatusAfter(m.Cause).Term == term || request != nil && e.StatusAfter(request.Cause).Term == term
		if !inTerm || m.Content().PreVote || request != nil && request.PreVote {
			continue
		}
		voted[m.From] = true
		e.support(elected, m)
		e.choose(request, quorum)
		begin = min(begin, e.chooseCampaign(m.Received, first))
	}
	return begin
}

// chooseCampaign adds the chain of messages that led a candidate to a call, and returns the call
// that started the chain. After a leadership transfer, that call belongs to the old leader.
func (e *Episode) chooseCampaign(call, first causal.Index) (begin causal.Index) {
	chain := e.chain(call, first)
	for i, m := range slices.Backward(chain) {
		if !m.BetweenServers() {
			chain = chain[i+1:]
			break
		}
		if (e.LeadsAfter(m.Cause) || e.Calls[m.Cause].Leads) && e.RequestOf(m) == nil {
			chain = chain[i:]
			break
		}
	}
	begin = call
	if len(chain) > 0 {
		begin = chain[0].Cause
	}
	e.chooseChain(chain)
	if origin := e.Origin(begin); e.Calls[origin].Event == sim.Expired && origin >= first && !e.Calls[origin].Leads {
		e.mark(origin, Timeout)
		return origin
	}
	return begin
}
