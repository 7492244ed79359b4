package grading_test

import (
	"slices"
	"time"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/node"
	"quorumlab/rsm"
)

// tickingRaft is a correct solution in the style of production servers. It uses a single periodic timer,
// PreVote, pipelining, hints in rejections, custom messages and fields, and lease-based reads. Its leader
// sends entries before it persists them.
type tickingRaft struct {
	paper.State
	deadline  time.Duration // the time of the election timeout or the next heartbeat
	heard     time.Duration // the time of the last message from a leader, or of startup
	preVotes  map[node.ID]bool
	followers map[node.ID]*progress
	// savesFirst makes the leader persist an entry before sending it. Otherwise, the leader may apply an entry
	// and then lose it in a crash. Clients cannot observe that loss, but the swarm's invariants report it.
	savesFirst bool
}

type progress struct {
	next, match uint64
	confirmed   time.Duration // the send time of the latest message that the follower has acknowledged
}

type preVote struct{ paper.RequestVote }

type preVoteGranted struct{ Term uint64 }

type mismatch struct{ Term, Retry uint64 }

const (
	tickTimer node.Timer = 7
	tick                 = 10 * time.Millisecond
	leaseTime            = paper.MinElectionTimeout - tick
)

func newTickingRaft(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
	return &tickingRaft{State: paper.New(env, servers, machine, snapshotEvery)}
}

func (s *tickingRaft) Start() {
	s.Load()
	s.loadSnapshot()
	s.heard = s.Env.Now() // the server may have acknowledged a lease before the crash
	s.postpone()
	s.Env.SetTimer(tickTimer, tick)
}

func (s *tickingRaft) postpone() {
	s.deadline = s.Env.Now() + paper.MinElectionTimeout + s.Env.Rand().N(paper.MinElectionTimeout)
}

func (s *tickingRaft) Timeout(node.Timer) {
	s.Env.SetTimer(tickTimer, tick)
	switch {
	case s.Env.Now() < s.deadline:
	case s.Role == node.LeaderRole:
		s.sendToAll()
	default:
		s.postpone()
		s.Role = node.FollowerRole
		s.Leader = 0
		s.preVotes = map[node.ID]bool{s.Env.ID(): true}
		s.Broadcast(preVote{s.voteRequest(s.CurrentTerm + 1)})
	}
}

func (s *tickingRaft) voteRequest(term uint64) paper.RequestVote {
	return paper.RequestVote{Term: term, LastLogIndex: s.LastEntry().Index, LastLogTerm: s.LastEntry().Term}
}

func (s *tickingRaft) quorum(count int) bool { return 2*count > len(s.Servers) }

func (s *tickingRaft) hasLeader() bool {
	return s.Role == node.LeaderRole || s.Env.Now() < s.heard+paper.MinElectionTimeout
}

func (s *tickingRaft) isAhead(m paper.RequestVote) bool {
	last := s.LastEntry()
	return last.Term > m.LastLogTerm || last.Term == m.LastLogTerm && last.Index > m.LastLogIndex
}

// enter advances to term if it is newer, and reports whether term is now the current term.
func (s *tickingRaft) enter(term uint64) bool {
	if term > s.CurrentTerm {
		if s.Role == node.LeaderRole {
			s.Machine.Abandon(0)
			s.postpone()
		}
		s.CurrentTerm = term
		s.VotedFor = 0
		s.Role = node.FollowerRole
		s.Leader = 0
		s.preVotes = nil
		s.Persist()
	}
	return term == s.CurrentTerm
}

func (s *tickingRaft) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case preVote:
		if m.Term <= s.CurrentTerm {
			s.Env.Send(from, paper.RequestVoteReply{Term: s.CurrentTerm})
		} else if !s.hasLeader() && !s.isAhead(m.RequestVote) {
			s.Env.Send(from, preVoteGranted{m.Term})
		}
	case preVoteGranted:
		s.countPreVote(from, m.Term)
	case paper.RequestVote:
		s.vote(from, m)
	case paper.RequestVoteReply:
		if s.enter(m.Term) && m.VoteGranted && s.Role == node.CandidateRole {
			s.countVote(from)
		}
	case paper.AppendEntries:
		if s.follow(from, m.Term) {
			s.appendEntries(from, m)
		}
	case paper.InstallSnapshot:
		if s.follow(from, m.Term) {
			s.install(from, m)
		}
	case mismatch:
		if s.enter(m.Term) && s.Role == node.LeaderRole {
			f := s.followers[from]
			f.next = max(f.match+1, min(f.next, m.Retry))
			s.sendTo(from)
		}
	case paper.AppendEntriesReply:
		if s.enter(m.Term) && s.Role == node.LeaderRole && m.Success {
			s.confirm(s.followers[from], m)
		}
	case rsm.Request:
		s.serve(from, m)
	}
}

func (s *tickingRaft) countPreVote(from node.ID, term uint64) {
	if s.preVotes == nil || term != s.CurrentTerm+1 {
		return
	}
	s.preVotes[from] = true
	if !s.quorum(len(s.preVotes)) {
		return
	}
	s.preVotes = nil
	s.CurrentTerm++
	s.Role = node.CandidateRole
	s.VotedFor = s.Env.ID()
	s.Votes = map[node.ID]bool{s.Env.ID(): true}
	s.Persist()
	s.postpone()
	s.Broadcast(s.voteRequest(s.CurrentTerm))
}

func (s *tickingRaft) vote(from node.ID, m paper.RequestVote) {
	if s.hasLeader() || !s.enter(m.Term) || s.isAhead(m) || s.VotedFor != 0 && s.VotedFor != from {
		return
	}
	s.VotedFor = from
	s.Persist()
	s.postpone()
	s.Env.Send(from, paper.RequestVoteReply{Term: m.Term, VoteGranted: true})
}

func (s *tickingRaft) countVote(from node.ID) {
	s.Votes[from] = true
	if !s.quorum(len(s.Votes)) {
		return
	}
	s.Role = node.LeaderRole
	s.Leader = s.Env.ID()
	s.followers = make(map[node.ID]*progress)
	for _, id := range s.Servers {
		if id != s.Env.ID() {
			s.followers[id] = &progress{next: s.LastEntry().Index + 1, confirmed: -time.Hour}
		}
	}
	s.propose(rsm.Request{})
}

func (s *tickingRaft) propose(r rsm.Request) {
	s.Log = append(s.Log, paper.Entry{Index: s.LastEntry().Index + 1, Term: s.CurrentTerm, Request: r})
	if s.savesFirst {
		s.Persist()
		s.sendToAll()
		return
	}
	s.sendToAll()
	s.Persist()
}

func (s *tickingRaft) sendToAll() {
	s.deadline = s.Env.Now() + paper.HeartbeatInterval
	for _, id := range s.Servers {
		if id != s.Env.ID() {
			s.sendTo(id)
		}
	}
}

func (s *tickingRaft) sendTo(id node.ID) {
	f, base := s.followers[id], s.Log[0]
	if f.next <= base.Index {
		s.Env.Send(id, paper.InstallSnapshot{Term: s.CurrentTerm, LastIncludedIndex: base.Index, LastIncludedTerm: base.Term, Data: s.Snapshot})
		f.next = base.Index + 1
		return
	}
	s.Env.Send(id, paper.AppendEntries{
		Term: s.CurrentTerm, PrevLogIndex: f.next - 1, PrevLogTerm: s.Entry(f.next - 1).Term,
		Entries: slices.Clone(s.Log[f.next-base.Index:]), LeaderCommit: s.CommitIndex, Round: uint64(s.Env.Now()),
	})
	f.next = s.LastEntry().Index + 1
}

// follow reports whether the sender is the current leader.
func (s *tickingRaft) follow(from node.ID, term uint64) bool {
	if !s.enter(term) {
		s.Env.Send(from, mismatch{Term: s.CurrentTerm, Retry: 1})
		return false
	}
	s.Role = node.FollowerRole
	s.Leader = from
	s.preVotes = nil
	s.heard = s.Env.Now()
	s.postpone()
	return true
}

func (s *tickingRaft) has(index, term uint64) bool {
	return index <= s.CommitIndex || index <= s.LastEntry().Index && s.Entry(index).Term == term
}

func (s *tickingRaft) appendEntries(from node.ID, m paper.AppendEntries) {
	if !s.has(m.PrevLogIndex, m.PrevLogTerm) {
		s.Env.Send(from, mismatch{Term: m.Term, Retry: s.CommitIndex + 1})
		return
	}
	first := slices.IndexFunc(m.Entries, func(e paper.Entry) bool { return !s.has(e.Index, e.Term) })
	if first >= 0 {
		s.Log = slices.Concat(s.Log[:m.Entries[first].Index-s.Log[0].Index], m.Entries[first:])
		s.Persist()
	}
	match := m.PrevLogIndex + uint64(len(m.Entries))
	s.Env.Send(from, paper.AppendEntriesReply{Term: m.Term, Success: true, MatchIndex: match, Round: m.Round})
	s.commit(min(match, m.LeaderCommit))
}

func (s *tickingRaft) confirm(f *progress, m paper.AppendEntriesReply) {
	f.match = max(f.match, m.MatchIndex)
	f.next = max(f.next, f.match+1)
	if m.Round > 0 {
		f.confirmed = max(f.confirmed, time.Duration(m.Round))
	}
	stored := s.majorityHas(func(other *progress) bool { return other.match >= f.match })
	if stored && f.match > s.CommitIndex && s.Entry(f.match).Term == s.CurrentTerm {
		s.commit(f.match)
	}
}

func (s *tickingRaft) majorityHas(property func(*progress) bool) bool {
	count := 1
	for _, f := range s.followers {
		if property(f) {
			count++
		}
	}
	return s.quorum(count)
}

func (s *tickingRaft) commit(index uint64) {
	s.CommitIndex = max(s.CommitIndex, index)
	for ; s.LastApplied < s.CommitIndex; s.LastApplied++ {
		s.Machine.Apply(s.Entry(s.LastApplied + 1).Request)
	}
	if s.SnapshotEvery > 0 && s.LastApplied >= s.Log[0].Index+s.SnapshotEvery {
		s.Snapshot = s.Machine.Snapshot()
		s.Log = slices.Clone(s.Log[s.LastApplied-s.Log[0].Index:]) // the compacted log is persisted together with the next entry
	}
}

func (s *tickingRaft) install(from node.ID, m paper.InstallSnapshot) {
	if s.has(m.LastIncludedIndex, m.LastIncludedTerm) {
		s.commit(m.LastIncludedIndex)
	} else {
		s.Snapshot = m.Data
		s.Log = []paper.Entry{{Index: m.LastIncludedIndex, Term: m.LastIncludedTerm}}
		s.Persist()
		s.loadSnapshot()
	}
	s.Env.Send(from, paper.AppendEntriesReply{Term: m.Term, Success: true, MatchIndex: m.LastIncludedIndex})
}

func (s *tickingRaft) loadSnapshot() {
	if len(s.Snapshot) == 0 {
		return
	}
	if err := s.Machine.Restore(s.Snapshot); err != nil {
		panic(err)
	}
	s.CommitIndex = s.Log[0].Index
	s.LastApplied = s.Log[0].Index
}

func (s *tickingRaft) serve(from node.ID, r rsm.Request) {
	leases := func(f *progress) bool { return s.Env.Now() < f.confirmed+leaseTime }
	switch {
	case s.Role != node.LeaderRole:
		s.Machine.Redirect(from, r, s.Leader)
	case !r.ReadOnly:
		if s.Machine.Admit(from, r) {
			s.propose(r)
		}
	case s.Entry(s.CommitIndex).Term == s.CurrentTerm && s.majorityHas(leases):
		s.Machine.Read(from, r)
	default:
		s.Machine.Redirect(from, r, 0)
	}
}
