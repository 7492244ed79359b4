package raft

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

type step = steps.Step[paper.State]

// figure2 checks each step against Figure 2 of the Raft paper. Students may store votes and indexes
// in custom fields, so figure2 tracks them independently by observing the messages that the servers
// send and receive.
type figure2 struct {
	checks
	voted        map[inTerm]node.ID
	votes        map[inTerm]map[node.ID]bool   // votes that each candidate has received
	acknowledged map[inTerm]map[node.ID]uint64 // highest MatchIndex that each leader has received from each follower
	// rejections counts the consecutive rejections that left nextIndex unchanged, for each leader
	// and follower.
	rejections map[[2]node.ID]int
	heard      map[node.ID]time.Duration // when each server last heard from its leader or granted a vote
	committed  map[node.ID]uint64        // highest commitIndex of each server, across restarts
	// customMatch is set if the student's replies do not use MatchIndex to report the entries that
	// they acknowledge.
	customMatch bool
}

// inTerm is a map key that identifies a server in a particular term.
type inTerm struct {
	server node.ID
	term   uint64
}

func watch(c checks) func(progress bool) cluster.Watcher {
	return func(progress bool) cluster.Watcher {
		return steps.NewWatcher(&figure2{
			checks: c, voted: make(map[inTerm]node.ID), votes: make(map[inTerm]map[node.ID]bool), acknowledged: make(map[inTerm]map[node.ID]uint64),
			rejections: make(map[[2]node.ID]int), heard: make(map[node.ID]time.Duration), committed: make(map[node.ID]uint64),
		}, progress)
	}
}

// Copy implements steps.Rules.
func (*figure2) Copy(s *paper.State) paper.State {
	c := *s
	c.Log = slices.Clone(s.Log)
	c.NextIndex = maps.Clone(s.NextIndex)
	c.MatchIndex = maps.Clone(s.MatchIndex)
	if len(c.Log) == 0 {
		c.Log = []paper.Entry{{}}
	}
	return c
}

// Describe implements steps.Rules.
func (*figure2) Describe(s paper.State) string {
	var log []string
	if first := s.Log[0]; first.Index > 0 {
		log = append(log, fmt.Sprintf("snapshot through %d (term %d)", first.Index, first.Term))
	}
	for _, e := range s.Log[1:] {
		log = append(log, fmt.Sprintf("%d: %s (term %d)", e.Index, steps.Command(e.Request), e.Term))
	}
	text := fmt.Sprintf("%s with currentTerm=%d, votedFor=%s, commitIndex=%d, log=%s", steps.Role(s.Role), s.CurrentTerm, steps.Name(s.VotedFor), s.CommitIndex, steps.List(log))
	if s.Role != node.LeaderRole {
		return text
	}
	for _, id := range s.Servers {
		if next, known := s.NextIndex[id]; known && id != s.Env.ID() {
			text += fmt.Sprintf("; nextIndex[%[1]s]=%[2]d, matchIndex[%[1]s]=%[3]d", steps.Name(id), next, s.MatchIndex[id])
		}
	}
	return text
}

// Check implements steps.Rules.
func (f *figure2) Check(s *step) {
	if s.Panicked {
		if m, ok := s.Message.(paper.AppendEntries); ok && m.PrevLogIndex > s.Before.LastEntry().Index {
			s.Unsafe(previousEntry, "has no log entry at prevLogIndex %d", m.PrevLogIndex)
		}
		return
	}
	if s.Boots {
		f.checkRestart(s)
	}
	f.checkTerm(s)
	switch m := s.Message.(type) {
	case paper.RequestVote:
		f.checkRequestVote(s, m)
	case paper.RequestVoteReply:
		f.countVote(s, m)
	case paper.AppendEntries:
		f.checkAppendEntries(s, m)
	case paper.AppendEntriesReply:
		f.countReply(s, m)
	case paper.InstallSnapshot:
		f.checkInstallSnapshot(s, m)
	}
	f.checkVotedFor(s)
	f.checkCandidate(s)
	if f.log && !s.Boots {
		f.checkRemoved(s)
		f.checkLeader(s)
	}
	f.checkTimers(s)
	f.committed[s.Server] = max(f.committed[s.Server], s.After.CommitIndex)
}

// termOf returns the term in m. The ok result is false if m is not one of the message types in
// package paper.
func termOf(m node.Message) (term uint64, ok bool) {
	switch m := m.(type) {
	case paper.RequestVote:
		return m.Term, true
	case paper.RequestVoteReply:
		return m.Term, true
	case paper.AppendEntries:
		return m.Term, true
	case paper.AppendEntriesReply:
		return m.Term, true
	case paper.InstallSnapshot:
		return m.Term, true
	}
	return 0, false
}

// entryAt returns the log entry at index. The ok result is false unless index is in the log or is
// the last index included in the snapshot.
func entryAt(s paper.State, index uint64) (e paper.Entry, ok bool) {
	if index < s.Log[0].Index || index-s.Log[0].Index >= uint64(len(s.Log)) {
		return e, false
	}
	return s.Entry(index), true
}

// contains reports whether the log contains an entry with the given index and term, or the index
// has been compacted into the snapshot.
func contains(s paper.State, index, term uint64) bool {
	e, ok := entryAt(s, index)
	return index < s.Log[0].Index || ok && e.Term == term
}

func (f *figure2) checkTerm(s *step) {
	term, ok := termOf(s.Message)
	if !ok || term <= s.Before.CurrentTerm {
		return
	}
	_, asksVote := s.Message.(paper.RequestVote)
	switch {
	// A server that knows of a current leader may ignore RequestVote (§6).
	case s.After.CurrentTerm < term && asksVote && s.Before.Leader != 0:
	case s.After.CurrentTerm < term && s.After.LastEntry().Term > s.After.CurrentTerm:
		s.Unsafe(higherTerm, "accepts entries from term %d, but leaves currentTerm at %d", s.After.LastEntry().Term, s.After.CurrentTerm)
	case s.After.CurrentTerm < term:
		s.Stalls(higherTerm, "receives a message from term %d, but leaves currentTerm at %d", term, s.After.CurrentTerm)
	case s.After.Role != node.FollowerRole && s.After.CurrentTerm == term:
		s.Unsafe(higherTerm, "advances to term %d, but remains a %s", term, steps.Role(s.After.Role))
	}
}

// checkRestart checks that a server's state after a boot matches the state that it had persisted.
func (f *figure2) checkRestart(s *step) {
	delete(f.heard, s.Server)
	now := s.After
	if now.CommitIndex > max(f.committed[s.Server], now.Log[0].Index) {
		s.Unsafe(followerCommits, "starts with commitIndex=%d, but never learned that this entry is committed", now.CommitIndex)
	}
	loaded := func(saved paper.State) bool {
		return now.CurrentTerm > saved.CurrentTerm || now.CurrentTerm == saved.CurrentTerm && now.VotedFor == saved.VotedFor && contains(now, saved.LastEntry().Index, saved.LastEntry().Term)
	}
	if len(s.Saves) > 0 && !slices.ContainsFunc(s.Saves, loaded) {
		s.Unsafe(persistentState, "restarts without the state that it had persisted: %s", f.Describe(s.Saves[0]))
	}
}
