package raft

import (
	"time"

	"quorumlab/node"
)

// Leader election (§5.2), in the order in which it happens.

// resetElectionTimer restarts the election timer. Each timeout is random, so that
// servers seldom become candidates at the same time (§5.2).
func (s *Server) resetElectionTimer() {
	timeout := s.draw(s.config.ElectionTimeoutMin, s.config.ElectionTimeoutMax)
	s.env.SetTimer(ElectionTimer, s.backedOff(timeout, s.backoff.attempts))
}

// draw returns a random time from a range.
func (s *Server) draw(shortest, longest time.Duration) time.Duration {
	return shortest + time.Duration(s.env.Rand().Int64N(int64(longest-shortest)+1))
}

// electionTimeout converts a follower that has heard from no leader to a candidate. A candidate
// that has neither won nor lost starts a new election (Figure 2, Followers and Candidates).
func (s *Server) electionTimeout() {
	switch {
	case !s.mayRunForElection():
		s.skipElection()
	case s.config.PreVote:
		s.startPreVote() // prevote.go
	default:
		s.startElection(false)
	}
}

// startElection is the conversion to candidate: increment currentTerm, vote for self, reset the
// election timer, and send RequestVote to all other servers (Figure 2, Candidates). With handedOver,
// the leader has asked this server to take over (transfer.go).
func (s *Server) startElection(handedOver bool) {
	s.becomeCandidate(Candidate)
	s.handedOver = handedOver
	s.saveTermAndVote(s.currentTerm+1, s.env.ID())
	s.resetCandidateTimer()
	s.env.Note(BecameCandidate{s.currentTerm})
	s.requestVotes()
}

// becomeCandidate makes the server a candidate or pre-candidate without any votes.
func (s *Server) becomeCandidate(role Role) {
	if s.role == Candidate {
		s.env.Note(MarkSplitVote)
	}
	s.role = role
	s.leader = 0
	for i := range s.peers {
		s.peers[i].granted = false
	}
	s.env.SetTimer(SolicitTimer, s.config.HeartbeatInterval)
}

// saveTermAndVote sets and saves currentTerm and votedFor, which is zero for no vote.
func (s *Server) saveTermAndVote(t Term, votedFor node.ID) {
	if t > s.currentTerm {
		s.dropBuffered() // early.go
		s.backoff.countAttempt()
	}
	s.currentTerm = t
	s.votedFor = votedFor
	s.journal.saveVote(t, votedFor)
}

// requestVotes sends RequestVote to the servers that have not granted their votes.
func (s *Server) requestVotes() {
	request := node.Message(RequestVote{
		Term:         s.currentTerm,
		LastLogIndex: s.log.lastIndex(),
		LastLogTerm:  s.log.lastTerm(),
		Transfer:     s.handedOver,
	})
	for i := range s.peers {
		if p := &s.peers[i]; !p.granted {
			// A candidate has voted for itself, so its disk must hold that vote first.
			s.sendWhenDurable(p.id, request)
		}
	}
}

// requestVotesAgain repeats the requests as often as a leader sends heartbeats. One of them may
// have been lost, and this may be the only server that can win (§5.1: servers retry RPCs).
func (s *Server) requestVotesAgain() {
	switch {
	case s.role == PreCandidate:
		s.requestPreVotes()
	case s.journal.voteDurable(): // otherwise the first requests have not left yet
		s.requestVotes()
	}
	s.env.SetTimer(SolicitTimer, s.config.HeartbeatInterval)
}

// receiveRequestVote is the receiver implementation of RequestVote (Figure 2).
func (s *Server) receiveRequestVote(from node.ID, m RequestVote) {
	if s.protectsLeader(m) { // checkquorum.go
		return
	}
	s.noteSuccessor(from, m) // transfer.go
	s.observeTerm(m.Term, 0)
	granted := s.grantsVote(from, m)
	// A repeated request doesn't reset the timer. Otherwise, a candidate that receives no
	// answers would keep all other servers from running.
	if granted && s.votedFor != from {
		s.saveTermAndVote(s.currentTerm, from)
		s.resetElectionTimer()
	}
	s.sendWhenDurable(from, RequestVoteReply{Term: s.currentTerm, Granted: granted})
}

// grantsVote decides whether to vote for a candidate. A majority stores each committed entry,
// so a candidate that lacks one is refused by at least one server of every majority.
func (s *Server) grantsVote(candidate node.ID, m RequestVote) bool {
	// 1. Reply false if term < currentTerm (§5.1).
	if m.Term < s.currentTerm {
		return false
	}
	// 2. Grant the vote if votedFor is null or the candidate (§5.2), and the candidate's log is
	// at least as up-to-date as this one (§5.4.1).
	return (s.votedFor == 0 || s.votedFor == candidate) &&
		s.log.candidateIsUpToDate(m.LastLogIndex, m.LastLogTerm) &&
		!s.Repairing() // repair.go
}

func (s *Server) receiveRequestVoteReply(from node.ID, m RequestVoteReply) {
	s.observeTerm(m.Term, 0)
	p := s.peer(from)
	if p == nil || s.role != Candidate || m.Term != s.currentTerm || !m.Granted {
		return // refused, or an answer from an earlier election
	}
	p.granted = true
	s.countVotes()
}

// countVotes makes the candidate leader if a majority has voted for it. Its own vote
// counts once its disk holds it.
func (s *Server) countVotes() {
	if s.majorityGranted(s.journal.voteDurable()) {
		s.becomeLeader()
	}
}

// becomeLeader initializes nextIndex and matchIndex, and sends the initial AppendEntries to each
// server (Figure 2, State and Leaders). It is empty only with Config.SkipNoOp.
func (s *Server) becomeLeader() {
	s.role = Leader
	s.leader = s.env.ID()
	s.env.Note(BecameLeader{s.currentTerm})
	s.env.StopTimer(ElectionTimer)
	s.env.StopTimer(SolicitTimer)
	s.env.SetTimer(HeartbeatTimer, s.config.HeartbeatInterval)
	for i, p := range s.peers {
		s.peers[i] = peer{
			id:         p.id,
			votes:      p.votes,
			granted:    p.granted,
			nextIndex:  s.log.lastIndex() + 1,
			matchIndex: 0,
		}
	}

	s.backoff.win()
	s.startQuorumChecks() // checkquorum.go
	s.startProbes()       // probe.go
	s.resetReads()        // reads.go
	s.resetThrift()       // thrifty.go
	s.appendNoOp()        // commit.go

	for i := range s.peers {
		s.replicateOrHeartbeat(&s.peers[i])
	}
}

// observeTerm is a rule for all servers: if a request or response contains a term T > currentTerm,
// set currentTerm = T and convert to follower (Figure 2). The leader is zero if the message
// doesn't tell it.
func (s *Server) observeTerm(t Term, leader node.ID) {
	if t <= s.currentTerm {
		return
	}
	was := s.currentTerm
	s.saveTermAndVote(t, 0)
	s.leader = leader
	s.becomeFollower(was)
}

// follow handles any message from the leader of currentTerm. A candidate converts to follower,
// and a follower resets its election timer (Figure 2, Candidates and Followers).
func (s *Server) follow(leader node.ID) {
	s.assertNotLeader(leader)
	s.leader = leader
	s.heardAt = s.env.Now()
	s.backoff.reset()
	s.becomeFollower(s.currentTerm)
	s.resetElectionTimer()
	s.askForRepair() // repair.go
}

// becomeFollower ends any other role. Was is the term in which the server had that role.
func (s *Server) becomeFollower(was Term) {
	role := s.role
	s.role = Follower
	switch role {
	case Leader:
		s.resign()
	case Candidate, PreCandidate:
		// The election timer continues: only a vote or a message from the leader resets it.
		s.env.StopTimer(SolicitTimer)
	case Follower:
		return
	}
	s.env.Note(SteppedDown{Role: role, Term: was, For: s.currentTerm})
}

// resign ends everything that only a leader does.
func (s *Server) resign() {
	s.env.StopTimer(HeartbeatTimer)
	s.env.StopTimer(QuorumTimer)
	s.resetElectionTimer() // a leader has no election timer running
	s.batch = nil
	s.executor.Abandon(s.leader)
	s.abandonReads()
	s.finishTransfer()
	s.abandonChange()
}
