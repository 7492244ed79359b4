package lab

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/expect"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// hiddenOutage is a scenario with an outage that delays less than 1% of the closed-loop requests
// in span, so that their 99th percentile latency does not reveal it.
type hiddenOutage struct {
	Scenario
	span sim.Span
}

func hiddenOutages() map[string]hiddenOutage {
	const end = 6 * time.Second
	base := Scenario{Workload: jobListWorkload(), Protocols: []Protocol{Raft}, Seeds: 1, Duration: end}
	crash := sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}}
	listed, generated, restart, early := base, base, base, base
	listed.Schedule = crash
	generated.Faults = func(*rand.Rand, int) sim.Schedule { return crash }
	restart.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 1990*time.Millisecond), Target: sim.All}}
	early.Schedule, early.Settings.EarlyRequests = sim.Schedule{}, true
	return map[string]hiddenOutage{
		"listed crash":    {listed, sim.Between(time.Second, end)},
		"Faults function": {generated, sim.Between(time.Second, end)},
		"after a restart": {restart, sim.Between(2*time.Second, end)},
		"early requests":  {early, sim.Between(time.Millisecond, 3*time.Second)},
	}
}

func (o hiddenOutage) withLimit(limit time.Duration) Scenario {
	o.Expect = []Expectation{LatencyAtMost(o.span, 99, limit)}
	return o.Scenario
}

const exceededLimit, generousLimit = 50 * time.Millisecond, time.Second

// runAsTest runs seed 1 of s in the same way as Test.
func runAsTest(s Scenario) *Result {
	s.purpose = forTest
	return Run(s, Raft, 1)
}

func hasOpenLoop(r *Result) bool {
	_, rate := totalLoad(r.Scenario.Clients)
	return rate > 0
}

func TestLatencyLimitDetectsOutage(t *testing.T) {
	for name, o := range hiddenOutages() {
		t.Run(name, func(t *testing.T) {
			s := o.withLimit(exceededLimit)
			r := runAsTest(s)
			require.Equal(t, s.Expect[0].class(), r.Failure)
			require.True(t, hasOpenLoop(r))
			require.True(t, r.Observe(func(*sim.World) {}), "figures must repeat the run that failed")
			require.Equal(t, r.Fingerprint, Run(r.Scenario, Raft, r.Seed).Fingerprint)

			saved, err := ReadReplay(strings.NewReader(oneLine(r.Freeze())))
			require.NoError(t, err)
			how, differs := saved.DescribeRerun(saved.Run(s, Raft))
			require.False(t, differs, how)
		})
	}
}

func TestSatisfiedLatencyLimitKeepsOriginalRun(t *testing.T) {
	for name, o := range hiddenOutages() {
		t.Run(name, func(t *testing.T) {
			r := runAsTest(o.withLimit(generousLimit))
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%v %v", r.Err, r.Violation)
			require.Equal(t, expect.Met, r.expectations[0].Status)
			require.False(t, hasOpenLoop(r))
			require.Equal(t, runAsTest(o.Scenario).Fingerprint, r.Fingerprint)
		})
	}
}

func TestOpenLoopRunChecksOnlyLatencyLimits(t *testing.T) {
	s := hiddenOutages()["listed crash"].withLimit(generousLimit)
	calls := 0
	s.Expect = append(s.Expect, Check("closed-loop clients", func(t *CheckT, r *Result) {
		calls++
		assert.False(t, hasOpenLoop(r))
	}))
	require.Equal(t, linearizability.VerdictOK, runAsTest(s).Verdict)
	require.Equal(t, 1, calls)
}

func TestCustomClientsSkipOpenLoopRun(t *testing.T) {
	s := hiddenOutages()["listed crash"].withLimit(exceededLimit)
	s.Clients = []Load{{Sessions: 5, Think: defaultThinkTime}}
	require.Equal(t, linearizability.VerdictOK, runAsTest(s).Verdict)
}

// The closed-loop clients meet this latency limit, but so many open-loop requests time out that
// the percentile cannot be measured.
func TestOpenLoopTimeoutsLeaveLimitUndecided(t *testing.T) {
	s := hiddenOutages()["after a restart"].Scenario
	s.Timeout = 600 * time.Millisecond
	s.Expect = []Expectation{LatencyAtMost(sim.Between(time.Second, s.Duration), 98, 2*time.Second)}
	r := runAsTest(s)
	require.Equal(t, linearizability.VerdictUnknown, r.Verdict)
	require.ErrorContains(t, r.Err, "The percentile is unknown")
}

func TestWantViolationAcceptsExceededLatencyLimit(t *testing.T) {
	for _, name := range []string{"listed crash", "Faults function", "after a restart"} {
		s := hiddenOutages()[name].withLimit(exceededLimit)
		s.WantViolation = "LatencyAtMost"
		t.Run(name, func(t *testing.T) { Test(t, s) })
	}
}

func TestWantViolationIgnoresStartupLatency(t *testing.T) {
	s := hiddenOutages()["early requests"].withLimit(exceededLimit)
	s.wanted = "LatencyAtMost"
	r := runAsTest(s)
	require.Equal(t, linearizability.VerdictOK, r.Verdict)
	require.Contains(t, r.expectations[0].Text, "only while the cluster was starting")
}

func TestWantViolationOfOtherCheckSkipsOpenLoopRun(t *testing.T) {
	s := hiddenOutages()["listed crash"].withLimit(exceededLimit)
	s.wanted = linearizable
	r := runAsTest(s)
	require.Equal(t, linearizability.VerdictOK, r.Verdict)
	require.Nil(t, r.plan.withOpenLoop())
}

func TestWantViolationRejectsSatisfiedLatencyLimit(t *testing.T) {
	if subprocess.IsChild() {
		s := hiddenOutages()["listed crash"].withLimit(generousLimit)
		s.WantViolation = "LatencyAtMost"
		Test(t, s)
		return
	}
	require.Regexp(t, `(?s)found no violation of "LatencyAtMost".*--- FAIL`, runChild(t))
}

func TestShrinkKeepsOpenLoopClient(t *testing.T) {
	testflags.OnlySlow(t)
	s := hiddenOutages()["listed crash"].withLimit(exceededLimit)
	r := runAsTest(s)
	small, _, err := Shrink(t.Context(), r.Freeze(), s, Raft, Budget{Runs: 20}, nil)
	require.NoError(t, err)
	shrunk := small.Run(s, Raft)
	require.Equal(t, r.Failure, shrunk.Failure)
	require.True(t, hasOpenLoop(shrunk))
}

func TestArtifactsRecordOpenLoopRun(t *testing.T) {
	testflags.OnlySlow(t)
	s := hiddenOutages()["Faults function"].withLimit(exceededLimit)
	if subprocess.IsChild() {
		Test(t, s)
		return
	}
	failed := runAsTest(s)
	dir := t.TempDir()
	out, err := subprocess.Test{Artifacts: dir}.Run(t)
	require.Error(t, err)
	require.Contains(t, out, reporterOf(failed).headline())
	require.Contains(t, out, "the last client is open-loop")

	var replayPath string
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, "-replay.json") {
			replayPath = path
		}
		return err
	}))
	saved, err := ReadReplayFile(replayPath)
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf("%016x", failed.Fingerprint), saved.Fingerprint)
	history, err := os.ReadFile(strings.TrimSuffix(replayPath, "replay.json") + "history.jsonl")
	require.NoError(t, err)
	require.Equal(t, len(failed.Operations), strings.Count(string(history), "\n"))

	seed := regexp.MustCompile(`(-\S*seed) (\d+)`).FindStringSubmatch(out)
	require.NotNil(t, seed, out)
	require.Contains(t, runChild(t, seed[1], seed[2]), reporterOf(failed).headline())
	replayed := runChild(t, "-schedule", replayPath)
	require.Contains(t, replayed, reporterOf(failed).headline())
	require.NotContains(t, replayed, "The replay ran")
}

func TestBrokenLimitNeedsNoLongSearch(t *testing.T) {
	type wrappedEnv struct{ node.Env } // hides the order of writes
	p := Raft
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		boot := Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return boot(wrappedEnv{env}) }
	}
	s := hiddenOutages()["after a restart"].withLimit(exceededLimit)
	s.purpose = forTest
	s.Workload = withoutSearch(s.Workload, 1_000_000)
	r := Run(s, p, 1)
	require.NoError(t, r.Err)
	require.Equal(t, s.Expect[0].class(), r.Failure)
	require.True(t, r.historyCheck.gaveUp, "the history must be too hard for a brief search")

	var f findings
	f.add(r)
	require.Zero(t, f.flooded.Load(), "a brief search must not count as a slow seed")
}
