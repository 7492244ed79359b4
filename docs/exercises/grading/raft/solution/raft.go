// Package raft is a reference solution for the exercise in docs/exercises/raft.
package raft

import (
	"slices"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Server is a Raft server.
type Server struct {
	paper.State

	// These fields track reads that are waiting for a majority to confirm this server's leadership
	// (stage 5).
	round  uint64             // number of the latest round of AppendEntries
	rounds map[node.ID]uint64 // latest round to which each follower has replied
	reads  []read
}

type read struct {
	client       node.ID
	request      rsm.Request
	index, round uint64
}

// New returns a new server for the cluster that consists of the given servers.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &Server{State: paper.New(env, servers, machine, snapshotEvery)}
}

// Start implements node.Handler.
func (s *Server) Start() {
	s.Load()
	if len(s.Snapshot) > 0 {
		s.restore()
	}
	s.resetElectionTimer()
}

// Receive implements node.Handler.
func (s *Server) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case paper.RequestVote:
		s.observeTerm(m.Term)
		s.receiveRequestVote(from, m)
	case paper.RequestVoteReply:
		s.observeTerm(m.Term)
		s.receiveRequestVoteReply(from, m)
	case paper.AppendEntries:
		s.observeTerm(m.Term)
		s.receiveAppendEntries(from, m)
	case paper.AppendEntriesReply:
		s.observeTerm(m.Term)
		s.receiveAppendEntriesReply(from, m)
	case paper.InstallSnapshot:
		s.observeTerm(m.Term)
		s.receiveInstallSnapshot(from, m)
	case rsm.Request:
		s.receiveRequest(from, m)
	}
}

// Timeout implements node.Handler.
func (s *Server) Timeout(t node.Timer) {
	switch t {
	case paper.ElectionTimer:
		s.startElection()
	case paper.HeartbeatTimer:
		s.replicate()
		s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
	}
}

// ---- Elections (§5.2, §5.4.1) ----

func (s *Server) resetElectionTimer() {
	spread := s.Env.Rand().N(paper.MaxElectionTimeout - paper.MinElectionTimeout)
	s.Env.SetTimer(paper.ElectionTimer, paper.MinElectionTimeout+spread)
}

// observeTerm implements a rule from Figure 2: "If RPC request or response contains term T >
// currentTerm: set currentTerm = T, convert to follower".
func (s *Server) observeTerm(term uint64) {
	if term <= s.CurrentTerm {
		return
	}
	s.CurrentTerm = term
	s.VotedFor = 0
	s.Leader = 0
	s.Persist()
	s.becomeFollower()
}

func (s *Server) becomeFollower() {
	if s.Role == node.LeaderRole {
		s.Env.StopTimer(paper.HeartbeatTimer)
		s.resetElectionTimer()
		s.Machine.Abandon(0)
		s.reads = nil
	}
	s.Role = node.FollowerRole
}

func (s *Server) startElection() {
	s.Role, s.Leader = node.CandidateRole, 0
	s.CurrentTerm++
	s.VotedFor = s.Env.ID()
	s.Persist()
	s.Votes = map[node.ID]bool{s.Env.ID(): true}
	s.resetElectionTimer()
	last := s.LastEntry()
	s.Broadcast(paper.RequestVote{Term: s.CurrentTerm, LastLogIndex: last.Index, LastLogTerm: last.Term})
}

func (s *Server) receiveRequestVote(from node.ID, m paper.RequestVote) {
	last := s.LastEntry()
	upToDate := m.LastLogTerm > last.Term || m.LastLogTerm == last.Term && m.LastLogIndex >= last.Index
	grant := m.Term == s.CurrentTerm && (s.VotedFor == 0 || s.VotedFor == from) && upToDate
	if grant {
		s.VotedFor = from
		s.Persist()
		s.resetElectionTimer()
	}
	s.Env.Send(from, paper.RequestVoteReply{Term: s.CurrentTerm, VoteGranted: grant})
}

func (s *Server) receiveRequestVoteReply(from node.ID, m paper.RequestVoteReply) {
	if s.Role != node.CandidateRole || m.Term != s.CurrentTerm || !m.VoteGranted {
		return
	}
	s.Votes[from] = true
	if len(s.Votes) > len(s.Servers)/2 {
		s.becomeLeader()
	}
}

func (s *Server) becomeLeader() {
	s.Role, s.Leader = node.LeaderRole, s.Env.ID()
	s.Env.StopTimer(paper.ElectionTimer)
	s.NextIndex = make(map[node.ID]uint64)
	s.MatchIndex = make(map[node.ID]uint64)
	s.rounds = make(map[node.ID]uint64)
	for _, id := range s.Servers {
		s.NextIndex[id] = s.LastEntry().Index + 1
	}
	s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)
	s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
}

// ---- Replication (§5.3) ----

func (s *Server) receiveRequest(from node.ID, r rsm.Request) {
	switch {
	case s.Role != node.LeaderRole:
		s.Machine.Redirect(from, r, s.Leader)
	case r.ReadOnly:
		s.receiveRead(from, r)
	case s.Machine.Admit(from, r):
		s.appendEntry(r)
	}
}

// appendEntry appends an entry to the leader's log and sends it to the followers.
func (s *Server) appendEntry(r rsm.Request) {
	s.Log = append(s.Log, paper.Entry{Index: s.LastEntry().Index + 1, Term: s.CurrentTerm, Request: r})
	s.Persist()
	s.replicate()
}

// replicate sends each follower the entries that it is missing, or a heartbeat if it is up to date.
func (s *Server) replicate() {
	s.round++
	for _, id := range s.Servers {
		if id != s.Env.ID() {
			s.replicateTo(id)
		}
	}
}

func (s *Server) replicateTo(id node.ID) {
	next := s.NextIndex[id]
	if next <= s.Log[0].Index {
		s.Env.Send(id, paper.InstallSnapshot{Term: s.CurrentTerm, LastIncludedIndex: s.Log[0].Index, LastIncludedTerm: s.Log[0].Term, Data: s.Snapshot})
		return
	}
	s.Env.Send(id, paper.AppendEntries{
		Term: s.CurrentTerm, PrevLogIndex: next - 1, PrevLogTerm: s.Entry(next - 1).Term,
		Entries: slices.Clone(s.Log[next-s.Log[0].Index:]), LeaderCommit: s.CommitIndex, Round: s.round,
	})
}

func (s *Server) receiveAppendEntries(from node.ID, m paper.AppendEntries) {
	if m.Term < s.CurrentTerm {
		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm})
		return
	}
	s.becomeFollower() // a candidate has lost the election
	s.Leader = from
	s.resetElectionTimer()
	matches := m.PrevLogIndex < s.Log[0].Index || // compacted entries are committed, so they must match
		m.PrevLogIndex <= s.LastEntry().Index && s.Entry(m.PrevLogIndex).Term == m.PrevLogTerm
	if !matches {
		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm, Round: m.Round})
		return
	}
	for i, e := range m.Entries {
		if e.Index <= s.Log[0].Index || e.Index <= s.LastEntry().Index && s.Entry(e.Index).Term == e.Term {
			continue // the follower already has this entry
		}
		s.Log = append(s.Log[:e.Index-s.Log[0].Index], m.Entries[i:]...)
		s.Persist()
		break
	}
	match := m.PrevLogIndex + uint64(len(m.Entries))
	s.commit(min(m.LeaderCommit, match))
	s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm, Success: true, MatchIndex: match, Round: m.Round})
}

func (s *Server) receiveAppendEntriesReply(from node.ID, m paper.AppendEntriesReply) {
	if s.Role != node.LeaderRole || m.Term != s.CurrentTerm {
		return
	}
	s.rounds[from] = max(s.rounds[from], m.Round)
	s.answerReads()
	if !m.Success {
		s.NextIndex[from] = max(s.NextIndex[from]-1, s.MatchIndex[from]+1)
		s.replicateTo(from)
		return
	}
	s.MatchIndex[from] = max(s.MatchIndex[from], m.MatchIndex)
	s.NextIndex[from] = max(s.NextIndex[from], s.MatchIndex[from]+1)
	s.advanceCommitIndex()
}

// advanceCommitIndex implements a rule from Figure 2: "If there exists an N such that N >
// commitIndex, a majority of matchIndex[i] ≥ N, and log[N].term == currentTerm: set commitIndex =
// N".
func (s *Server) advanceCommitIndex() {
	for n := s.LastEntry().Index; n > s.CommitIndex && s.Entry(n).Term == s.CurrentTerm; n-- {
		holders := 1 // count the leader itself
		for _, match := range s.MatchIndex {
			if match >= n {
				holders++
			}
		}
		if holders > len(s.Servers)/2 {
			s.commit(n)
			return
		}
	}
}

// commit advances commitIndex to index, and applies the newly committed entries.
func (s *Server) commit(index uint64) {
	s.CommitIndex = max(s.CommitIndex, index)
	for s.LastApplied < s.CommitIndex {
		s.LastApplied++
		s.Machine.Apply(s.Entry(s.LastApplied).Request)
	}
	s.answerReads()
	if s.SnapshotEvery > 0 && s.LastApplied-s.Log[0].Index >= s.SnapshotEvery {
		s.takeSnapshot()
	}
}

// ---- Snapshots (§7) ----

func (s *Server) takeSnapshot() {
	s.Snapshot = s.Machine.Snapshot()
	s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)
	s.Persist()
}

// discard removes the log entries that a snapshot with the given last index and term replaces.
// Later entries are kept only if the log contains a matching entry at index.
func (s *Server) discard(index, term uint64) {
	var rest []paper.Entry
	if index <= s.LastEntry().Index && s.Entry(index).Term == term {
		rest = s.Log[index-s.Log[0].Index+1:]
	}
	s.Log = append([]paper.Entry{{Index: index, Term: term}}, rest...)
}

// restore resets the state machine to the contents of the snapshot.
func (s *Server) restore() {
	if err := s.Machine.Restore(s.Snapshot); err != nil {
		s.Env.Exit(err)
	}
	s.CommitIndex, s.LastApplied = s.Log[0].Index, s.Log[0].Index
}

func (s *Server) receiveInstallSnapshot(from node.ID, m paper.InstallSnapshot) {
	if m.Term < s.CurrentTerm {
		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm})
		return
	}
	s.becomeFollower()
	s.Leader = from
	s.resetElectionTimer()
	if m.LastIncludedIndex > s.CommitIndex {
		s.Snapshot = m.Data
		s.discard(m.LastIncludedIndex, m.LastIncludedTerm)
		s.Persist()
		s.restore()
	}
	s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm, Success: true, MatchIndex: m.LastIncludedIndex})
}

// ---- Reads (§8; dissertation, §6.4) ----

func (s *Server) receiveRead(from node.ID, r rsm.Request) {
	index := s.CommitIndex
	for s.Entry(index).Term != s.CurrentTerm { // also wait for the first entry of this term to commit
		index++
	}
	s.replicate()
	s.reads = append(s.reads, read{from, r, index, s.round})
	s.answerReads()
}

// answerReads serves each pending read once a majority has confirmed this server's leadership and
// the read index has been applied.
func (s *Server) answerReads() {
	s.reads = slices.DeleteFunc(s.reads, func(r read) bool {
		confirmed := 1 // count the leader itself
		for _, round := range s.rounds {
			if round >= r.round {
				confirmed++
			}
		}
		if confirmed <= len(s.Servers)/2 || s.LastApplied < r.index {
			return false
		}
		s.Machine.Read(r.client, r.request)
		return true
	})
}
