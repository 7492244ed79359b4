package play

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

type actArguments struct {
	Link   string        `json:"link"`
	At     time.Duration `json:"at"`
	Action request       `json:"action"`
}

// An action must not change any event that precedes it. The test performs every user action, in runs that
// order simultaneous events randomly and in runs that do not.
func TestActionsPreserveEarlierEvents(t *testing.T) {
	testflags.OnlySlow(t)
	checkEarlierEventsUnchanged(t, false)
}

func TestActionsPreserveEarlierEventsInEveryRun(t *testing.T) {
	testflags.OnlyExhaustive(t)
	checkEarlierEventsUnchanged(t, true)
}

// checkEarlierEventsUnchanged performs each action in one of five runs, or in all of them if inAll is set.
func checkEarlierEventsUnchanged(t *testing.T, inAll bool) {
	var e Engine
	links := []string{"steady/raft/7?v=8", "swarm/raft/3?v=8", "swarm/paxos/4?v=8", "queue-steady/raft/1?v=8", "duels/synod/2?v=8"}
	for number, link := range links {
		before := call[recording.Recording](t, &e, "run", map[string]string{"link": link})
		for i, a := range actions {
			if i%len(links) != number && !inAll {
				continue
			}
			at := before.Length * time.Duration(i+1) / time.Duration(len(actions)+1)
			q := request{Kind: a.Kind, Server: i % 3, Peer: (i + 1) % 3, OneWay: i%2 == 0}
			if a.Target == "client" {
				q.Server = len(before.Servers)
			}
			past := (&e).kept(t, link)
			after := call[recording.Recording](t, &e, "act", actArguments{link, at, q})
			now := (&e).kept(t, after.Link)
			same := 0
			for same < len(past.CloseUp.Events) && same < len(now.CloseUp.Events) && past.CloseUp.Events[same].String() == now.CloseUp.Events[same].String() {
				same++
			}
			require.GreaterOrEqual(t, uint64(same), past.EventAt(min(at, past.Result.Scenario.Duration-1)), "%s: %s at %v", link, a.Kind, at)
			first := now.Detail(uint64(same+1), uint64(same+1)).Events[0]
			assert.True(t, strings.HasPrefix(first.Text, "begins: "), "%s: %s at %v: %v", link, a.Kind, at, first)
		}
	}
}

func (e *Engine) kept(t *testing.T, link string) *recording.Run {
	l, err := recording.ParseLink(link)
	require.NoError(t, err)
	cached, err := e.run(l)
	require.NoError(t, err)
	return cached.recordAll()
}

func TestSavedFilesReproduceRun(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	for _, link := range []string{"leader-crash/raft/7?v=8", "swarm/raft/3?v=8", "swarm/paxos/4?v=8"} {
		r := call[recording.Recording](t, &e, "act", actArguments{link, time.Second, request{Kind: "crash", Server: 1}})
		r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 1500 * time.Millisecond, request{Kind: "restart", Server: 1}})
		s, err := lab.ByName(r.Scenario)
		require.NoError(t, err)
		p, err := lab.ProtocolByName(r.Protocol)
		require.NoError(t, err)
		var seed uint64
		require.NoError(t, json.Unmarshal([]byte(r.Seed), &seed))

		dir := t.TempDir()
		write := func(as string) string {
			saved := call[savedFile](t, &e, "save", map[string]string{"link": r.Link, "as": as})
			path := filepath.Join(dir, saved.Name)
			require.NoError(t, os.WriteFile(path, []byte(saved.Text), 0o644))
			return path
		}
		scheduled, err := s.WithScheduleFile(write("schedule"))
		require.NoError(t, err)
		assert.Equal(t, r.Fingerprint, fmt.Sprintf("%016x", lab.Run(scheduled, p, seed).Fingerprint))

		replay, err := lab.ReadReplayFile(write("replay"))
		require.NoError(t, err)
		assert.Equal(t, r.Fingerprint, fmt.Sprintf("%016x", replay.Run(s, p).Fingerprint))
	}
}

func TestRestartActionEndsCrashFault(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	const link = "steady/raft/1?v=8"
	r := call[recording.Recording](t, &e, "act", actArguments{link, time.Second, request{Kind: "crash", Server: 1}})
	r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 2 * time.Second, request{Kind: "restart", Server: 1}})
	up := func(r recording.Recording) (changes []string) {
		for _, turn := range r.Roles[1] {
			if last := len(changes) - 1; last < 0 || changes[last] != fmt.Sprint(turn.Up) {
				changes = append(changes, fmt.Sprint(turn.Up))
			}
		}
		return changes
	}
	assert.Equal(t, []string{"true", "false", "true"}, up(r))
	assert.Equal(t, "ok", r.Verdict)
	require.Len(t, r.Faults, 2)
	r = call[recording.Recording](t, &e, "remove", map[string]any{"link": r.Link, "index": 2})
	assert.Equal(t, []string{"true", "false"}, up(r))
	r = call[recording.Recording](t, &e, "remove", map[string]any{"link": r.Link, "index": 1})
	assert.Equal(t, link, strings.Split(r.Link, "&")[0])
	assert.Empty(t, r.Faults)
	_, err := e.Call("remove", []byte(`{"link":"leader-crash/raft/7?v=8","index":1}`))
	assert.ErrorContains(t, err, "only faults that you added can be removed")
}

func TestRecordedFaultsListAffectedLinks(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	r := call[recording.Recording](t, &e, "act", actArguments{"steady/raft/1?v=8", time.Second, request{Kind: "cut", Server: 1, Peer: 2, OneWay: true}})
	assert.Equal(t, [][2]int{{1, 2}}, r.Faults[0].Links)
	r = call[recording.Recording](t, &e, "run", map[string]string{"link": "steady/raft/1?v=8&faults=partition,start=1s,end=2s,side=S1+S2+S3+S4"})
	assert.Equal(t, [][2]int{{0, 4}, {1, 4}, {2, 4}, {3, 4}, {4, 0}, {4, 1}, {4, 2}, {4, 3}}, r.Faults[0].Links)
}

// The player draws a wall, its symbol for a partition, only across links that a fault cuts. In the
// recording, such a fault has ByType set to false.
func TestOnlyCutLinksAreDrawnAsPartitions(t *testing.T) {
	testflags.OnlySlow(t)
	for fault, isWall := range map[string]bool{
		"partition,side=S4": true, "slow-network,target=S4,latency=25ms": false, "echo,probability=0.1,delay=25ms": false,
	} {
		var e Engine
		r := call[recording.Recording](t, &e, "run", map[string]string{"link": "steady/raft/1?v=8&faults=" + fault + ",start=1s,end=2s"})
		assert.NotEmpty(t, r.Faults[0].Links, fault)
		assert.Equal(t, isWall, !r.Faults[0].ByType, fault)
	}
}

func TestRecordedRecoveryListsRepairedLinks(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	r := call[recording.Recording](t, &e, "act", actArguments{"steady/raft/1?v=8", time.Second, request{Kind: "cut", Server: 1, Peer: 2}})
	r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 2 * time.Second, request{Kind: "heal", Server: 2, Peer: 1, OneWay: true}})
	assert.Equal(t, sim.PartLinks, r.Faults[1].Repairs)
	assert.Equal(t, [][2]int{{2, 1}}, r.Faults[1].Links)
	r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 3 * time.Second, request{Kind: "reconnect", Server: 1}})
	assert.Len(t, r.Faults[2].Links, 8)
}

// TestPlayground sends requests, crashes the leader, and sends another request, as a student would.
func TestPlayground(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		var e Engine
		r := call[recording.Recording](t, &e, "run", map[string]string{"link": "playground/" + protocol + "/1?v=8"})
		require.Equal(t, "ok", r.Verdict, r.Failure)
		assert.Less(t, r.Events, uint64(10_000))
		ask := request{Kind: "request", Server: len(r.Servers)}
		var leader int
		for _, m := range r.Marks {
			if m.Kind == "election" {
				leader = m.Server
			}
		}
		for i := range 4 {
			r = call[recording.Recording](t, &e, "act", actArguments{r.Link, time.Duration(i+1) * time.Second, ask})
		}
		r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 5 * time.Second, request{Kind: "crash", Server: leader}})
		r = call[recording.Recording](t, &e, "act", actArguments{r.Link, 7 * time.Second, ask})
		require.Equal(t, "ok", r.Verdict, r.Failure)
		d := call[recording.Detail](t, &e, "detail", map[string]any{"link": r.Link, "first": r.Events, "last": r.Events})
		require.Len(t, d.Operations, 5)
		for _, o := range d.Operations {
			assert.Equal(t, "ok", o.Outcome)
		}
		var texts []string
		for _, entry := range d.Entries {
			texts = append(texts, entry.Entry.Text)
		}
		assert.Regexp(t, `k\d←v\d`, strings.Join(texts, " "))
		assert.NotContains(t, strings.Join(texts, " "), ":")
	}
}

// The recording of a partition that targets the leader must list the leader's links, even though the leader
// is not known until the run executes.
func TestRecordedPartitionIncludesLinksOfLeader(t *testing.T) {
	testflags.OnlySlow(t)
	var e Engine
	r := call[recording.Recording](t, &e, "run", map[string]string{"link": "steady/raft/1?v=8&faults=partition,start=1s,end=2s,side=leader"})
	leader := -1
	for server, turns := range r.Roles {
		for _, turn := range turns {
			if turn.Role == node.LeaderRole && turn.At < time.Second {
				leader = server
			}
		}
	}
	require.Len(t, r.Faults[0].Links, 8)
	for _, link := range r.Faults[0].Links {
		assert.Contains(t, link, leader)
	}
}

func TestStoppedRunRejectsLaterActions(t *testing.T) {
	const link = "sandbox/raft/1?v=8&faults=wipe,start=301ms,end=801ms,target=S2"
	act := func(at time.Duration) error {
		_, err := new(Engine).Call("act", fmt.Appendf(nil, `{"link": %q, "at": %d, "action": {"kind": "request", "server": 5}}`, link, at))
		return err
	}
	assert.NoError(t, act(700*time.Millisecond))
	assert.ErrorContains(t, act(801*time.Millisecond+1), "the Raft run has stopped")
}
