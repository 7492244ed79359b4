package raft

import (
	"slices"

	"quorumlab/node"
)

// candidacy records when a server became a pre-candidate, in numbers of checks.
type candidacy struct {
	asked   Term   // the highest term in which it was a pre-candidate, also before a restart
	askedAt uint64 // when it first was a pre-candidate in that term
	willing uint64 // when it last ran without hearing from a leader or being one
}

// checkCandidacy: "each term begins with an election" (§5.1). So a new highest term
// begins with a candidate that votes for itself. Asking for pre-votes and granting them
// doesn't raise a term (dissertation §9.6).
func (inv *Invariants) checkCandidacy(h *recorded, s *Server, restarted bool) error {
	if s.currentTerm > inv.newest && !restarted && s.votedFor != h.id {
		return violation(termsBegin, "server %d is in term %d, for which no server was a candidate: before that, no server was beyond term %d",
			h.id, s.currentTerm, inv.newest)
	}
	inv.newest = max(inv.newest, s.currentTerm)
	if err := inv.checkPreVotes(h, s, restarted); err != nil {
		return err
	}
	if own := &h.candidacy; s.role == PreCandidate && s.currentTerm > own.asked {
		own.asked, own.askedAt = s.currentTerm, inv.looks
	}
	return nil
}

// checkPreVotes: before a server becomes a candidate, a majority grants its pre-vote,
// in each group of a joint configuration. A leader grants none, nor does a server that
// has heard from a leader within the shortest election timeout (dissertation §9.6).
// Granting a pre-vote changes no state, so this checks whether enough servers ran after
// the question and could have granted it. An answer can be to an earlier question in
// the same term, even from before a restart. No pre-votes are needed if the leader has
// transferred its leadership.
func (inv *Invariants) checkPreVotes(h *recorded, s *Server, restarted bool) error {
	stands := s.role == Candidate && s.votedFor == h.id && s.currentTerm == h.term+1
	if restarted || !stands || !s.config.PreVote || inv.offers[offer{h.term, h.id}] || h.candidacy.asked > h.term {
		return nil
	}
	c := s.configuration().Configuration
	for _, group := range [][]node.ID{c.Voters, c.Old} {
		could := 0
		for _, other := range inv.servers {
			given := h.candidacy.asked == h.term && other.candidacy.willing > h.candidacy.askedAt
			if slices.Contains(group, other.id) && (other == h || given) {
				could++
			}
		}
		if len(group) > 0 && could < majority(len(group)) {
			return violation(preVotes, "server %d is a candidate in term %d, though since it first asked for pre-votes only %d of %v, including itself, did not hear from a leader",
				h.id, s.currentTerm, could, group)
		}
	}
	return nil
}
