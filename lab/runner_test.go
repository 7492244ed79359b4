package lab_test

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestTest runs the swarm on package raft, as users do with their own implementations.
func TestTest(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers: 3,
		Server: func(env node.Env) node.Handler {
			return raft.New(env, raft.DefaultConfig([]node.ID{1, 2, 3}), rsm.NewKeyValue())
		},
		Seeds: testflags.Amount(2, 20),
	})
}

// TestTestWithAll uses the other options: several protocols, faults of a nemesis, a workload and a
// duration.
func TestTestWithAll(t *testing.T) {
	testflags.OnlySlow(t)
	lab.Test(t, lab.Scenario{
		Name:      "pauses",
		Protocols: lab.Protocols(),
		Servers:   5,
		Workload:  lab.CounterWorkload(),
		Faults: lab.Repeat("pause", lab.Often{Every: 500 * time.Millisecond, For: 100 * time.Millisecond}, 0,
			func(_ *rand.Rand, span sim.Span) sim.Fault { return sim.Pause{Span: span, Target: sim.Leader} }).Faults(2 * time.Second),
		Duration: 6 * time.Second,
		Seeds:    1,
		Bites: func(r *lab.Result) error {
			assert.Equal(t, linearizability.VerdictOK, r.Verdict)
			assert.Equal(t, "counter", r.Scenario.Workload.Name)
			assert.NotEmpty(t, r.Faults)
			return nil
		},
	})
}

// TestZeroFields: what a scenario leaves out has a default, also outside of Test.
func TestZeroFields(t *testing.T) {
	testflags.OnlySlow(t)
	faults := lab.Scenario{Faults: func(*rand.Rand, int) sim.Schedule { return nil }}
	for _, s := range []lab.Scenario{{}, {Servers: 5, Duration: time.Second}, {Workload: lab.CounterWorkload()}, faults} {
		r := lab.Run(s, lab.Raft, 1)
		assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.NotEmpty(t, r.Operations)
		assert.NoError(t, r.Scenario.Bites(r))
		assert.Regexp(t, "^go test (-race )?quorumlab/lab$", r.Command(), "the command quorumlab does not know the scenario")
		assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, lab.Raft).Fingerprint)
	}
	assert.NoError(t, lab.Prove(lab.Scenario{}, lab.Paxos, 1))
	assert.Equal(t, 2, lab.RunSeeds(t.Context(), lab.Scenario{Duration: time.Second}, lab.Paxos, 1, 2, nil).OK)
	assert.PanicsWithValue(t, `lab: protocol "x" has no Server function`, func() { lab.Run(lab.Scenario{}, lab.Protocol{Name: "x"}, 1) })
}

// TestOwnWorkload: a frozen run of the swarm keeps the user's workload.
func TestOwnWorkload(t *testing.T) {
	var frozen []lab.Replay
	s := lab.Scenario{
		Protocols: []lab.Protocol{lab.Paxos},
		Workload:  lab.CounterWorkload(),
		Set:       map[string]string{"duration": "1s"},
		Seeds:     1,
		Bites: func(r *lab.Result) error {
			frozen = append(frozen, r.Freeze())
			again := r.Freeze().Run(r.Scenario, lab.Paxos)
			assert.Equal(t, r.Fingerprint, again.Fingerprint)
			assert.Equal(t, "counter", again.Scenario.Workload.Name)
			return nil
		},
	}
	t.Cleanup(func() { assert.Len(t, frozen, 1) })
	lab.Test(t, s)
}

// TestSpaceTimeOfLines keeps a note with several lines in one row.
func TestSpaceTimeOfLines(t *testing.T) {
	drawn := lab.SpaceTime([]sim.Event{{Kind: sim.Noted, Machine: 1, Note: "two\nlines\n"}})
	assert.True(t, strings.HasSuffix(drawn, "! two lines\n"), drawn)
}

// TestSpaceTime draws a few events.
func TestSpaceTime(t *testing.T) {
	drawn := lab.SpaceTime([]sim.Event{
		{At: time.Second, Kind: sim.Sent, Machine: 1, Peer: 2, Message: rsm.Request{}},
		{At: 1001 * time.Millisecond, Kind: sim.Delivered, Machine: 2, Peer: 1, Message: rsm.Request{}},
		{At: 1002 * time.Millisecond, Kind: sim.FaultBegan, Note: sim.Crash{Span: sim.Between(1002*time.Millisecond, 2*time.Second), Target: "S1"}},
		{At: 1002 * time.Millisecond, Kind: sim.Crashed, Machine: 1},
		{At: 1003 * time.Millisecond, Kind: sim.Expired, Machine: 2, Timer: 1, TimerName: "heartbeat timer"},
		{At: 1003 * time.Millisecond, Kind: sim.Dropped, Machine: 2, Peer: 1, Message: rsm.Reply{}, Reason: sim.MachineDown},
	})
	assert.Equal(t, `              S1            S2
   1.000000s  → S2 Request
   1.001000s                ← S1 Request
   1.002000s                                         begins: S1 down
   1.002000s  crashes
   1.003000s                heartbeat timer
   1.003000s                ✗ S1 Reply machine down
`, drawn)
}

// TestItBreaks runs the test of the naive implementation in examples/naive. That test has a
// build tag, because it fails. It must fail with a report that names the smallest failing run,
// which can be replayed, and must leave its files behind.
func TestItBreaks(t *testing.T) {
	testflags.OnlySlow(t) // builds a program
	dir := t.TempDir()
	program := filepath.Join(dir, "naive.test")
	out, err := exec.Command("go", "test", "-c", "-tags", "broken", "-o", program, "quorumlab/examples/naive").CombinedOutput()
	require.NoError(t, err, "%s", out)

	out, err = exec.Command(program, "-test.run", "TestNaive/server/swarm", "-seeds", "5",
		"-test.artifacts", "-test.outputdir", dir).CombinedOutput()
	require.Error(t, err, "%s", out)
	for _, want := range []string{
		"--- FAIL: TestNaive/server/swarm/", "like this. In seed ", ", shrunk to ", "implement the Status and LogEntry methods",
	} {
		assert.Contains(t, string(out), want)
	}
	index, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
	require.NoError(t, err, "%s", out)
	page := regexp.MustCompile(`[^"]+/smallest/swarm-server-\d+-report\.html`).FindString(string(index))
	require.NotEmpty(t, page, "%s", out)
	page = filepath.Join(dir, "_artifacts", page)
	for _, name := range []string{"report.html", "replay.json", "events.txt", "history.jsonl", "schedule.json", "latency.svg", "trace.jsonl", "shiviz.log", "perfetto.json"} {
		assert.FileExists(t, strings.TrimSuffix(page, "report.html")+name)
	}
	replay := regexp.MustCompile(`(?m)^\s*To reproduce it: go test -tags broken quorumlab/examples/naive -run '\^TestNaive\$' -schedule '?(.*\.json)'?$`).FindSubmatch(out)
	require.NotNil(t, replay, "%s", out)
	again, err := exec.Command(program, "-test.run", "TestNaive", "-schedule", string(replay[1])).CombinedOutput()
	require.Error(t, err)
	broken := regexp.MustCompile(`(?m)^\s*naive_test.go:\d+: ((?:Linearizability|Replicas Agree): .*)$`)
	require.NotNil(t, broken.FindSubmatch(out), "%s", out)
	assert.Equal(t, string(broken.FindSubmatch(out)[1]), string(broken.FindSubmatch(again)[1]))

	out, err = exec.Command(program, "-test.run", "TestNaive", "-seeds", "5").CombinedOutput()
	require.Error(t, err)
	assert.Equal(t, 1, strings.Count(string(out), "For a more detailed timeline"), "one failure is told:\n%s", out)
	assert.LessOrEqual(t, strings.Count(string(out), "\n"), 50, "%s", out)
}
