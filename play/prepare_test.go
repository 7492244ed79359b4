package play

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
)

// After an action, the engine may continue a recording that it prepared earlier. The result must equal a
// fresh recording of the same link.
func TestContinuedRunsMatchFreshRecordings(t *testing.T) {
	testflags.OnlySlow(t)
	compareContinuedRuns(t, 6)
}

func TestManyContinuedRunsMatchFreshRecordings(t *testing.T) {
	testflags.OnlyExhaustive(t)
	compareContinuedRuns(t, 60)
}

func compareContinuedRuns(t *testing.T, runs int) {
	links := []string{
		"playground/raft/1?v=8", "swarm/raft/3?v=8", "duels/synod/2?v=8", "steady/paxos/2?v=8", "queue-steady/raft/1?v=8", "swarm/paxos/4?v=8",
		"leader-crash/raft/7?v=8", "lossy/paxos/5?v=8", "rolling-restart/raft/6?v=8", "queue-swarm/paxos/2?v=8", "transactions/raft/1?v=8", "swarm/raft/62?v=8",
	}
	draw, continued := rand.New(rand.NewPCG(1, 0)), 0
	for number := range runs {
		var e Engine
		link := links[number%len(links)]
		if number >= len(links) {
			link = strings.Replace(link, "?", fmt.Sprintf("%d?", number), 1) // vary the seed
		}
		for range 1 + number%3 {
			before := call[recording.Recording](t, &e, "run", map[string]any{"link": link, "soon": true})
			at := draw.N(before.Length)
			for call[workProgress](t, &e, "work", map[string]any{"link": link, "at": at}).More {
			}
			q := request{Kind: actions[draw.IntN(len(actions))].Kind, Server: draw.IntN(3), Peer: 3, OneWay: number%2 == 0}
			if q.Kind == "request" {
				q.Server = len(before.Servers)
			}
			prepared := len(e.prepared)
			answer, err := e.Call("act", asJSON(t, map[string]any{"link": link, "at": at, "action": q, "soon": true}))
			if err != nil {
				require.ErrorContains(t, err, "wipe") // the disk is already being wiped
				continue
			}
			if len(e.prepared) < prepared {
				continued++
			}
			var after recording.Recording
			require.NoError(t, json.Unmarshal(answer, &after))
			link = after.Link
		}
		l, err := recording.ParseLink(link)
		require.NoError(t, err)
		fresh, err := l.Record()
		require.NoError(t, err)
		now := (&e).kept(t, link)
		require.Equal(t, fresh.Fingerprint, now.Fingerprint, link)
		requireSame(t, fresh.Recording, now.Recording, link)
		some := draw.Uint64N(fresh.Events)
		requireSame(t, fresh.Detail(some, some+200), now.Detail(some, some+200), link)
	}
	assert.Positive(t, continued, "no prepared recording was used")
}

// requireSame compares large values as JSON, and reports only the first difference.
func requireSame(t *testing.T, want, got any, link string) {
	a, b := string(asJSON(t, want)), string(asJSON(t, got))
	if a == b {
		return
	}
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	from := max(i-200, 0)
	require.Equal(t, a[from:min(i+100, len(a))], b[from:min(i+100, len(b))], link)
}

func asJSON(t *testing.T, value any) []byte {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return text
}

// TestIncrementalRecording requests the beginning of a run, and then the remainder in chunks.
func TestIncrementalRecording(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	ask := map[string]any{"link": "leader-crash/raft/7?v=8&at=election", "soon": true}
	begin := call[recording.Recording](t, &e, "run", ask)
	assert.Greater(t, begin.Recorded, begin.Position.At)
	assert.Equal(t, "unknown", begin.Verdict)
	var end workProgress
	for end.Recording == nil {
		end = call[workProgress](t, &e, "work", ask)
		require.True(t, end.More)
	}
	assert.Zero(t, end.Recording.Recorded)
	assert.Equal(t, "ok", end.Recording.Verdict)
	assert.Equal(t, begin.Length, end.Recording.Length)

	// Removing a fault must work even if the engine has not started the run.
	ask = map[string]any{"link": "leader-crash/raft/7?v=8&faults=crash,start=1s,target=S1", "index": 1, "soon": true}
	without := call[recording.Recording](t, new(Engine), "remove", ask)
	assert.Equal(t, "leader-crash/raft/7?v=8", without.Link)
}
