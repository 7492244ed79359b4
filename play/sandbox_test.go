package play

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/node"
)

// beginning records a link's run up to the given time, and returns all its events.
func beginning(t *testing.T, link string, until time.Duration) (*recording.Run, recording.Detail) {
	t.Helper()
	l, err := recording.ParseLink(link)
	require.NoError(t, err)
	cached, err := new(Engine).run(l)
	require.NoError(t, err)
	r := cached.recordPast(until)
	return r, r.Detail(1, r.EventAt(until))
}

func leaderOf(t *testing.T, r *recording.Run) recording.Mark {
	t.Helper()
	i := slices.IndexFunc(r.Marks, func(m recording.Mark) bool { return m.Kind == "election" })
	require.GreaterOrEqual(t, i, 0)
	return r.Marks[i]
}

// lastInsight returns the last internal state that d reports for a server.
func lastInsight(d recording.Detail, server int) (last runrecord.InsightChange) {
	for _, in := range d.Insights {
		if in.Server == server {
			last = in
		}
	}
	return last
}

func TestSandboxUsesBasicRaft(t *testing.T) {
	r, d := beginning(t, "sandbox/raft/1?v=8", time.Second)
	for _, e := range d.Events {
		assert.Contains(t, []string{"", "RequestVote", "RequestVoteReply", "AppendEntries", "AppendEntriesReply", "election timer", "heartbeat timer", "flush timer"}, e.Name)
	}
	candidacies := slices.DeleteFunc(slices.Clone(r.Marks), func(m recording.Mark) bool { return m.Kind != "timeout" })
	assert.Len(t, candidacies, 1, "the first screen begins with a simple election")
}

// The timer deadlines, votes and matchIndex values that the player shows must agree with the run's events.
func TestDisplayedStateMatchesEvents(t *testing.T) {
	for protocol, timer := range map[string]string{"raft": "election timer", "paxos": "leader timer"} {
		for seed := range 3 {
			_, d := beginning(t, fmt.Sprintf("sandbox/%s/%d?v=8&faults=request,at=600ms,from=C1;crash,start=1s,target=leader", protocol, seed), 2*time.Second)
			now, expired, votes, next := make([]runrecord.InsightChange, 5), 0, 0, 0
			for i, e := range d.Events {
				if e.Kind == "expired" && e.Name == timer {
					expired++
					assert.Equal(t, e.At, now[e.Machine].Deadline, "%s, seed %d, event %d", protocol, seed, i+1)
				}
				for ; next < len(d.Insights) && d.Insights[next].Event <= i; next++ {
					in := d.Insights[next]
					now[in.Server], votes = in, max(votes, len(in.Votes))
					assert.LessOrEqual(t, in.Deadline-e.At, in.Timeout)
				}
			}
			assert.GreaterOrEqual(t, expired, 2)
			assert.Equal(t, 2, min(votes, 2), "a candidate counts its votes")
			leader := slices.IndexFunc(now, func(in runrecord.InsightChange) bool { return in.Followers != nil })
			require.GreaterOrEqual(t, leader, 0)
			if protocol == "raft" { // two no-ops and a command
				matched := slices.DeleteFunc(slices.Clone(now[leader].Followers), func(p node.Progress) bool { return p.Match != 3 || p.Next != 4 })
				assert.Len(t, matched, 3, "%+v", now[leader].Followers)
			}
		}
	}
}

// TestSyncedEntriesSurviveRestart crashes a follower at many different times. Every entry that the page shows as synced
// must survive the restart.
func TestSyncedEntriesSurviveRestart(t *testing.T) {
	for _, protocol := range []string{"raft", "paxos"} {
		link := "sandbox/" + protocol + "/1?v=8&faults=request,at=500ms,from=C1,to=leader"
		r, _ := beginning(t, link, 500*time.Millisecond)
		server, unsynced, synced := (leaderOf(t, r).Server+1)%5, 0, 0
		for at := 515 * time.Millisecond; at < 535*time.Millisecond; at += 900 * time.Microsecond {
			crash := fmt.Sprintf("%s;crash,start=%v,end=540ms,target=S%d", link, at, server+1)
			_, down := beginning(t, crash, 539*time.Millisecond)
			_, up := beginning(t, crash, 540*time.Millisecond)
			disk := lastInsight(down, server).Disk
			require.NotNil(t, disk)
			restarted := up.States[len(up.States)-1]
			require.Equal(t, server, restarted.Server)
			assert.LessOrEqual(t, disk.Stored, restarted.View.Last)
			assert.GreaterOrEqual(t, disk.Last, restarted.View.Last)
			assert.Equal(t, restarted.View.Term, disk.Term)
			if disk.Stored < disk.Last {
				unsynced++
			} else if disk.Last > 0 {
				synced++
			}
		}
		assert.NotZero(t, unsynced, protocol)
		assert.NotZero(t, synced, protocol)
	}
}

// TestWriteToBothLeaders partitions the network and sends a request to each leader. Only the leader with a
// majority responds.
func TestWriteToBothLeaders(t *testing.T) {
	for _, protocol := range []string{"raft", "paxos"} {
		var e Engine
		r, _ := beginning(t, "sandbox/"+protocol+"/1?v=8", 500*time.Millisecond)
		old := leaderOf(t, r).Server
		act := func(link string, at time.Duration, q request) recording.Recording {
			return call[recording.Recording](t, &e, "act", map[string]any{"link": link, "at": at, "action": q, "soon": true})
		}
		split := act("sandbox/"+protocol+"/1?v=8", 500*time.Millisecond, request{Kind: "split", Server: old, With: []int{(old + 1) % 5}})
		assert.Len(t, split.Faults[0].Links, 12)
		link := act(split.Link, 1500*time.Millisecond, request{Kind: "ask", Server: old}).Link
		link = act(link, 1600*time.Millisecond, request{Kind: "ask", Server: (old + 2) % 5}).Link
		_, d := beginning(t, link, 4*time.Second)
		require.Len(t, d.Operations, 2)
		assert.Equal(t, []string{"unknown", "ok"}, []string{d.Operations[0].Outcome, d.Operations[1].Outcome})
		for _, e := range d.Events {
			if e.Kind == "sent" && strings.Contains(e.Plain, "x←1") {
				assert.Equal(t, old, e.Peer)
			}
		}
	}
}

// A manual request adds a single operation to a closed-loop client, rather than starting another session.
func TestRequestAddsOneOperation(t *testing.T) {
	const link = "stale-lease-fixed/raft/1?v=8&faults=request,at=500ms,from=C1"
	_, d := beginning(t, link, 900*time.Millisecond)
	overlaps, end := 0, time.Duration(0)
	for _, o := range d.Operations {
		if o.Client == 0 {
			if o.Call < end {
				overlaps++
				assert.InDelta(t, 500*time.Millisecond, o.Call, float64(10*time.Millisecond))
			}
			end = max(end, o.End)
		}
	}
	assert.NotZero(t, overlaps)
}
