package raft

import (
	"slices"
	"time"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
	"quorumlab/rsm"
)

func (f *figure2) checkRequestVote(s *step, m paper.RequestVote) {
	reply, saved, sent := steps.Reply[paper.RequestVoteReply](s)
	if !sent {
		return
	}
	candidate, last := steps.Name(s.From), s.Before.LastEntry()
	other := f.voted[inTerm{s.Server, m.Term}]
	free := other == 0 || other == s.From
	upToDate := m.LastLogTerm > last.Term || m.LastLogTerm == last.Term && m.LastLogIndex >= last.Index
	if !reply.VoteGranted {
		newTerm := m.Term > s.Before.CurrentTerm && m.Term == s.After.CurrentTerm
		if newTerm && free && upToDate && s.After.VotedFor == 0 {
			s.Unsafe(grantingVotes, "denies its vote to %s, although it has not voted in term %d and the candidate's log is at least as up-to-date as its own", candidate, m.Term)
		}
		return
	}
	switch {
	case m.Term < s.Before.CurrentTerm:
		s.Unsafe(lowerTerm, "has currentTerm=%d, but votes for a candidate from term %d", s.Before.CurrentTerm, m.Term)
	case !free:
		s.Unsafe(oneVote, "votes for %s in term %d, but has already voted for %s", candidate, m.Term, steps.Name(other))
	case !upToDate:
		s.Unsafe(grantingVotes, "votes for %s, whose log (last index %d, term %d) is less up-to-date than its own (last index %d, term %d)", candidate, m.LastLogIndex, m.LastLogTerm, last.Index, last.Term)
	case f.disk && (saved.CurrentTerm != m.Term || saved.VotedFor != s.After.VotedFor):
		s.Unsafe(persistentState, "grants its vote to %s before persisting the vote", candidate)
	}
	f.voted[inTerm{s.Server, m.Term}], f.heard[s.Server] = s.From, s.At
}

func (f *figure2) checkVotedFor(s *step) {
	before, after := s.Before, s.After
	switch {
	case before.VotedFor == 0:
	case after.CurrentTerm == before.CurrentTerm && after.VotedFor == 0:
		s.Unsafe(oneVote, "forgets that it voted for %s in term %d, so it could vote twice", steps.Name(before.VotedFor), before.CurrentTerm)
	case after.CurrentTerm > before.CurrentTerm && after.Role == node.FollowerRole && after.VotedFor == before.VotedFor && after.VotedFor != s.From:
		s.Stalls(oneVote, "advances to term %d, but does not clear votedFor from term %d", after.CurrentTerm, before.CurrentTerm)
	}
}

func (f *figure2) countVote(s *step, m paper.RequestVoteReply) {
	if votes := f.votes[inTerm{s.Server, m.Term}]; votes != nil && m.VoteGranted {
		votes[s.From] = true
		if s.After.Role == node.CandidateRole && s.After.CurrentTerm == m.Term && len(votes) > len(s.After.Servers)/2 {
			s.Stalls(majorityOfVotes, "has received %d of %d votes in term %d, but remains a candidate", len(votes), len(s.After.Servers), m.Term)
		}
	}
}

func (f *figure2) checkCandidate(s *step) {
	before, after := s.Before, s.After
	self, last := inTerm{s.Server, after.CurrentTerm}, after.LastEntry()
	for _, sent := range s.Sent {
		m, ok := sent.Message.(paper.RequestVote)
		switch {
		case !ok || after.Role != node.CandidateRole:
			continue
		case f.votes[self] == nil && after.CurrentTerm == before.CurrentTerm:
			s.Unsafe(startingElections, "starts an election without incrementing currentTerm, which is still %d", after.CurrentTerm)
		case m.Term != after.CurrentTerm:
			s.Unsafe(startingElections, "has currentTerm=%d, but requests votes for term %d", after.CurrentTerm, m.Term)
		case f.log && (m.LastLogIndex != last.Index || m.LastLogTerm != last.Term):
			s.Unsafe(startingElections, "sends lastLogIndex=%d and lastLogTerm=%d, but its last entry has index %d and term %d", m.LastLogIndex, m.LastLogTerm, last.Index, last.Term)
		case f.disk && (sent.Saved.CurrentTerm != m.Term || sent.Saved.VotedFor != after.VotedFor):
			s.Unsafe(persistentState, "requests votes before persisting currentTerm=%d and its vote for itself", m.Term)
		}
		if f.votes[self] == nil {
			f.votes[self], f.voted[self] = map[node.ID]bool{s.Server: true}, s.Server
		}
	}
	elected := after.Role == node.LeaderRole && (before.Role != node.LeaderRole || before.CurrentTerm != after.CurrentTerm)
	if votes := len(f.votes[self]); elected && votes <= len(after.Servers)/2 {
		s.Unsafe(majorityOfVotes, "becomes leader in term %d with votes from only %d of %d servers", after.CurrentTerm, votes, len(after.Servers))
	}
}

func (f *figure2) checkTimers(s *step) {
	before, after := s.Before, s.After
	set, ran := s.TimersBefore[paper.ElectionTimer]
	_, runs := s.Timers[paper.ElectionTimer]
	heard, hasHeard := f.heard[s.Server]
	_, ofPaper := termOf(s.Message)
	_, ofClient := s.Message.(rsm.Request)
	switch {
	case after.Role == node.LeaderRole:
		if len(s.Timers) == 0 {
			s.Stalls(heartbeats, "is the leader, but has no timer running, so it will send no more heartbeats")
		}
	case !runs && !hasOwnTimer(s):
		s.Stalls(electionTimer, "is a %s, but its election timer is not running, so it may never start an election", steps.Role(after.Role))
	case s.Expired && after.CurrentTerm > before.CurrentTerm && hasHeard && ran && set < heard && s.At-heard < paper.MinElectionTimeout:
		s.Stalls(electionTimer, "starts an election only %v after hearing from the leader or granting a vote, because it did not reset its election timer", (s.At - heard).Round(time.Millisecond))
	case (ofPaper || ofClient) && ran && before.Role == after.Role && slices.Contains(s.Set, paper.ElectionTimer) && (!hasHeard || heard != s.At):
		s.Stalls(electionTimer, "resets its election timer, although it has neither granted a vote nor heard from the current leader")
	}
}

// hasOwnTimer reports whether a student-defined timer is pending after the step.
func hasOwnTimer(s *step) bool {
	for t := range s.Timers {
		if t > paper.HeartbeatTimer {
			return true
		}
	}
	return false
}
