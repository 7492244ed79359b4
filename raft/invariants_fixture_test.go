package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// manualCluster is a three-server cluster whose state a test sets directly, in order to
// exercise Invariants.
type manualCluster struct {
	t       *testing.T
	checker *Invariants
	servers [4]*Server // indexed by server ID
	slow    bool       // if set, check leaves syncs pending
}

func newManualCluster(t *testing.T) *manualCluster {
	s := &manualCluster{t: t, checker: NewInvariants()}
	for id := node.ID(1); id <= 3; id++ {
		s.reboot(id)
		require.NoError(t, s.check(id))
	}
	return s
}

// reboot replaces a server with a new instance that has an empty state.
func (s *manualCluster) reboot(id node.ID) *Server {
	config := DefaultConfig(servers(3))
	config.CheckQuorum, config.PreVote = false, false // the clock never advances, so no server would grant a vote if these were enabled
	config.LearningRounds = 0                         // reconfigure adds servers without waiting for them
	s.servers[id] = New(newFakeEnv(id), config, &recorder{})
	s.servers[id].Start()
	return s.servers[id]
}

// check runs Invariants.Check on a server. It first makes the server's writes durable, unless
// s.slow is set.
func (s *manualCluster) check(id node.ID) error {
	r := s.servers[id]
	disk := &r.env.(*fakeEnv).disk
	for r.journal.flush(); !s.slow && disk.Syncs() > 0; r.journal.flush() {
		r.journal.synced(disk.EndSync(nil), nil)
	}
	return s.checker.Check(id, r)
}

// set restarts a server with the given role, term and log, and checks it. If the server becomes
// a leader, the other servers first vote for it. If it is already the leader of that term, only
// its log is replaced.
func (s *manualCluster) set(id node.ID, role Role, term Term, logTerms ...Term) *Server {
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
func (s *manualCluster) vote(candidate node.ID, term Term) {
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
func (s *manualCluster) reconfigure(configurations ...*Configuration) {
	s.t.Helper()
	for _, c := range configurations {
		s.servers[1].appendToLog(s.servers[1].log.lastIndex()+1, []Entry{{Term: s.servers[1].currentTerm, Configuration: c}})
	}
}

// commit sets a server's commit index, applies the entries, and checks the server.
func (s *manualCluster) commit(id node.ID, index Index) {
	s.t.Helper()
	s.servers[id].commit(index)
	require.NoError(s.t, s.check(id))
}

// lease makes the leader, server 1, act as if it held a read lease for one second.
func (s *manualCluster) lease() {
	s.t.Helper()
	r := s.servers[1]
	r.config.Reads, r.round = ReadLease, 1
	require.NoError(s.t, s.check(1))
	require.NoError(s.t, s.check(2))
	r.reads.acked, r.peers[0].round, r.reads.leaseUntil = 1, 1, time.Second
}

// snapshot makes a server save snap and then adopt it as its current snapshot.
func (s *manualCluster) snapshot(id node.ID, snap snapshot) {
	s.t.Helper()
	r := s.servers[id]
	r.saving = &saving{snapshot: snap}
	require.NoError(s.t, s.check(id))
	r.snapshot, r.saving = snap, nil
}

// loseLeaderContact advances a server's clock so that it has not heard from a leader recently.
func (s *manualCluster) loseLeaderContact(id node.ID) {
	s.t.Helper()
	s.servers[id].env.(*fakeEnv).now = time.Minute
	require.NoError(s.t, s.check(id))
}

// preVote makes a server a pre-candidate.
func (s *manualCluster) preVote(id node.ID) {
	s.t.Helper()
	s.servers[id].config.PreVote, s.servers[id].role = true, PreCandidate
	require.NoError(s.t, s.check(id))
}

// makeCandidate makes a server a candidate in the given term.
func (s *manualCluster) makeCandidate(id node.ID, term Term) {
	r := s.servers[id]
	r.role, r.currentTerm, r.votedFor = Candidate, term, id
}

// committed returns a cluster in which server 1 is the leader of term 2. Servers 1 and 2 store
// two committed entries, from terms 1 and 2, and server 3 stores only the first.
func committed(t *testing.T) *manualCluster {
	s := newManualCluster(t)
	s.set(2, Follower, 2, 1, 2)
	s.set(1, Leader, 2, 1, 2)
	s.set(3, Follower, 2, 1)
	s.commit(1, 2)
	return s
}
