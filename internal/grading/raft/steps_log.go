package raft

import (
	"slices"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// checkSender checks how the server handled the term in a message from a leader, and reports
// whether the sender is the current leader.
func (f *figure2) checkSender(s *step, term uint64) (current bool) {
	before, after := s.Before, s.After
	if term >= before.CurrentTerm {
		f.heard[s.Server] = s.At
		if after.Role == node.CandidateRole {
			s.Stalls(followingLeaders, "hears from the leader of term %d, but remains a candidate", term)
		}
		return true
	}
	reply, _, _ := steps.Reply[paper.AppendEntriesReply](s)
	if reply.Success || after.Role != before.Role || after.CommitIndex > before.CommitIndex || !contains(before, after.LastEntry().Index, after.LastEntry().Term) {
		s.Unsafe(lowerTerm, "has currentTerm=%d, but accepts a message from the stale leader of term %d", before.CurrentTerm, term)
	}
	return false
}

func (f *figure2) checkAppendEntries(s *step, m paper.AppendEntries) {
	if !f.checkSender(s, m.Term) || !f.log {
		return
	}
	before, after := s.Before, s.After
	reply, saved, replied := steps.Reply[paper.AppendEntriesReply](s)
	if !contains(before, m.PrevLogIndex, m.PrevLogTerm) {
		if reply.Success || after.CommitIndex > before.CommitIndex && !f.follows(before, after.CommitIndex, m.Term) || !contains(before, after.LastEntry().Index, after.LastEntry().Term) {
			s.Unsafe(previousEntry, "accepts AppendEntries, although its log has no entry with index %d and term %d", m.PrevLogIndex, m.PrevLogTerm)
		}
		return
	}
	if replied && !reply.Success {
		if m.PrevLogIndex >= before.Log[0].Index {
			s.Stalls(previousEntry, "rejects AppendEntries, although its log has an entry with index %d and term %d", m.PrevLogIndex, m.PrevLogTerm)
		}
		return
	}
	for _, e := range m.Entries {
		switch {
		case !replied:
		// The reply acknowledges only the follower's snapshot, not this entry.
		case m.PrevLogIndex < before.Log[0].Index && e.Index > reply.MatchIndex:
		case !contains(after, e.Index, e.Term):
			s.Unsafe(conflictingEntries, "acknowledges entry %d (term %d), which is not in its log", e.Index, e.Term)
		case f.disk && !contains(saved, e.Index, e.Term):
			s.Unsafe(persistentState, "acknowledges entry %d before persisting it", e.Index)
		}
	}
	match := m.PrevLogIndex + uint64(len(m.Entries))
	f.customMatch = f.customMatch || replied && reply.MatchIndex < match
	known := func(index uint64) bool {
		return index <= max(match, before.CommitIndex, before.Log[0].Index) || f.follows(after, index, m.Term)
	}
	if !known(reply.MatchIndex) {
		s.Unsafe(matchIndex, "replies with matchIndex=%d, but the request only proves that the logs match up to index %d", reply.MatchIndex, match)
	}
	if after.CommitIndex > before.CommitIndex && (after.CommitIndex > m.LeaderCommit || !known(after.CommitIndex)) {
		s.Unsafe(followerCommits, "sets commitIndex to %d, but leaderCommit is %d and the index of the last new entry is %d", after.CommitIndex, m.LeaderCommit, match)
	}
}

// checkInstallSnapshot checks that a follower persists a snapshot before acknowledging it. This is
// a liveness rule: the entries are committed and cannot be lost, but the leader may never resend
// them.
func (f *figure2) checkInstallSnapshot(s *step, m paper.InstallSnapshot) {
	if !f.checkSender(s, m.Term) || !f.disk {
		return
	}
	reply, saved, _ := steps.Reply[paper.AppendEntriesReply](s)
	if reply.Success && !contains(saved, m.LastIncludedIndex, m.LastIncludedTerm) {
		s.Stalls(persistentState, "acknowledges the snapshot through entry %d before persisting it", m.LastIncludedIndex)
	}
}

// follows reports whether the log is known to match that of the given term's leader up to index.
// This is the case if the log extends at least to index and its last entry is from that term.
func (*figure2) follows(s paper.State, index, term uint64) bool {
	return index <= s.LastEntry().Index && s.LastEntry().Term == term
}

// checkRemoved checks that the server removes log entries only because of a conflict or a snapshot.
func (f *figure2) checkRemoved(s *step) {
	before, after := s.Before, s.After
	removable := before.LastEntry().Index + 1 // first index that the server is allowed to remove
	switch m := s.Message.(type) {
	case paper.AppendEntries:
		if m.Term >= before.CurrentTerm {
			removable = firstConflict(before, m)
		}
	case paper.InstallSnapshot:
		if after.Log[0].Index < before.Log[0].Index || after.LastApplied < before.LastApplied {
			s.Unsafe(installingSnapshots, "has applied entry %d, but reverts to an older snapshot that ends at entry %d", before.LastApplied, m.LastIncludedIndex)
		}
		if !contains(before, m.LastIncludedIndex, m.LastIncludedTerm) {
			if after.Log[0].Index == m.LastIncludedIndex && len(after.Log) > 1 {
				s.Unsafe(installingSnapshots, "keeps entry %d, although its log conflicts with the snapshot", after.Log[1].Index)
			}
			return
		}
	}
	rule := conflictingEntries
	if after.Log[0].Index != before.Log[0].Index {
		rule = installingSnapshots
	}
	for _, e := range before.Log[1:] {
		if e.Index < removable && !contains(after, e.Index, e.Term) {
			s.Unsafe(rule, "deletes entry %d (term %d), although it does not conflict with any entry from a leader", e.Index, e.Term)
		}
	}
}

// firstConflict returns the lowest index at which m proves that the follower's log differs from the
// leader's. If there is no conflict, the result is beyond the end of the follower's log.
func firstConflict(s paper.State, m paper.AppendEntries) uint64 {
	if !contains(s, m.PrevLogIndex, m.PrevLogTerm) {
		// Terms never decrease within a log, so the leader has no entry before PrevLogIndex with a
		// term higher than PrevLogTerm.
		if i := slices.IndexFunc(s.Log, func(e paper.Entry) bool { return e.Term > m.PrevLogTerm }); i >= 0 {
			return min(s.Log[i].Index, m.PrevLogIndex)
		}
		return m.PrevLogIndex
	}
	for _, e := range m.Entries {
		if !contains(s, e.Index, e.Term) {
			return e.Index
		}
	}
	return s.LastEntry().Index + 1
}

// maxRejections is the number of consecutive rejections after which a leader must have changed
// nextIndex. Fewer rejections could all be replies to stale messages.
const maxRejections = 20

func (f *figure2) countReply(s *step, m paper.AppendEntriesReply) {
	leader, link := inTerm{s.Server, m.Term}, [2]node.ID{s.Server, s.From}
	if f.acknowledged[leader] == nil {
		f.acknowledged[leader] = make(map[node.ID]uint64)
	}
	if m.Success {
		f.acknowledged[leader][s.From] = max(f.acknowledged[leader][s.From], m.MatchIndex)
	}
	next := s.After.NextIndex[s.From]
	if m.Success || s.After.Role != node.LeaderRole || m.Term != s.After.CurrentTerm || next != s.Before.NextIndex[s.From] || next <= f.acknowledged[leader][s.From]+1 {
		f.rejections[link] = 0
		return
	}
	f.rejections[link]++
	if f.rejections[link] >= maxRejections {
		s.Stalls(retrying, "has been rejected by %s %d times in a row, but leaves nextIndex at %d", steps.Name(s.From), maxRejections, next)
	}
}

func (f *figure2) checkLeader(s *step) {
	before, after := s.Before, s.After
	if after.Role != node.LeaderRole {
		return
	}
	for _, sent := range s.Sent {
		if m, ok := sent.Message.(paper.AppendEntries); ok {
			checkSentEntries(s, m)
		}
	}
	if f.customMatch {
		return
	}
	acknowledged, holders := f.acknowledged[inTerm{s.Server, after.CurrentTerm}], 1
	for _, id := range after.Servers {
		if id == s.Server {
			continue
		}
		if after.MatchIndex[id] > acknowledged[id] {
			s.Unsafe(matchIndex, "has matchIndex=%d for %s, which has only acknowledged entries up to %d in this term", after.MatchIndex[id], steps.Name(id), acknowledged[id])
		}
		if acknowledged[id] >= after.CommitIndex {
			holders++
		}
	}
	e, known := entryAt(after, after.CommitIndex)
	switch {
	// An entry that is stored on every server is safe to commit, regardless of its term (§5.4.2).
	case after.CommitIndex <= before.CommitIndex || !known || holders == len(after.Servers):
	case holders <= len(after.Servers)/2:
		s.Unsafe(leaderCommits, "commits entry %d, which is only known to be stored on %d of %d servers", e.Index, holders, len(after.Servers))
	case e.Term != after.CurrentTerm:
		s.Unsafe(leaderCommits, "is the leader in term %d, but commits entry %d from term %d by counting replicas", after.CurrentTerm, e.Index, e.Term)
	}
	if f.disk && after.CommitIndex > before.CommitIndex && known && holders == len(after.Servers)/2+1 && !contains(s.Saved, e.Index, e.Term) {
		s.Unsafe(persistentState, "counts itself towards the majority for entry %d before persisting that entry", e.Index)
	}
}

// checkSentEntries checks that an outgoing AppendEntries message is consistent with the sender's
// log and commitIndex.
func checkSentEntries(s *step, m paper.AppendEntries) {
	if !contains(s.After, m.PrevLogIndex, m.PrevLogTerm) {
		s.Unsafe(sendingEntries, "sends prevLogIndex=%d and prevLogTerm=%d, but its log has no such entry", m.PrevLogIndex, m.PrevLogTerm)
	}
	for i, e := range m.Entries {
		if want := m.PrevLogIndex + 1 + uint64(i); e.Index != want {
			s.Unsafe(sendingEntries, "sends entry %d in place of entry %d, in a message with prevLogIndex=%d", e.Index, want, m.PrevLogIndex)
		}
	}
	if m.LeaderCommit > s.After.CommitIndex {
		s.Unsafe(sendingEntries, "sends leaderCommit=%d, but its commitIndex is %d", m.LeaderCommit, s.After.CommitIndex)
	}
}
