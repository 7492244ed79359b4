package paper

import (
	"fmt"
	"strconv"

	"quorumlab/node"
)

// The methods in this file expose the server's state to the grader and its HTML reports.

// Leads implements node.Leader.
func (s *State) Leads() (term uint64, leads bool) { return s.CurrentTerm, s.Role == node.LeaderRole }

// Status implements node.StatusReporter.
func (s *State) Status() node.Status {
	return node.Status{
		Role: s.Role, Term: s.CurrentTerm, TermName: "term " + strconv.FormatUint(s.CurrentTerm, 10), Members: s.Servers,
		First: s.Log[0].Index + 1, Last: s.LastEntry().Index, Committed: s.CommitIndex, Applied: s.LastApplied,
	}
}

// String summarizes the server's state for HTML reports.
func (s *State) String() string {
	return fmt.Sprintf("votedFor %d, leader %d, votes %v, nextIndex %v, matchIndex %v", s.VotedFor, s.Leader, s.Votes, s.NextIndex, s.MatchIndex)
}

// LogEntry implements node.LogReporter.
func (s *State) LogEntry(index uint64) node.LogEntry {
	e := s.Entry(index)
	return node.LogEntry{Term: e.Term, Text: string(e.Request.Command)}
}

// TimerName implements node.TimerNamer.
func (s *State) TimerName(t node.Timer) string {
	switch t {
	case ElectionTimer:
		return "election timer"
	case HeartbeatTimer:
		return "heartbeat timer"
	}
	return fmt.Sprint("timer ", t)
}

// Content implements node.ContentReporter.
func (m RequestVote) Content() node.Content { return node.Content{Candidacy: true} }

// Content implements node.ContentReporter.
func (m RequestVoteReply) Content() node.Content { return node.Content{Vote: true} }

// Content implements node.ContentReporter.
func (m AppendEntries) Content() node.Content {
	return node.Content{Entries: len(m.Entries), Heartbeat: len(m.Entries) == 0}
}

// Content implements node.ContentReporter.
func (m AppendEntriesReply) Content() node.Content { return node.Content{Rejection: !m.Success} }

// Votes implements node.Voter.
func (m RequestVoteReply) Votes() bool { return m.VoteGranted }

// Refuses implements node.Refuser.
func (m RequestVoteReply) Refuses() bool { return !m.VoteGranted }

// Refuses implements node.Refuser.
func (m AppendEntriesReply) Refuses() bool { return !m.Success }
