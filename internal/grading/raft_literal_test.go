package grading_test

import (
	"slices"
	"time"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// literalRaft is a correct solution that applies the rules of Figure 2 after each event. It buffers
// its messages, and persists its state once before sending them. It sends at most two entries at a time,
// and appends a no-op entry only when a read requires one.
type literalRaft struct {
	paper.State
	changed bool
	outbox  []addressed
	probes  uint64             // the number of heartbeat rounds so far
	probed  map[node.ID]uint64 // the latest round that each server has acknowledged
	waiting []waitingRead
}

type addressed struct {
	to      node.ID
	message node.Message
}

type waitingRead struct {
	from    node.ID
	request rsm.Request
	probe   uint64
}

func newLiteralRaft(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &literalRaft{State: paper.New(env, servers, machine, snapshotEvery)}
}

func (s *literalRaft) Start() {
	s.Load()
	s.wait()
	s.finish()
}

func (s *literalRaft) wait() {
	s.Env.SetTimer(paper.ElectionTimer, time.Duration(150+s.Env.Rand().IntN(150))*time.Millisecond)
}

func (s *literalRaft) send(to node.ID, m node.Message) { s.outbox = append(s.outbox, addressed{to, m}) }

func (s *literalRaft) peers() []node.ID {
	return slices.DeleteFunc(slices.Clone(s.Servers), func(id node.ID) bool { return id == s.Env.ID() })
}

// Timeout ignores timers that belong to another role, so the server never has to stop them.
func (s *literalRaft) Timeout(t node.Timer) {
	switch leads := s.Role == node.LeaderRole; {
	case t == paper.HeartbeatTimer && leads:
		s.heartbeat()
	case t == paper.ElectionTimer && leads:
		s.wait()
	case t == paper.ElectionTimer:
		s.see(s.CurrentTerm + 1)
		s.Role = node.CandidateRole
		s.VotedFor = s.Env.ID()
		s.Votes = map[node.ID]bool{s.Env.ID(): true}
		s.wait()
		for _, id := range s.peers() {
			s.send(id, paper.RequestVote{Term: s.CurrentTerm, LastLogIndex: s.LastEntry().Index, LastLogTerm: s.LastEntry().Term})
		}
	}
	s.finish()
}

func (s *literalRaft) see(term uint64) {
	if term <= s.CurrentTerm {
		return
	}
	s.CurrentTerm = term
	s.VotedFor = 0
	s.Role = node.FollowerRole
	s.Leader = 0
	s.waiting = nil
	s.changed = true
	s.Machine.Abandon(0)
}

func (s *literalRaft) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case paper.RequestVote:
		s.see(m.Term)
		s.send(from, paper.RequestVoteReply{Term: s.CurrentTerm, VoteGranted: s.vote(from, m)})
	case paper.RequestVoteReply:
		s.see(m.Term)
		if m.Term == s.CurrentTerm && m.VoteGranted && s.Role == node.CandidateRole {
			s.Votes[from] = true
		}
	case paper.AppendEntries:
		s.see(m.Term)
		s.send(from, s.appendEntries(from, m))
	case paper.InstallSnapshot:
		s.see(m.Term)
		s.send(from, s.install(from, m))
	case paper.AppendEntriesReply:
		s.see(m.Term)
		if m.Term == s.CurrentTerm && s.Role == node.LeaderRole {
			s.noteReply(from, m)
		}
	case rsm.Request:
		s.serve(from, m)
	}
	s.finish()
}

func (s *literalRaft) vote(from node.ID, m paper.RequestVote) bool {
	own := []uint64{s.LastEntry().Term, s.LastEntry().Index}
	if m.Term < s.CurrentTerm || s.VotedFor != 0 || slices.Compare([]uint64{m.LastLogTerm, m.LastLogIndex}, own) < 0 {
		return false
	}
	s.VotedFor = from
	s.changed = true
	s.wait()
	return true
}

func (s *literalRaft) follow(leader node.ID) {
	s.Role = node.FollowerRole
	s.Leader = leader
	s.wait()
}

// appendEntries handles AppendEntries. A rejection includes the index from which the leader should retry.
func (s *literalRaft) appendEntries(from node.ID, m paper.AppendEntries) paper.AppendEntriesReply {
	reply := paper.AppendEntriesReply{Term: s.CurrentTerm}
	if m.Term < s.CurrentTerm {
		return reply
	}
	s.follow(from)
	reply.Round = m.Round
	switch base := s.Log[0].Index; {
	case m.PrevLogIndex < base:
		reply.Success = true
		reply.MatchIndex = base
		return reply
	case m.PrevLogIndex > s.LastEntry().Index || s.Entry(m.PrevLogIndex).Term != m.PrevLogTerm:
		reply.MatchIndex = min(s.LastEntry().Index, m.PrevLogIndex-1)
		return reply
	}
	for _, e := range m.Entries {
		if e.Index <= s.LastEntry().Index && s.Entry(e.Index).Term != e.Term {
			s.Log = s.Log[:e.Index-s.Log[0].Index]
		}
		if e.Index > s.LastEntry().Index {
			s.Log = append(s.Log, e)
			s.changed = true
		}
	}
	reply.Success = true
	reply.MatchIndex = m.PrevLogIndex + uint64(len(m.Entries))
	s.CommitIndex = max(s.CommitIndex, min(m.LeaderCommit, reply.MatchIndex))
	return reply
}

func (s *literalRaft) install(from node.ID, m paper.InstallSnapshot) paper.AppendEntriesReply {
	if m.Term < s.CurrentTerm {
		return paper.AppendEntriesReply{Term: s.CurrentTerm}
	}
	s.follow(from)
	if index := m.LastIncludedIndex; index > s.LastApplied {
		log := []paper.Entry{{Index: index, Term: m.LastIncludedTerm}}
		if index < s.LastEntry().Index && s.Entry(index).Term == m.LastIncludedTerm {
			log = append(log, s.Log[index+1-s.Log[0].Index:]...)
		}
		s.Log = log
		s.Snapshot = m.Data
		s.changed = true
	}
	return paper.AppendEntriesReply{Term: s.CurrentTerm, Success: true, MatchIndex: m.LastIncludedIndex}
}

func (s *literalRaft) noteReply(from node.ID, m paper.AppendEntriesReply) {
	s.probed[from] = max(s.probed[from], m.Round)
	before := s.NextIndex[from]
	if m.Success {
		s.MatchIndex[from] = max(s.MatchIndex[from], m.MatchIndex)
		s.NextIndex[from] = s.MatchIndex[from] + 1
	} else {
		s.NextIndex[from] = max(s.MatchIndex[from], min(m.MatchIndex, before-1)) + 1
	}
	if next := s.NextIndex[from]; next != before && next <= s.LastEntry().Index {
		s.sendEntries(from)
	}
}

func (s *literalRaft) heartbeat() {
	s.probes++
	for _, id := range s.peers() {
		s.sendEntries(id)
	}
	s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)
}

func (s *literalRaft) sendEntries(to node.ID) {
	base, next := s.Log[0], s.NextIndex[to]
	if next <= base.Index {
		s.send(to, paper.InstallSnapshot{Term: s.CurrentTerm, LastIncludedIndex: base.Index, LastIncludedTerm: base.Term, Data: s.Snapshot})
		return
	}
	rest := s.Log[next-base.Index:]
	s.send(to, paper.AppendEntries{
		Term: s.CurrentTerm, PrevLogIndex: next - 1, PrevLogTerm: s.Entry(next - 1).Term,
		Entries: slices.Clone(rest[:min(len(rest), 2)]), LeaderCommit: s.CommitIndex, Round: s.probes,
	})
}

func (s *literalRaft) add(r rsm.Request) {
	s.Log = append(s.Log, paper.Entry{Index: s.LastEntry().Index + 1, Term: s.CurrentTerm, Request: r})
	s.changed = true
}

func (s *literalRaft) serve(from node.ID, r rsm.Request) {
	if s.Role != node.LeaderRole {
		s.Machine.Redirect(from, r, s.Leader)
		return
	}
	if r.ReadOnly {
		s.waiting = append(s.waiting, waitingRead{from, r, s.probes + 1})
		if s.LastEntry().Term != s.CurrentTerm {
			s.add(rsm.Request{})
		}
	} else if s.Machine.Admit(from, r) {
		s.add(r)
	}
	s.heartbeat()
}

// reached returns the highest value that a majority has reached, where own is this server's value.
func (s *literalRaft) reached(own uint64, others map[node.ID]uint64) uint64 {
	all := []uint64{own}
	for _, id := range s.peers() {
		all = append(all, others[id])
	}
	slices.Sort(all)
	return all[(len(all)-1)/2]
}

// finish applies the rules that don't depend on the event.
func (s *literalRaft) finish() {
	if s.Role == node.CandidateRole && len(s.Votes) >= len(s.Servers)/2+1 {
		s.lead()
	}
	if s.Role == node.LeaderRole {
		n := s.reached(s.LastEntry().Index, s.MatchIndex)
		if n > s.CommitIndex && s.Entry(n).Term == s.CurrentTerm {
			s.CommitIndex = n
		}
	}
	s.apply()
	for len(s.waiting) > 0 && s.Entry(s.LastApplied).Term == s.CurrentTerm && s.waiting[0].probe <= s.reached(s.probes, s.probed) {
		s.Machine.Read(s.waiting[0].from, s.waiting[0].request)
		s.waiting = s.waiting[1:]
	}
	if s.changed {
		s.changed = false
		s.Persist()
	}
	for _, m := range s.outbox {
		s.Env.Send(m.to, m.message)
	}
	s.outbox = nil
}

func (s *literalRaft) lead() {
	s.Role = node.LeaderRole
	s.Leader = s.Env.ID()
	s.NextIndex = map[node.ID]uint64{}
	s.MatchIndex = map[node.ID]uint64{}
	s.probed = map[node.ID]uint64{}
	for _, id := range s.peers() {
		s.NextIndex[id] = s.LastEntry().Index + 1
	}
	s.heartbeat()
}

func (s *literalRaft) apply() {
	if s.LastApplied < s.Log[0].Index {
		if err := s.Machine.Restore(s.Snapshot); err != nil {
			panic(err)
		}
		s.LastApplied = s.Log[0].Index
		s.CommitIndex = max(s.CommitIndex, s.LastApplied)
	}
	for s.LastApplied < s.CommitIndex {
		s.LastApplied++
		s.Machine.Apply(s.Entry(s.LastApplied).Request)
		if s.LastApplied-s.Log[0].Index == s.SnapshotEvery {
			s.Snapshot = s.Machine.Snapshot()
			s.Log = s.Log[s.SnapshotEvery:]
			s.changed = true
		}
	}
}
