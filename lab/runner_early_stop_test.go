package lab

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Each pattern has a character for each seed: a passing run (. or, if very long, _), a safety violation
// (s or S), a liveness violation (l or L), no verdict (u or U), an invalid run (x) or a postponed seed (p).
func TestEarlyStopRule(t *testing.T) {
	for pattern, want := range map[string]int{ // the last seed to run, or zero for all
		"ssssssss":       5,
		"sssss":          5,
		"ssss....":       0,
		".....ssssss":    10,
		"......sssss.":   0,
		"......sssssss":  12,
		"ppppppsssss.":   0,
		"uususss":        5,
		"xxxxxxxx":       0,
		"llllllll":       0,
		"lllsssssss":     8,
		"llllllsssss.":   0,
		"SSSSSS":         3,
		"LLLLLL":         3,
		"UUUUUU":         3,
		"SS......":       0,
		"___SSSS":        6,
		"____SSS.":       0,
		"_____s_______s": 0,
	} {
		const first = 11
		stop := earlyStop{first: first, last: first + uint64(len(pattern)) - 1}
		last := 0
		for i, kind := range pattern {
			if kind != 'p' && stop.add(outcomeOfKind(kind, first+uint64(i))) {
				last = i + 1
				assert.Equal(t, len(pattern)-last, stop.skipped, pattern)
				break
			}
		}
		assert.Equal(t, want, last, pattern)
	}
}

func outcomeOfKind(kind rune, seed uint64) seedOutcome {
	r := &Result{Seed: seed}
	r.Stats.MessagesSent = longRunMessages + oneIf(strings.ContainsRune("_SLU", kind))
	switch kind {
	case 's', 'S':
		r.Violation, r.Failure.Judge = "planted", Outside
	case 'l', 'L':
		r.Violation, r.Failure.Judge = "planted", Live
	case 'u', 'U':
		return seedOutcome{result: r, problems: []error{assert.AnError}}
	case 'x':
		return seedOutcome{problems: []error{assert.AnError}}
	}
	return seedOutcome{result: r}
}

// failingIn returns a quick scenario with the default number of seeds, whose Check fails in the given seeds.
func failingIn(fails func(seed uint64) bool) Scenario {
	s := quickScenario().WithSeeds(0)
	s.Expect = []Expectation{Check("is lucky", func(t *CheckT, r *Result) {
		if fails(r.Seed) {
			t.Errorf("planted")
		}
	})}
	return s
}

// echoServer responds to a request with the request itself, which is malformed.
type echoServer struct{ *rsm.Journal }

func (s echoServer) Start()                               { s.Load() }
func (echoServer) Timeout(node.Timer)                     {}
func (s echoServer) Receive(from node.ID, m node.Message) { s.Send(from, m) }

func TestOnlyCommonFailureOfDefaultSeedsStopsTest(t *testing.T) {
	testflags.OnlySlow(t)
	always := failingIn(func(uint64) bool { return true })
	wanted := quickScenario().WithSeeds(0) // every run ends with a violation, but not with the wanted one
	wanted.Protocols = nil
	wanted.Server = func(env node.Env) node.Handler { return echoServer{rsm.NewJournal(env)} }
	wanted.WantViolation = linearizable
	paired := always
	paired.Protocols = Protocols()
	results := filepath.Join(t.TempDir(), "results.jsonl")
	const skipped = `Skipped 95 remaining seeds, .* Pass -seeds 100 to .*All 5 seeds fail.*`
	for name, c := range map[string]struct {
		scenario Scenario
		flags    []string
		want     string
	}{
		"common":  {always, nil, skipped},
		"paired":  {paired, nil, skipped + "paxos.*" + skipped},
		"short":   {always, []string{"-test.short"}, `Skipped 5 remaining seeds.* -seeds 10 to`},
		"half":    {failingIn(func(seed uint64) bool { return seed%2 == 0 }), nil, `Skipped 90 remaining.*5 of 10 seeds fail`},
		"rare":    {failingIn(func(seed uint64) bool { return seed%3 == 1 }), nil, `34 of 100 seeds fail`},
		"passes":  {failingIn(func(uint64) bool { return false }), nil, `100 seeds.*\nPASS`},
		"field":   {always.WithSeeds(100), nil, `All 100 seeds fail`},
		"seeds":   {always, []string{"-seeds=100"}, `All 100 seeds fail`},
		"shard":   {always, []string{"-seed=21", "-seeds=20"}, `All 20 seeds fail`},
		"run":     {always, []string{"-test.run=^" + t.Name() + "$/^run$///^.$"}, `All 9 seeds fail`},
		"skip":    {always, []string{"-test.skip=^" + t.Name() + "$////^.$"}, `All 91 seeds fail`},
		"for":     {always, []string{"-for=1m"}, `All 110 seeds fail`},
		"results": {always, []string{"-results", results}, `All 100 seeds fail`},
		"wanted":  {wanted, nil, `found no violation of "Linearizability" in 100 runs`},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				Test(t, c.scenario)
				return
			}
			t.Setenv("XDG_CACHE_HOME", t.TempDir())
			out := runChild(t, append(c.flags, "-shrink=false")...)
			assert.Regexp(t, "(?s)"+c.want, out)
			assert.Equal(t, strings.Count(c.want, "Skipped"), strings.Count(out, "Skipped"), out)
			if name == "results" {
				saved, err := os.ReadFile(results)
				require.NoError(t, err)
				assert.Equal(t, 100, strings.Count(string(saved), `"verdict":"violation"`))
			}
		})
	}
}

// abortingIn returns a copy of s in which one seed calls announce, and then aborts the test.
func abortingIn(s Scenario, abortingSeed uint64, announce func()) Scenario {
	base := s
	s.Vary = func(seed uint64) Scenario {
		varied := base
		varied.Workload = CounterWorkload()
		if seed == abortingSeed {
			varied.Workload.Client = func() Operations {
				return func(*rand.Rand, int) Invocation {
					announce()
					runtime.Goexit()
					return Invocation{}
				}
			}
		}
		return varied
	}
	return s
}

// Workers may start their seeds in any order.
func TestAbortSkipsOnlyLaterSeeds(t *testing.T) {
	s, err := abortingIn(quickScenario(), 2, func() {}).completed()
	require.NoError(t, err)
	pt := &protocolTest{scenario: s, protocol: Raft}
	outcomes := maps.Collect(pt.runAhead(series{seeds: seedsBetween(1, 3)}, 0)) // without workers, a seed runs on demand
	require.True(t, outcomes[2]().aborts())
	assert.False(t, outcomes[1]().fails())
	assert.Equal(t, []error{errNotRun}, outcomes[3]().problems)
}

// With enough workers, seeds after the stop run in advance. Here, one of them aborts before seed 1 finishes.
func TestEarlyStopDoesNotDependOnParallel(t *testing.T) {
	testflags.OnlySlow(t)
	const manyWorkers, abortingSeed = 8, 7
	if subprocess.IsChild() {
		aborting := make(chan struct{})
		announce := sync.OnceFunc(func() { close(aborting) })
		s := failingIn(func(seed uint64) bool {
			if seed == 1 && testWorkers() == manyWorkers {
				<-aborting
			}
			return true
		})
		Test(t, abortingIn(s, abortingSeed, announce))
		return
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	elapsed := regexp.MustCompile(`\(\d+\.\d+s\)`)
	output := func(workers int) string {
		return elapsed.ReplaceAllString(runChild(t, "-shrink=false", "-test.parallel="+strconv.Itoa(workers)), "")
	}
	want := output(1)
	assert.Regexp(t, `(?s)Skipped 95 remaining seeds.*All 5 seeds fail like this`, want)
	assert.Equal(t, want, output(manyWorkers))

	all := runChild(t, "-shrink=false", "-seeds=20", "-test.parallel="+strconv.Itoa(manyWorkers))
	assert.Regexp(t, fmt.Sprintf(`(?s)seed %d: .*an earlier seed reported an error`, abortingSeed), all)
	assert.NotContains(t, all, errNotRun.Error())
}

// A seed that runs in advance may be discarded, so it must not influence the advice about handlers.
func TestHandlerFailureIsCountedOnlyOnceItsSeedIsUsed(t *testing.T) {
	s := Queues{"orders": {}}.Scenario(Producer{Queue: "orders", Rate: 5}, Consumer{Queue: "orders"}.Handle(func(job *Job) {
		job.Effect("charge")
		job.Acknowledge()
	}))
	s.Duration = time.Second
	s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
	s, err := s.completed()
	require.NoError(t, err)
	pt := &protocolTest{scenario: s, protocol: Raft, handlers: new(handlerWatch)}
	o := pt.runSeed(series{}, 1)
	require.Equal(t, linearizability.VerdictViolation, o.result.Verdict)
	assert.Zero(t, pt.handlers.failsOtherwise)
	pt.addDiagnostics(o)
	assert.Equal(t, 1, pt.handlers.failsOtherwise)
}

func TestBrokenRuleIsNotedOnlyOnceItsSeedIsUsed(t *testing.T) {
	p := Protocol{Name: "forgetful", Invariants: RaftRules, ruleLog: new(ruleLog)}
	p.Server = func([]node.ID, func() rsm.StateMachine, Settings) node.Factory { return newDiskWipingRaft }
	crash := sim.Crash{Span: sim.Between(500*time.Millisecond, 600*time.Millisecond), Target: sim.Follower}
	s, err := Scenario{Protocols: []Protocol{p}, Duration: time.Second, Schedule: sim.Schedule{crash}, SafetyOnly: true}.completed()
	require.NoError(t, err)
	pt := &protocolTest{scenario: s, protocol: p}
	o := pt.runSeed(series{}, 1)
	assert.Empty(t, p.ruleLog.notes())
	pt.addDiagnostics(o)
	assert.NotEmpty(t, p.ruleLog.notes())
}
