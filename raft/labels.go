package raft

import (
	"fmt"

	"quorumlab/internal/consensus/explain"
	"quorumlab/node"
)

// This file labels the messages for sequence diagrams.

const entryNotation = "5@2: index 5, term 2"

func candidacyLabel(name string, term Term, lastIndex Index, lastTerm Term) node.DiagramLabel {
	return node.DiagramLabel{
		Name:     name,
		Fields:   fmt.Sprintf("term %d, last %d@%d", term, lastIndex, lastTerm),
		Notation: entryNotation,
	}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m PreVote) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return candidacyLabel("PreVote", m.Term, m.LastLogIndex, m.LastLogTerm)
}

// DiagramLabel implements [node.DiagramLabeler].
func (m PreVoteReply) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	if m.Granted {
		return node.DiagramLabel{Name: "granted"}
	}
	return node.DiagramLabel{Name: "denied"}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m RequestVote) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return candidacyLabel("RequestVote", m.Term, m.LastLogIndex, m.LastLogTerm)
}

// DiagramLabel implements [node.DiagramLabeler].
func (m RequestVoteReply) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	if m.Granted {
		return node.DiagramLabel{Name: "vote granted"}
	}
	return node.DiagramLabel{Name: "vote denied"}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m AppendEntries) DiagramLabel(describe func(...[]byte) string) node.DiagramLabel {
	label := node.DiagramLabel{
		Name:     "AppendEntries",
		Fields:   fmt.Sprintf("term %d, prev %d@%d", m.Term, m.PrevLogIndex, m.PrevLogTerm),
		Payload:  "no entries",
		Notation: entryNotation,
	}
	if len(m.Entries) > 0 {
		label.Payload = describeEntries(m.Entries, describe)
		label.First = uint64(m.PrevLogIndex) + 1
		label.Last = uint64(m.PrevLogIndex) + uint64(len(m.Entries))
	}
	return label
}

func describeEntries(entries []Entry, describe func(...[]byte) string) string {
	var commands [][]byte
	for _, e := range entries {
		switch {
		case e.Configuration == nil:
			commands = append(commands, e.Request.Command)
		case len(entries) == 1:
			return "members " + e.Configuration.String()
		default:
			return fmt.Sprintf("%d entries", len(entries))
		}
	}
	return describe(commands...)
}

// DiagramLabel implements [node.DiagramLabeler].
func (m AppendEntriesReply) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	switch {
	case m.Success:
		return node.DiagramLabel{Name: "success", Fields: fmt.Sprintf("match %d", m.MatchIndex), First: 1, Last: uint64(m.MatchIndex)}
	case m.ConflictIndex == 0: // the request came from an earlier term
		return node.DiagramLabel{Name: "rejected", Fields: fmt.Sprintf("term %d", m.Term)}
	}
	return node.DiagramLabel{
		Name:     "rejected",
		Fields:   fmt.Sprintf("retry from %d", m.ConflictIndex),
		Notation: "retry from 5: log mismatch, resend from index 5",
	}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m Committed) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{Name: "Committed", Fields: fmt.Sprintf("term %d, index %d", m.Term, m.Index)}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m InstallSnapshot) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{
		Name:     "InstallSnapshot",
		Fields:   fmt.Sprintf("term %d, last %d@%d", m.Term, m.LastIndex, m.LastTerm),
		Payload:  fmt.Sprintf("bytes %d–%d", m.Offset, m.Offset+len(m.Data)),
		Notation: entryNotation,
	}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m InstallSnapshotReply) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	if m.Installed {
		return node.DiagramLabel{Name: "installed", Fields: fmt.Sprintf("up to %d", m.LastIndex), First: 1, Last: uint64(m.LastIndex)}
	}
	return node.DiagramLabel{Name: "received", Fields: fmt.Sprintf("%d bytes", m.Received)}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m TimeoutNow) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{Name: "TimeoutNow", Fields: fmt.Sprintf("term %d", m.Term)}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m BoundRequest) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{Name: "BoundRequest", Fields: fmt.Sprintf("term %d", m.Term)}
}

// DiagramLabel implements [node.DiagramLabeler].
func (m Bound) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{Name: "Bound", Fields: fmt.Sprintf("last index %d", m.LastIndex)}
}

var _ explain.Denier = (*Server)(nil)

// ExplainDenial returns the reason that sequence diagrams show if the server then denies the
// given vote or pre-vote. A stale log takes precedence, because no retry can overcome it.
func (s *Server) ExplainDenial(candidate node.ID, request node.Message) string {
	var isUpToDate, isOldTerm bool
	otherwise := ""
	switch m := request.(type) {
	case PreVote:
		isUpToDate = s.log.candidateIsUpToDate(m.LastLogIndex, m.LastLogTerm)
		isOldTerm = m.Term <= s.currentTerm
		otherwise = explain.HeardLeader
	case RequestVote:
		isUpToDate = s.log.candidateIsUpToDate(m.LastLogIndex, m.LastLogTerm)
		isOldTerm = m.Term < s.currentTerm
		if m.Term == s.currentTerm && s.votedFor != 0 && s.votedFor != candidate {
			otherwise = explain.AlreadyVoted
		}
	default:
		return ""
	}
	switch {
	case !isUpToDate:
		return explain.NewerLog
	case isOldTerm:
		return fmt.Sprintf("already in term %d", s.currentTerm)
	case s.Repairing():
		return explain.Repairing
	}
	return otherwise
}
