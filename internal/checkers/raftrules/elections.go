package raftrules

import (
	"cmp"

	"quorumlab/node"
)

// voteKey identifies the single vote that a server may cast in a term.
type voteKey struct {
	voter node.ID
	term  uint64
}

// checkTerm checks that a server's term has not decreased. A restart may lose a term only if the
// server never sent a message with that term.
func (c *Checker) checkTerm(s *step, h node.Handler) {
	term := s.status.Term
	if term < s.before.Term {
		c.violate(TermsNeverGoBack, advice{}, "%s decreases currentTerm from %d to %d", s.id, s.before.Term, term)
	}
	if !s.restarted || term >= s.sentTerm {
		return
	}
	if disk, ok := h.(node.DamageReporter); !ok || !disk.Damaged() {
		c.violate(TermsNeverGoBack, advice{}, "%s restarts with currentTerm=%d, but has already sent a message with term %d", s.id, term, s.sentTerm)
	}
}

// checkElection checks a server that has just become leader.
func (c *Checker) checkElection(s *step) {
	term := s.status.Term
	if other := cmp.Or(c.leaders[term], s.id); other != s.id {
		c.violate(ElectionSafety, advice{}, "%s and %s are both leaders in term %d", other, s.id, term)
	}
	c.leaders[term] = s.id
	if !c.config.SeesMessages || c.isAlone(s.server) {
		return
	}
	// A cluster may be bootstrapped with a leader for term 1, which needs no election.
	c.reported.election = c.reported.election || s.before.Role == node.CandidateRole || term > 1
	if c.config.Rules&Majorities == 0 || !c.seesAll(messageType.grantsVotes) {
		return
	}
	var voters []node.ID
	for _, voter := range c.members() {
		if voter.id == s.id || c.votes[voteKey{voter.id, term}] == s.id {
			voters = append(voters, voter.id)
		}
	}
	if !c.isMajority(voters) {
		c.violate(ElectionSafety, countVotes, "%s becomes leader of term %d with votes from only %s in a cluster of %d", s.id, term, voters, c.config.Members)
	}
}

// vote records and checks a vote that a server has granted, including a candidate's vote for
// itself.
func (c *Checker) vote(voter node.ID, term uint64, candidate node.ID) {
	b := voteKey{voter, term}
	if other := cmp.Or(c.votes[b], candidate); other != candidate {
		c.violate(OneVote, advice{}, "%s votes for %s in term %d, but has already voted for %s in that term", voter, candidate, term, other)
	}
	if candidate != voter && c.votes[voteKey{candidate, term}] == 0 && c.seesAll(messageType.asksForVotes) {
		c.violate(OneVote, rejectOldTerm, "%s votes for %s in term %d, but %s has not requested votes in that term", voter, candidate, term, candidate)
	}
	c.votes[b] = candidate
}

func (c *Checker) members() []*server { return c.servers[:c.config.Members] }

func (c *Checker) isMajority(servers []node.ID) bool { return 2*len(servers) > c.config.Members }
