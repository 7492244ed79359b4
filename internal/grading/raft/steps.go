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

// figure2 checks each step against Figure 2 of the paper. Students may keep votes and indexes in
// fields of their own, so it remembers for itself what the servers have sent and received.
type figure2 struct {
	checks
	voted        map[inTerm]node.ID
	votes        map[inTerm]map[node.ID]bool   // that a candidate has received
	acknowledged map[inTerm]map[node.ID]uint64 // the highest MatchIndex that a leader has received
	rejections   map[[2]node.ID]int            // in a row, by leader and follower, that left nextIndex as it was
	heard        map[node.ID]time.Duration     // when a server last heard its leader, or granted a vote
	committed    map[node.ID]uint64            // in all lives of a server
	// customMatch means that replies don't say in MatchIndex what they confirm.
	customMatch bool
}

// inTerm is a server in a term.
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
		log = append(log, fmt.Sprintf("snapshot up to %d (term %d)", first.Index, first.Term))
	}
	for _, e := range s.Log[1:] {
		log = append(log, fmt.Sprintf("%d: %s (term %d)", e.Index, steps.Command(e.Request), e.Term))
	}
	text := fmt.Sprintf("%s in term %d, votedFor %s, commitIndex %d, log %s", steps.Role(s.Role), s.CurrentTerm, steps.Name(s.VotedFor), s.CommitIndex, steps.List(log))
	if s.Role != node.LeaderRole {
		return text
	}
	for _, id := range s.Servers {
		if next, known := s.NextIndex[id]; known && id != s.Env.ID() {
			text += fmt.Sprintf("; %s has nextIndex %d, matchIndex %d", steps.Name(id), next, s.MatchIndex[id])
		}
	}
	return text
}

// Check implements steps.Rules.
func (f *figure2) Check(s *step) {
	if s.Panicked {
		if m, ok := s.Message.(paper.AppendEntries); ok && m.PrevLogIndex > s.Before.LastEntry().Index {
			s.Unsafe(previousEntry, "has no entry at PrevLogIndex %d", m.PrevLogIndex)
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

// termOf returns the term of a message of the paper.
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

// entryAt returns the entry at an index, if the log has one, or the snapshot ends there.
func entryAt(s paper.State, index uint64) (e paper.Entry, ok bool) {
	if index < s.Log[0].Index || index-s.Log[0].Index >= uint64(len(s.Log)) {
		return e, false
	}
	return s.Entry(index), true
}

// contains reports whether the log has an entry, or the snapshot includes its index.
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
	case s.After.CurrentTerm < term && asksVote && s.Before.Leader != 0: // §6 allows this while there is a leader
	case s.After.CurrentTerm < term && s.After.LastEntry().Term > s.After.CurrentTerm:
		s.Unsafe(higherTerm, "takes entries of term %d, and stays in term %d", s.After.LastEntry().Term, s.After.CurrentTerm)
	case s.After.CurrentTerm < term:
		s.Stalls(higherTerm, "gets a message of term %d, and stays in term %d", term, s.After.CurrentTerm)
	case s.After.Role != node.FollowerRole && s.After.CurrentTerm == term:
		s.Unsafe(higherTerm, "moves to term %d, and stays %s", term, steps.Role(s.After.Role))
	}
}

// checkRestart compares the state after a boot with what the disk has.
func (f *figure2) checkRestart(s *step) {
	delete(f.heard, s.Server)
	now := s.After
	if now.CommitIndex > max(f.committed[s.Server], now.Log[0].Index) {
		s.Unsafe(followerCommits, "starts with commitIndex %d, but it never learned that this entry is committed", now.CommitIndex)
	}
	loaded := func(saved paper.State) bool {
		return now.CurrentTerm > saved.CurrentTerm || now.CurrentTerm == saved.CurrentTerm && now.VotedFor == saved.VotedFor && contains(now, saved.LastEntry().Index, saved.LastEntry().Term)
	}
	if len(s.Saves) > 0 && !slices.ContainsFunc(s.Saves, loaded) {
		s.Unsafe(persistentState, "starts without the state that it had saved: %s", f.Describe(s.Saves[0]))
	}
}
