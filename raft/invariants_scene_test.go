package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// scene is a cluster of three servers whose states the test sets directly, with
// Invariants.
type scene struct {
	t       *testing.T
	judge   *Invariants
	servers [4]*Server // by ID
	slow    bool       // whether the disks are slow
}

func newScene(t *testing.T) *scene {
	s := &scene{t: t, judge: NewInvariants()}
	for id := node.ID(1); id <= 3; id++ {
		s.reboot(id)
		require.NoError(t, s.check(id))
	}
	return s
}

// reboot gives a server a new state.
func (s *scene) reboot(id node.ID) *Server {
	config := DefaultConfig(servers(3))
	config.CheckQuorum, config.PreVote = false, false // no time passes here, so no server would grant a vote
	s.servers[id] = New(newFakeEnv(id), config, &recorder{})
	s.servers[id].Start()
	return s.servers[id]
}

// check calls Invariants.Check for a server. Its disk holds everything written, unless
// disks are slow.
func (s *scene) check(id node.ID) error {
	r := s.servers[id]
	disk := &r.env.(*fakeEnv).disk
	for r.journal.flush(); !s.slow && disk.Syncs() > 0; r.journal.flush() {
		r.journal.synced(disk.EndSync(nil), nil)
	}
	return s.judge.Check(id, r)
}

// set gives a server a state as if it had restarted with it, and checks it. All servers
// vote for a new leader. The leader of the same term only gets another log.
func (s *scene) set(id node.ID, role Role, term Term, logTerms ...Term) *Server {
	s.t.Helper()
	if r := s.servers[id]; role != Leader || r.role != Leader || r.currentTerm != term {
		s.reboot(id)
	}
	r := s.servers[id]
	r.log = logOf(logTerms...)
	r.journal.durable = r.log.lastIndex()
	if role == Leader && r.role != Leader {
		r.currentTerm = term
		require.NoError(s.t, s.check(id))
		s.vote(id, term)
	}
	r.role, r.currentTerm = role, term
	require.NoError(s.t, s.check(id))
	return r
}

// vote makes all servers vote for a candidate, and checks them.
func (s *scene) vote(candidate node.ID, term Term) {
	s.t.Helper()
	for _, id := range []node.ID{candidate, 1, 2, 3} {
		r := s.servers[id]
		if id == candidate || r.currentTerm < term {
			r.role, r.currentTerm, r.votedFor = Follower, term, candidate
			require.NoError(s.t, s.check(id))
		}
	}
}

// reconfigure appends configurations to the log of the leader, server 1.
func (s *scene) reconfigure(configurations ...*Configuration) {
	s.t.Helper()
	for _, c := range configurations {
		s.servers[1].appendToLog(s.servers[1].log.lastIndex()+1, []Entry{{Term: s.servers[1].currentTerm, Configuration: c}})
	}
}

// commit sets a server's commit index, applies the entries, and checks the server.
func (s *scene) commit(id node.ID, index Index) {
	s.t.Helper()
	s.servers[id].commit(index)
	require.NoError(s.t, s.check(id))
}

// lease gives server 1, the leader, a lease that supposedly lasts a second.
func (s *scene) lease() {
	s.t.Helper()
	r := s.servers[1]
	r.config.Reads, r.reads.round = ReadLease, 1
	require.NoError(s.t, s.check(1))
	require.NoError(s.t, s.check(2))
	r.reads.acked, r.peers[0].round, r.reads.leaseUntil = 1, 1, time.Second
}

// snapshot makes a server use a snapshot that it has saved.
func (s *scene) snapshot(id node.ID, snap snapshot) {
	s.t.Helper()
	r := s.servers[id]
	r.saving = &saving{snapshot: snap}
	require.NoError(s.t, s.check(id))
	r.snapshot, r.saving = snap, nil
}

// letDown makes a server not hear from a leader for a long time.
func (s *scene) letDown(id node.ID) {
	s.t.Helper()
	s.servers[id].env.(*fakeEnv).now = time.Minute
	require.NoError(s.t, s.check(id))
}

// preVote makes a server ask for pre-votes.
func (s *scene) preVote(id node.ID) {
	s.t.Helper()
	s.servers[id].config.PreVote, s.servers[id].role = true, PreCandidate
	require.NoError(s.t, s.check(id))
}

// stand makes a server a candidate.
func (s *scene) stand(id node.ID, term Term) {
	r := s.servers[id]
	r.role, r.currentTerm, r.votedFor = Candidate, term, id
}

// committed is a scene in which server 1, leader of term 2, and server 2 have the log
// 1, 2, which is committed. Server 3 is behind.
func committed(t *testing.T) *scene {
	s := newScene(t)
	s.set(2, Follower, 2, 1, 2)
	s.set(1, Leader, 2, 1, 2)
	s.set(3, Follower, 2, 1)
	s.commit(1, 2)
	return s
}
