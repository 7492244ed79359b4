package sequence

import (
	"fmt"
	"slices"

	"quorumlab/internal/worlds/causal"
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
func (r *run) electionsIn(first, last causal.Index) (elections []*election) {
	electionOf := make(map[*message]*election)
	for _, m := range r.sentIn(first, last) {
		if !m.betweenServers() {
			continue
		}
		cause := r.requestOf(m)
		if cause == nil && !r.leadsAfter(m.Cause) {
			cause = r.trigger(m.Cause)
		}
		current := electionOf[cause]
		if current == nil {
			if !r.campaigns(m) {
				continue
			}
			start := max(first, r.origin(m.Cause))
			if n := len(elections); n == 0 || elections[n-1].last < start && !r.isRetransmission(m, elections[n-1]) {
				elections = append(elections, &election{first: start})
			}
			current = elections[len(elections)-1]
		}
		electionOf[m] = current
		current.messages = append(current.messages, m)
		current.last = max(current.last, m.Cause, m.received)
	}
	return elections
}

// campaigns reports whether a server that sends m is trying to become the leader.
func (r *run) campaigns(m *message) bool {
	if r.Purposes[node.AskVote] != "" || m.Candidacy {
		return r.isCandidacy(m)
	}
	return r.StatusAfter(m.Cause).Role == node.CandidateRole && r.requestOf(m) == nil
}

// isRetransmission reports whether m repeats a candidacy of an election. Successive pre-votes are
// identical, but each is a new attempt.
func (r *run) isRetransmission(m *message, e *election) bool {
	return !m.PreVote && slices.ContainsFunc(e.messages, func(earlier *message) bool {
		return earlier != m && earlier.From == m.From && earlier.Name == m.Name && r.label(earlier) == r.label(m)
	})
}

// chooseElections adds the elections from the call first to the call last, and marks the winner if
// last elects a leader. Failed elections are collapsed according to the level of detail.
func (e *Episode) chooseElections(first, last causal.Index) {
	failed := e.electionsIn(first, last)
	next := last
	if e.elects(last) {
		begin := e.chooseVictory(first, last)
		won := slices.IndexFunc(failed, func(el *election) bool { return el.last >= begin })
		if won >= 0 {
			for _, el := range failed[won:] {
				e.chooseElection(el, last)
			}
			begin = min(begin, failed[won].first)
			failed = failed[:won]
		}
		next = begin
	}
	shown, adjective := min(len(failed), 3), "more failed"
	switch {
	case e.detail == Minimal:
		shown, adjective = 0, "failed"
	case e.detail == Condensed || len(failed) > shown:
		shown = min(len(failed), 1)
	}
	for _, el := range failed[:shown] {
		e.chooseElection(el, last)
	}
	if omitted := failed[shown:]; len(omitted) > 0 {
		e.skip(omitted[0].first, next, len(omitted), adjective, "election")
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
		c := content{causal.Link{From: m.From, To: m.To}, e.label(m)}
		if e.requestOf(m) != nil || seen[c] || !e.campaigns(m) && !m.deliveredBy(until) {
			continue
		}
		seen[c] = true
		if !e.campaigns(m) && e.detail >= Condensed {
			continue
		}
		e.choose(m, optional)
		e.choose(e.responseTo(m), optional)
		e.includeSend(m)
		if origin := e.origin(m.Cause); e.Calls[origin].Event == sim.Expired && e.campaigns(m) {
			e.mark(origin, Timeout)
		}
	}
}

// chooseVictory adds the messages that made a server the leader in the call elected. It returns the
// first call of the winning attempt.
func (e *Episode) chooseVictory(first, elected causal.Index) (begin causal.Index) {
	e.mark(elected, Elected)
	winner := e.machineOf(elected)
	begin = e.chooseCampaign(elected, first)
	term := e.StatusAfter(elected).Term
	voted := make(map[node.ID]bool)
	for _, m := range slices.Backward(e.sentIn(first, elected)) {
		if m.To != winner || !m.deliveredBy(elected) || !e.isVote(m) || m.rejects() || voted[m.From] {
			continue
		}
		request := e.requestOf(m)
		if request != nil && (request.PreVote || e.StatusAfter(request.Cause).Term != term) {
			continue
		}
		if request == nil && e.StatusAfter(m.Cause).Term != term {
			continue
		}
		voted[m.From] = true
		e.choose(m, quorum)
		e.choose(request, quorum)
		begin = min(begin, e.chooseCampaign(m.received, first))
	}
	return begin
}

// chooseCampaign adds the chain of messages that led a candidate to a call, and returns the call
// that started the chain. After a leadership transfer, that call belongs to the old leader.
func (e *Episode) chooseCampaign(call, first causal.Index) (begin causal.Index) {
	chain := e.chain(call, first)
	for i, m := range slices.Backward(chain) {
		if !m.betweenServers() {
			chain = chain[i+1:]
			break
		}
		if e.leadsAfter(m.Cause) && e.requestOf(m) == nil {
			chain = chain[i:]
			break
		}
	}
	begin = call
	if len(chain) > 0 {
		begin = chain[0].Cause
	}
	e.chooseChain(chain)
	if origin := e.origin(begin); e.Calls[origin].Event == sim.Expired && origin >= first && !e.Calls[origin].Leads {
		e.mark(origin, Timeout)
		return origin
	}
	return begin
}

// skip replaces the calls from first up to end with a column such as "3 more rounds".
func (e *Episode) skip(first, end causal.Index, count int, adjective, noun string) {
	if count != 1 {
		noun += "s"
	}
	s := skip{positionAfter(first), positionOf(max(first+1, end)), []string{fmt.Sprint(count, " ", adjective), noun}}
	overlaps := func(other skip) bool { return other.start < s.end && s.start < other.end }
	if !slices.ContainsFunc(e.skips, overlaps) {
		e.skips = append(e.skips, s)
		e.include(positionOf(first))
	}
}
