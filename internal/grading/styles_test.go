package grading_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	paxos "quorumlab/docs/exercises/grading/paxos/solution"
	raft "quorumlab/docs/exercises/grading/raft/solution"
	"quorumlab/internal/grading"
	"quorumlab/internal/grading/cluster"
	paxosgrader "quorumlab/internal/grading/paxos"
	raftgrader "quorumlab/internal/grading/raft"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/testing/testflags"
)

// TestStyles checks that correct solutions in different styles lose no points. The slow tier performs a few
// of the runs, and -complete grades the solutions in full.
func TestStyles(t *testing.T) {
	grading.NotNow(t)
	if !*complete {
		testflags.OnlySlow(t)
	}
	for _, c := range []struct {
		name     string
		exercise *cluster.Exercise
		make     cluster.Maker
	}{
		{"raft", raftgrader.Exercise, raft.New},
		{"ticking-raft", raftgrader.Exercise, newTickingRaft},
		{"literal-raft", raftgrader.Exercise, newLiteralRaft},
		{"paxos", paxosgrader.Exercise, paxos.New},
		{"gossiping-paxos", paxosgrader.Exercise, newGossipingPaxos},
		{"quiet-paxos", paxosgrader.Exercise, newQuietPaxos},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !*complete {
				stage, rule, _ := c.exercise.FirstLoss(c.make, glance)
				assert.Empty(t, stage, rule)
				return
			}
			t.Chdir(t.TempDir())
			began := cputime.Total()
			report := grading.Grade(c.exercise.Parts(c.make))
			t.Logf("%v of CPU time: %v", cputime.Total()-began, report)
			assert.True(t, report.Done())
		})
	}
}
