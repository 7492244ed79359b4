package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/play"
)

// opened is a run, at the position of a link.
type opened struct {
	*play.Run
	at play.Position
}

func open(t *testing.T, text string) opened {
	l, err := play.ParseLink(text)
	require.NoError(t, err)
	r, err := l.Record()
	require.NoError(t, err, text)
	at, err := r.Find(l.At)
	require.NoError(t, err, text)
	return opened{r, at}
}

// leaders returns the servers that consider themselves leaders at the position.
func (o opened) leaders() (all []string) {
	for i, turns := range o.Roles {
		role := node.NoRole
		for _, turn := range turns {
			if turn.At <= o.at.At {
				role = turn.Role
			}
		}
		if role == node.LeaderRole {
			all = append(all, o.Servers[i])
		}
	}
	return all
}

// answered counts the operations that clients called and had answered in a span of time.
func (o opened) answered(from, to time.Duration) (count int) {
	for _, op := range o.Operations(0, o.Length) {
		if op.Call > from && op.End < to && op.Outcome == linearizability.OutcomeOK.String() {
			count++
		}
	}
	return count
}

// mark returns the last mark of a kind before the position.
func (o opened) mark(kind string) (last play.Mark) {
	for _, m := range o.Marks {
		if m.Kind == kind && m.Event <= o.at.Event {
			last = m
		}
	}
	return last
}

// summaryOf runs a scenario with --json and returns the numbers about its queue.
func summaryOf(t *testing.T, scenario string, seed int) map[string]any {
	code, out, _ := call("run", scenario, "--protocol", "raft", "--seed", strconv.Itoa(seed), "--json")
	require.Equal(t, exitOK, code)
	var summary struct{ Queue map[string]any }
	require.NoError(t, json.Unmarshal([]byte(out), &summary))
	return summary.Queue
}

// electedAfterCrash checks that a server has just been elected, because the leader crashed.
func electedAfterCrash(t *testing.T, o opened) {
	crash, elected := o.mark("crash"), o.mark("election")
	assert.Equal(t, o.at.At, elected.At)
	assert.Less(t, elected.At-crash.At, 600*time.Millisecond)
	assert.NotEqual(t, crash.Server, elected.Server)
	assert.Len(t, o.leaders(), 1)
}

// TestLessonsShowTheSameForAnySeed checks what the lessons of the course describe.
func TestLessonsShowTheSameForAnySeed(t *testing.T) {
	testflags.OnlySlow(t)
	for seed := 1; seed <= testflags.SlowAmount(3, 10); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			link := func(format string) opened { return open(t, fmt.Sprintf(format, seed)) }

			o := link("lossy/raft/%d?at=3s")
			lost := 0
			for _, e := range o.Detail(o.at.Event-500, o.at.Event+1000).Events {
				if e.Kind == "dropped" && e.At > o.at.At-12*time.Millisecond && e.At < o.at.At+28*time.Millisecond {
					lost++
				}
			}
			assert.NotZero(t, lost, "lesson 2: no message is lost in the window")

			o = link("leader-crash/raft/%d?at=election:2")
			electedAfterCrash(t, o)
			asked := o.mark("vote")
			assert.Less(t, o.at.At-asked.At, 12*time.Millisecond, "lesson 5: the votes are before the window")

			o = link("rolling-restart/raft/%d")
			elections := 0
			for _, m := range o.Marks {
				if m.Kind == "election" {
					elections++
				}
			}
			assert.Len(t, o.Faults, 5)
			assert.Greater(t, elections, 1, "lesson 6: no leader crashes")
			assert.Less(t, elections, 6, "lesson 6: no follower crashes")

			o = link("minority-partition/raft/%d?at=end:2")
			elected := o.mark("election")
			assert.Greater(t, elected.At, o.Faults[1].Start, "lesson 8: the second partition elects no leader")
			o = link("majority-partition/raft/%d")
			assert.Zero(t, o.answered(o.Faults[0].Start, o.Faults[0].End), "lesson 8: clients are answered")

			assert.NotZero(t, summaryOf(t, "queue-slow-consumer", seed)["refused"], "queue lesson 2: no acknowledgement is refused")

			o = link("queue-failover/raft/%d")
			assert.Len(t, o.Faults, 2, "queue lesson 3")
		})
	}
}

func TestPositionOfTheDiagram(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	code, _, complaint := call("run", "leader-crash", "--seed", "5", "--out", dir, "--at", "election:2")
	require.Equal(t, exitOK, code, complaint)
	picture, err := os.ReadFile(dir + "/leader-crash-raft-5-spacetime.svg")
	require.NoError(t, err)
	assert.Contains(t, string(picture), "2.375903958s")
	// No failover follows the given time, so the sequence diagram shows a write.
	code, _, complaint = call("run", "leader-crash", "--seed", "5", "--out", dir, "--at", "11s")
	require.Equal(t, exitOK, code, complaint)
	picture, err = os.ReadFile(dir + "/leader-crash-raft-5-sequence.svg")
	require.NoError(t, err)
	assert.Contains(t, string(picture), "One write with five servers")
	for _, wrong := range []string{"election:0", "soon", "election:99"} {
		code, _, complaint = call("run", "leader-crash", "--seed", "5", "--out", dir, "--at", wrong)
		assert.Equal(t, exitUsage, code, wrong)
		assert.Contains(t, complaint, "--at", wrong)
	}
}
