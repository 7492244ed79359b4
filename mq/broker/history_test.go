package broker

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/raft"
)

// This test generates histories by applying commands, changing leaders and restoring random
// earlier states. Two histories must contradict each other exactly when neither of their full
// logs is a prefix of the other.
func TestHistoriesContradictUnlessOneIsPrefix(t *testing.T) {
	type replica struct {
		history
		log []int
	}
	r := rand.New(rand.NewPCG(1, 2))
	all := []replica{{}}
	for command := range 200 {
		next := all[len(all)-1]
		term := next.Term + uint64(r.IntN(5)/4)
		if r.IntN(8) == 0 {
			next = all[r.IntN(len(all))]
			term = next.Term + 1
		}
		next.add(term, fmt.Append(nil, command), time.Duration(command))
		next.log = append(slices.Clip(next.log), command)
		all = append(all, next)
	}
	for _, a := range all {
		for _, b := range all {
			common := min(len(a.log), len(b.log))
			if want := !slices.Equal(a.log[:common], b.log[:common]); a.contradicts(b.history) != want {
				t.Fatalf("contradicts is %v for the logs %v and %v", !want, a.log, b.log)
			}
		}
	}
}

func TestHistoryComparisonAfterOldCheckpointsAreDropped(t *testing.T) {
	var h history
	var earlier []history
	for command := range uint64(4 * maxCheckpoints) {
		earlier = append(earlier, h)
		h.add(command/2, nil, time.Duration(command/3))
	}
	require.Len(t, h.Leaders, maxCheckpoints)
	for _, e := range earlier {
		require.False(t, h.contradicts(e) || e.contradicts(h), "after %d commands", e.End.Commands)
		undone, restored := e, e
		undone.add(e.Term+1, []byte("before a restore"), e.End.Time)
		require.Equal(t, undone.End.Commands > 2*maxCheckpoints, h.contradicts(undone), "after %d commands", e.End.Commands)
		restored.add(e.Term+1, []byte("after a restore"), h.End.Time)
		require.True(t, h.contradicts(restored) && restored.contradicts(h), "after %d commands", e.End.Commands)
	}
}

func TestHistorySurvivesSnapshotAndRestore(t *testing.T) {
	m := &hashedMachine{queueMachine: mq.New()}
	declare := mq.Encode(mq.DeclareQueue{Queue: "q"})
	m.Apply(m.Stamp(declare, 1, 1))
	old := m.Snapshot()
	require.Equal(t, m.queueMachine.Snapshot(), old, "the snapshot must be readable by older releases")

	m.Apply(m.Stamp(firstCommand("ID"), 1, 2))
	m.Apply(m.Stamp(declare, 1, 3))
	m.Apply(m.Stamp(declare, 7002, 4))
	assert.EqualValues(t, 7002, m.history.Term)
	assert.Len(t, m.history.Leaders, 2)
	assert.EqualValues(t, 3-1, m.history.End.Time, "only the time between the commands of term 1 must be included")

	restored := &hashedMachine{queueMachine: mq.New()}
	require.NoError(t, restored.RestoreBlobs(m.SnapshotBlobs()))
	assert.Equal(t, m.history, restored.history)
	assert.Equal(t, m.Snapshot(), restored.Snapshot())
	require.NoError(t, restored.Restore(old))
	assert.Zero(t, restored.history)
}

func FuzzRestoreHistory(f *testing.F) {
	m := &hashedMachine{queueMachine: mq.New()}
	m.Apply(firstCommand("ID"))
	snapshot := m.Snapshot()
	for _, length := range []int{0, 1, 20, len(snapshot) - 1, len(snapshot)} {
		f.Add(snapshot[:length])
	}
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		restored := &hashedMachine{queueMachine: mq.New()}
		if restored.Restore(snapshot) != nil {
			require.Zero(t, restored.history)
		}
		require.False(t, restored.history.contradicts(restored.history))
	})
}

// startAlone starts a single-server cluster.
func startAlone(t *testing.T, protocol, dir string) *Server {
	l, err := host.Listen("")
	require.NoError(t, err)
	s, err := Start(Config{ID: 1, Dir: dir, Listener: l, Peers: map[node.ID]string{1: l.Addr().String()}, Protocol: protocol})
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Stop() })
	return s
}

// awaitHistory waits until the server has recorded an applied command in its history.
func awaitHistory(t *testing.T, s *Server) {
	require.Eventually(t, func() (begun bool) {
		s.host.Do(func(node.Handler) { begun = !s.member.applied.history.isEmpty() })
		return begun
	}, time.Minute, time.Millisecond)
}

// After a restart, Raft does not know its commit index, and would vote for any log with a higher
// last term. The server must still reject a candidate that is missing committed entries.
func TestCandidateNeedsCommittedEntries(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startAlone(t, "raft", dir)
	awaitHistory(t, s)
	require.NoError(t, s.Stop())
	s = startAlone(t, "raft", dir)
	require.True(t, s.host.Do(func(node.Handler) {
		p := s.member.protocol.(*raft.Server)
		s.member.Receive(2, identity{})
		s.member.Receive(2, raft.RequestVote{Term: 9, LastLogTerm: 8, LastLogIndex: 1, Transfer: true})
		assert.NotContains(t, p.String(), "vote=2")
		s.member.Receive(2, raft.RequestVote{Term: 9, LastLogTerm: 8, LastLogIndex: p.LastIndex(), Transfer: true})
		assert.Contains(t, p.String(), "vote=2")
	}))
}

func TestMoveAsideAdviceIsValidShellCommand(t *testing.T) {
	dir := t.TempDir() + "/my data"
	require.NoError(t, os.Mkdir(dir+".old", 0o700))
	assert.Regexp(t, `mv ['"].*/my data['"] ['"].*/my data\.old2['"]`, moveAsideAdvice(dir))
}

func TestLogMustMatchSavedHistory(t *testing.T) {
	t.Parallel()
	s := startAlone(t, "paxos", t.TempDir())
	awaitHistory(t, s)
	s.host.Do(func(node.Handler) { s.member.saved.End.Hash++ })
	require.ErrorContains(t, s.Stop(), "conflicts with the commands that it applied earlier")
}

// exitRecorder is an Env for server 1 that records the reason passed to Exit.
type exitRecorder struct {
	node.Env
	reason error
}

func (e *exitRecorder) ID() node.ID        { return 1 }
func (e *exitRecorder) Now() time.Duration { return 0 }
func (e *exitRecorder) Exit(reason error)  { e.reason = reason }

func TestCorruptServerDoesNotCountTowardsMajority(t *testing.T) {
	env := new(exitRecorder)
	m := &member{env: env, protocol: suspended{}, config: Config{Peers: map[node.ID]string{1: "", 2: "", 3: ""}}}
	m.incompatible = make(map[node.ID]*peer)
	m.saved.add(1, []byte("Wednesday"), 0)
	intact := greeting{Release: upgrade.Current}
	intact.History.add(1, []byte("Tuesday"), 0)
	damaged := intact
	damaged.Damaged = true

	m.classifyPeer(2, damaged.String())
	m.classifyPeer(3, intact.String())
	require.NoError(t, env.reason)
	m.classifyPeer(2, intact.String())
	require.ErrorContains(t, env.reason, "history conflicts with that of servers [2 3]")
}
