package paxos

import (
	"time"

	"quorumlab/node"
)

// detector is the part of a server that guesses which server is the leader. Progress
// depends on its guesses, but "safety is ensured regardless of the success or failure
// of the election" (Paxos Made Simple §2.4).
type detector struct {
	expected    node.ID       // the server that is, or will soon be, the leader; zero if unknown or if it is this server
	highest     Ballot        // the highest ballot in any Nack
	heardLeader bool          // whether it has heard from the leader of the promised ballot
	heardAt     time.Duration // when it last did, on its own clock
	following   node.ID       // that leader, once the server has heard from it since its own start
}

// resetElectionTimer restarts the leader timer. The time is random, so that of two servers
// that want to become leader, one is first and finishes before the other tries (Paxos
// Made Simple §2.4: the election "must use either randomness or real time").
func (s *Server) resetElectionTimer() {
	spread := s.config.LeaderTimeoutMax - s.config.LeaderTimeoutMin
	wait := s.config.LeaderTimeoutMin + time.Duration(s.env.Rand().Int64N(int64(spread)+1))
	if s.expected == 0 || s.isMember(s.expected) { // otherwise that server can't become leader
		wait = s.backedOff(wait, s.backoff.attempts)
	}
	s.env.SetTimer(LeaderTimer, wait)
}

// electionTimeout makes a server that has heard from no leader prepare a ballot. So does a proposer
// that has neither won nor lost.
func (s *Server) electionTimeout() {
	s.handedOver = 0 // a leader's offer holds only for the first attempt
	s.startElection()
}

// startElection tries to make this server the distinguished proposer (Paxos Made Simple §2.4).
func (s *Server) startElection() {
	if s.mayRunForElection() { // eligible.go
		s.prepare()
	} else {
		s.skipElection()
	}
}

// follow handles any message from the leader of a ballot that is not below the promise. If the
// server was about to replace that leader, it stops. It returns false if the disk fails.
func (s *Server) follow(leader node.ID, b Ballot) bool {
	if !s.promiseIfHigher(leader, b) {
		return false
	}
	if s.handedOver != 0 {
		return true // the leader has asked it to take over
	}
	s.following = leader
	s.heardLeader = true
	s.heardAt = s.env.Now()
	s.backoff.reset()
	s.giveUp(s.promised, leader)
	s.expect(leader)
	return true
}

// forgetLeader is called after a new promise, whose ballot may not have a leader yet.
func (s *Server) forgetLeader() {
	s.following = 0
	s.heardLeader = false
}

// expect assumes for some time that a server is the leader.
func (s *Server) expect(server node.ID) {
	s.expected = server
	s.resetElectionTimer()
}
