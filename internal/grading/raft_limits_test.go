package grading_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	raft "quorumlab/docs/exercises/grading/raft/solution"
	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading"
	raftgrader "quorumlab/internal/grading/raft"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
)

// batchingEnv truncates each AppendEntries message to a maximum number of entries.
type batchingEnv struct {
	node.Env
	most int
}

func (e batchingEnv) Send(to node.ID, m node.Message) {
	if a, ok := m.(paper.AppendEntries); ok {
		a.Entries = a.Entries[:min(len(a.Entries), e.most)]
		m = a
	}
	e.Env.Send(to, m)
}

// Sending is called by package disk for each outgoing message, and forwards the call to the grader's
// step checker.
func (e batchingEnv) Sending(to node.ID, m node.Message) {
	if watcher, ok := e.Env.(interface{ Sending(node.ID, node.Message) }); ok {
		watcher.Sending(to, m)
	}
}

func (batchingEnv) Saving() {}

// overcommitting advances commitIndex to the end of its own log, rather than to the last new entry. As leader,
// it resumes from matchIndex after a rejection.
type overcommitting struct{ *raft.Server }

func (s overcommitting) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case paper.AppendEntries:
		if m.Term >= s.CurrentTerm && m.PrevLogIndex == 0 {
			defer func() { s.CommitIndex = max(s.CommitIndex, min(m.LeaderCommit, s.LastEntry().Index)) }()
		}
	case paper.AppendEntriesReply:
		if !m.Success && s.Role == node.LeaderRole {
			s.NextIndex[from] = s.MatchIndex[from] + 1
		}
	}
	s.Server.Receive(from, m)
}

// The grader detects a mistake that appears only when a follower is more than one batch behind. The
// failing run is long, but its report must stay short.
func TestGraderDetectsMistakeBeyondBatchLimit(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	wrong := raftgrader.Exercise.Parts(func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		return overcommitting{raft.New(batchingEnv{env, 100}, servers, machine, snapshotEvery).(*raft.Server)}
	})[1].Try()
	require.ErrorContains(t, wrong, "What a Follower Commits")
	t.Log(wrong)
	assert.Contains(t, wrong.Error(), "similar steps omitted")
	assert.Less(t, strings.Count(wrong.Error(), "\n"), 70)
}

// A server may choose its own snapshot interval, provided that it takes snapshots at all.
func TestCustomSnapshotInterval(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	for every, want := range map[int]string{1: "", 20: "", 500: "", 0: "The Log Is Compacted"} {
		_, rule := raftgrader.Exercise.First("snapshots", func(env node.Env, servers []node.ID, machine rsm.StateMachine, _ int) node.Handler {
			return raft.New(env, servers, machine, every)
		}, 20)
		assert.Equal(t, want, rule, fmt.Sprint("a snapshot every ", every))
	}
}

// truncating truncates its log when the entry at PrevLogIndex conflicts.
type truncating struct {
	*raft.Server
	toCommitIndex bool // if false, it truncates only from the conflicting entry, which is correct
}

func (s truncating) Receive(from node.ID, m node.Message) {
	a, ok := m.(paper.AppendEntries)
	conflicts := ok && a.Term >= s.CurrentTerm && a.PrevLogIndex <= s.LastEntry().Index && s.Entry(a.PrevLogIndex).Term != a.PrevLogTerm
	s.Server.Receive(from, m)
	switch {
	case conflicts && s.toCommitIndex:
		s.Log = s.Log[:s.CommitIndex+1]
	case conflicts:
		s.Log = s.Log[:a.PrevLogIndex]
	}
}

func TestGraderDetectsIncorrectLogTruncation(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	for toCommitIndex, want := range map[bool]string{true: "Only Conflicts Remove Entries", false: ""} {
		_, rule := raftgrader.Exercise.FirstWrongStep("replication", func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
			return truncating{raft.New(env, servers, machine, snapshotEvery).(*raft.Server), toCommitIndex}
		}, 100)
		assert.Equal(t, want, rule)
	}
}
