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

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// opened is a recorded run, together with the position that its link specifies.
type opened struct {
	*recording.Run
	at recording.Position
}

func open(t *testing.T, text string) opened {
	l, err := recording.ParseLink(text)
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

// completed counts the operations that started and successfully completed between from and to.
func (o opened) completed(from, to time.Duration) (count int) {
	for _, op := range o.Operations(0, o.Length) {
		if op.Call > from && op.End < to && op.Outcome == linearizability.OutcomeOK.String() {
			count++
		}
	}
	return count
}

// mark returns the last event marker of the given kind at or before the position.
func (o opened) mark(kind string) (last recording.Mark) {
	for _, m := range o.Marks {
		if m.Kind == kind && m.Event <= o.at.Event {
			last = m
		}
	}
	return last
}

// summaryOf runs a scenario with --json and returns its queue statistics.
func summaryOf(t *testing.T, scenario string, seed int) map[string]any {
	code, out, _ := call("run", scenario, "--protocol", "raft", "--seed", strconv.Itoa(seed), "--json")
	require.Equal(t, exitOK, code)
	var summary struct{ Queue map[string]any }
	require.NoError(t, json.Unmarshal([]byte(out), &summary))
	return summary.Queue
}

// electedAfterCrash checks that a new leader has just been elected to replace one that crashed.
func electedAfterCrash(t *testing.T, o opened) {
	crash, elected := o.mark("crash"), o.mark("election")
	assert.Equal(t, o.at.At, elected.At)
	assert.Less(t, elected.At-crash.At, 600*time.Millisecond)
	assert.NotEqual(t, crash.Server, elected.Server)
	assert.Len(t, o.leaders(), 1)
}

// The behaviour that the course's lessons describe must occur whichever seed the reader uses.
func TestLessonClaimsHoldForAnySeed(t *testing.T) {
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
			assert.NotZero(t, lost, "lesson 2: a message must be lost within the displayed window")

			o = link("leader-crash/raft/%d?at=election:2")
			electedAfterCrash(t, o)
			asked := o.mark("vote")
			assert.Less(t, o.at.At-asked.At, 12*time.Millisecond, "lesson 5: the votes must fall within the displayed window")

			o = link("rolling-restart/raft/%d")
			elections := 0
			for _, m := range o.Marks {
				if m.Kind == "election" {
					elections++
				}
			}
			assert.Len(t, o.Faults, 5)
			assert.Greater(t, elections, 1, "lesson 6: a leader must crash")
			assert.Less(t, elections, 6, "lesson 6: a follower must crash")

			o = link("minority-partition/raft/%d?at=end:2")
			elected := o.mark("election")
			assert.Greater(t, elected.At, o.Faults[1].Start, "lesson 8: the second partition must cause an election")
			o = link("majority-partition/raft/%d")
			assert.Zero(t, o.completed(o.Faults[0].Start, o.Faults[0].End), "lesson 8: no operation may complete during the partition")

			assert.NotZero(t, summaryOf(t, "queue-slow-consumer", seed)["refused"], "queue lesson 2: an acknowledgement must be rejected")

			o = link("queue-failover/raft/%d")
			assert.Len(t, o.Faults, 2, "queue lesson 3")
		})
	}
}

func TestAtFlagSelectsTimeShownInDiagrams(t *testing.T) {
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
