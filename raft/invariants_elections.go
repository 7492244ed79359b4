package raft

import (
	"slices"

	"quorumlab/node"
)

// vote is a vote that is being written, and how much must be durable before it is.
type vote struct {
	written uint64
	voteRecord
}

// leaderRecord is the leader of a term.
type leaderRecord struct {
	leader node.ID
	server *Server
}

// checkTerm: the current term "increases monotonically" (Figure 2). Only a crash can
// take back a term that was not yet synced.
func (h *recorded) checkTerm(s *Server, restarted bool) error {
	if !restarted && s.currentTerm < h.term {
		return violation(termsNeverGoDown, "server %d went from term %d to %d", h.id, h.term, s.currentTerm)
	}
	return nil
}

// checkVote: a server votes for at most one candidate in a term (§5.2). A vote that
// elected a leader must survive a restart.
func (h *recorded) checkVote(s *Server, restarted bool) error {
	before := voteRecord{h.term, h.votedFor}
	if restarted {
		before = h.pledged
	}
	if before.votedFor == 0 || s.currentTerm > before.term || s.currentTerm == before.term && s.votedFor == before.votedFor {
		return nil
	}
	return violation(electionSafety, "server %d, now in term %d with its vote for %d, had already voted for %d in term %d",
		h.id, s.currentTerm, s.votedFor, before.votedFor, before.term)
}

// checkLeader: "at most one leader can be elected in a given term" (Figure 3). A server
// that is elected again in the same term after a restart counts as a second leader: it
// doesn't know what it sent before.
func (v *Invariants) checkLeader(h *recorded, s *Server) error {
	own := voteRecord{s.currentTerm, h.id}
	if s.role != Leader || h.server == s && h.pledged == own {
		return nil
	}
	if r, ok := v.leaders[s.currentTerm]; ok && r.server != s {
		return violation(electionSafety, "servers %d and %d were both elected in term %d", r.leader, h.id, s.currentTerm)
	}
	if s.Repairing() {
		return violation(leaderCompleteness, "server %d is leader of term %d, though it may have lost entries", h.id, s.currentTerm)
	}
	v.leaders[s.currentTerm] = leaderRecord{leader: h.id, server: s}
	h.pledged = own
	for i := range s.peers {
		if p := &s.peers[i]; p.granted {
			v.recorded(p.id).pledge(own)
		}
	}
	return nil
}

// voteOnDisk returns the newest vote that a server's disk holds.
func (h *recorded) voteOnDisk() voteRecord {
	done := 0
	for ; h.server != nil && done < len(h.votes) && h.server.journal.covers(h.votes[done].written); done++ {
		h.diskVote = h.votes[done].voteRecord
	}
	if done > 0 {
		h.votes = append(h.votes[:0], h.votes[done:]...)
	}
	return h.diskVote
}

// pledge records that a server's vote elected a leader.
func (h *recorded) pledge(vote voteRecord) {
	if vote.term > h.pledged.term {
		h.pledged = vote
	}
}

// checkElected: "if a log entry is committed in a given term, then that entry
// will be present in the logs of the leaders for all higher-numbered terms"
// (Figure 3).
func (v *Invariants) checkElected(h *recorded, s *Server) error {
	if err := v.checkVotes(h, s); err != nil {
		return err
	}
	if err := v.checkUnleased(h, s); err != nil {
		return err
	}
	for i := v.lastCommitted(); i > 0; i-- {
		if v.commitment(i).term < s.currentTerm {
			if err := v.checkComplete(h, s.currentTerm, i); err != nil {
				return err
			}
			break
		}
	}
	return v.checkAlone(h, s)
}

// checkVotes: a candidate wins if a majority of the servers "in the full cluster" votes
// for it "for the same term" (§5.2), in each group of a joint configuration. A vote
// counts once the disk holds it. A voter that is now in a later term may have voted for
// the candidate before, so it counts too.
func (v *Invariants) checkVotes(h *recorded, s *Server) error {
	c := s.configuration().Configuration
	for _, group := range [][]node.ID{c.Voters, c.Old} {
		votes := 0
		for _, other := range v.servers {
			known := other.voteOnDisk()
			voted := known == voteRecord{s.currentTerm, h.id} || known.term > s.currentTerm
			if voted && slices.Contains(group, other.id) {
				votes++
			}
		}
		if len(group) > 0 && votes < majority(len(group)) {
			return violation(electionSafety, "server %d was elected in term %d by %d of %v", h.id, s.currentTerm, votes, group)
		}
	}
	return nil
}

// checkComplete checks that a leader's log has the committed entry at index i. Its hash
// covers all entries before it too.
func (v *Invariants) checkComplete(h *recorded, t Term, i Index) error {
	if v.holdsCommitted(h, i) {
		return nil
	}
	return violation(leaderCompleteness, "server %d is leader of term %d without the entry at index %d, committed in term %d",
		h.id, t, i, v.commitment(i).term)
}

// checkOtherLeaders checks Leader Completeness for leaders that were already elected
// when an entry was committed in an earlier term.
func (v *Invariants) checkOtherLeaders(h *recorded, t Term) error {
	for _, other := range v.servers {
		if other != h && other.role == Leader && other.term > t {
			if err := v.checkComplete(other, other.term, v.lastCommitted()); err != nil {
				return err
			}
		}
	}
	return nil
}
