package grading_test

import (
	"html"
	"os"
	"regexp"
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

// voteForAll grants its vote to every candidate in its current term.
type voteForAll struct{ *raft.Server }

// Receive implements node.Handler.
func (s voteForAll) Receive(from node.ID, m node.Message) {
	if ask, ok := m.(paper.RequestVote); ok && ask.Term == s.CurrentTerm {
		s.Env.Send(from, paper.RequestVoteReply{Term: ask.Term, VoteGranted: true})
		return
	}
	s.Server.Receive(from, m)
}

// For a failing solution, the grader produces a short timeline and an HTML page.
func TestCounterexample(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	wrong := raftgrader.Exercise.Parts(func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		return voteForAll{raft.New(env, servers, machine, snapshotEvery).(*raft.Server)}
	})[0].Try()
	var shown *grading.Counterexample
	require.ErrorAs(t, wrong, &shown)
	t.Log(shown)
	assert.Regexp(t, `One Vote in Each Term: S\d votes for S\d in term 1, but has already voted for S\d`, shown.Text)
	assert.Contains(t, shown.Text, "(Figure 2, State; RequestVote, rule 2)")
	assert.Regexp(t, `receives: +RequestVote{Term: 1, LastLogIndex: 0, LastLogTerm: 0} from S\d`, shown.Text)
	assert.Regexp(t, `sends: +RequestVoteReply{Term: 1, VoteGranted: true} to S\d`, shown.Text)
	assert.Contains(t, shown.Text, "Violation in the first failing run: Election Safety: ")
	assert.Less(t, strings.Count(shown.Text, "\n"), 20)
	assert.FileExists(t, shown.Page)
}

// acceptsStaleReplies treats a reply from an earlier term as an acknowledgement of its current entries.
type acceptsStaleReplies struct{ *raft.Server }

// Receive implements node.Handler.
func (s acceptsStaleReplies) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(paper.AppendEntriesReply); ok && reply.Term < s.CurrentTerm {
		reply.Term = s.CurrentTerm
		m = reply
	}
	s.Server.Receive(from, m)
}

// The stale-reply mistake appears only when the grader controls message delivery. The HTML page must mark
// the incorrect step.
func TestCounterexamplePageHighlightsIncorrectStep(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	wrong := raftgrader.Exercise.Parts(func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		return acceptsStaleReplies{raft.New(env, servers, machine, snapshotEvery).(*raft.Server)}
	})[1].Try()
	var shown *grading.Counterexample
	require.ErrorAs(t, wrong, &shown)
	page, err := os.ReadFile(shown.Page)
	require.NoError(t, err)
	wrongStep := regexp.MustCompile(`(?m)^ *(\d+)\. (.*)   <- incorrect step$`).FindStringSubmatch(shown.Text)
	require.NotNil(t, wrongStep, shown.Text)
	assert.Contains(t, string(page), "Step "+wrongStep[1]+" is incorrect")
	assert.Contains(t, html.UnescapeString(string(page)), `<li class="forbidden">`+wrongStep[2]+"</li>")
	assert.Equal(t, strings.Count(string(page), "(sent in step"), strings.Count(string(page), `<line class="message"`))
	assert.Equal(t, 1, strings.Count(string(page), `<li class="forbidden">`))
}

// The report names the student's line, even though the panic occurs inside package rsm.
func TestPanicReportIdentifiesLineInSolution(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	wrong := raftgrader.Exercise.Parts(func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		s := raft.New(env, servers, machine, snapshotEvery).(*raft.Server)
		s.Machine = nil
		return s
	})[0].Try()
	require.Error(t, wrong)
	assert.Regexp(t, `panics \(in raft.go:\d+\): runtime error: invalid memory address`, wrong.Error())
}

// skipsSnapshots ignores a snapshot if its log already reaches the snapshot's index, without comparing terms.
type skipsSnapshots struct{ *raft.Server }

// Receive implements node.Handler.
func (s skipsSnapshots) Receive(from node.ID, m node.Message) {
	if snapshot, ok := m.(paper.InstallSnapshot); ok && snapshot.Term == s.CurrentTerm && snapshot.LastIncludedIndex <= s.LastEntry().Index {
		s.Env.SetTimer(paper.ElectionTimer, paper.MaxElectionTimeout)
		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm, Success: true, MatchIndex: snapshot.LastIncludedIndex})
		return
	}
	s.Server.Receive(from, m)
}

// The grader also detects a mistake that violates only liveness.
func TestGraderDetectsServerThatNeverCatchesUp(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	t.Chdir(t.TempDir())
	wrong := raftgrader.Exercise.Parts(func(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) node.Handler {
		return skipsSnapshots{raft.New(env, servers, machine, snapshotEvery).(*raft.Server)}
	})[3].Try()
	var shown *grading.Counterexample
	require.ErrorAs(t, wrong, &shown)
	t.Log(shown)
	assert.Regexp(t, `Left Behind: entry \d+ is committed, but after .* without faults, S\d has applied entries only up to \d+`, shown.Text)
	assert.Regexp(t, `(?m)^ *\d+\. No more faults occur: [^;]*$`, shown.Text)
	assert.FileExists(t, shown.Page)
}
