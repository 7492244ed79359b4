package lab

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/abd"
	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/guard"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestSeedSelection runs a scenario that fails for every seed, and checks which seeds are reported
// under each go test flag that can suppress subtests.
func TestSeedSelection(t *testing.T) {
	testflags.OnlySlow(t)
	if subprocess.IsChild() {
		down := sim.Between(500*time.Millisecond, time.Second)
		Test(t, Scenario{
			Seeds: 5, Protocols: []Protocol{Raft}, Duration: 2 * time.Second, Clients: []Load{{Rate: 10}},
			Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
			Expect:   []Expectation{LeaderStays(down)},
		})
		return
	}
	seedSubtest := regexp.MustCompile(`--- FAIL: \S+/scenario/(\d+) `)
	for flags, want := range map[string]string{
		"-for 1m":                "1 2 3",
		"-for 1m -test.failfast": "1",
		"-for 1m -test.failfast -test.run SEEDS/^7$":                   "7",
		"-for 50ms -test.run SEEDS/^1$":                                "1",
		"-for 50ms -test.skip SEEDS/^[^2]|SEEDS/..":                    "2",
		"-test.run SEEDS/^(1|2|4|5)$":                                  "1 2 4 5",
		"-test.run TestOther1/raft|TestOther2/raft|SEEDS":              "1 2 3",
		"-test.run TestOther1/raft/scenario/1|SEEDS":                   "1 2 3",
		"-test.run TestOther1|SEEDS/4":                                 "4",
		"-test.skip TestOther1/raft|TestOther2/raft|TestOther3/[/]/x/": "1 2 3",
	} {
		arguments := strings.Fields(strings.ReplaceAll(flags, "SEEDS", t.Name()+"/raft/scenario"))
		// The timeout only guards against an endless search. It must exceed -for plus reportTime.
		out := runChild(t, append(arguments, "-shrink=false", "-test.timeout=130s")...)
		var failed []string
		for _, match := range seedSubtest.FindAllStringSubmatch(out, -1) {
			failed = append(failed, match[1])
		}
		assert.Equal(t, want, strings.Join(failed, " "), "%s:\n%s", flags, out)
		if flags == "-for 1m -test.failfast" {
			assert.NotContains(t, out, "-for:", "the search must not start after a failure")
		}
	}
}

// limitsWithHeadroom returns guard limits that allow for ordinary runs in addition to the memory
// that other tests have left on the heap.
func limitsWithHeadroom() guard.Limits {
	runtime.GC() // garbage from other tests would raise the limit
	return guard.Limits{Call: time.Hour, Memory: watchdog.HeapBytes() + 256<<20}
}

// fill allocates more memory than the guard allows. This can take seconds on a busy host, so fill
// keeps incrementing the guard's call count to avoid being mistaken for a hung handler.
func fill(g *guard.Guard, l guard.Limits) (kept [][]byte) {
	for range l.Memory>>20 + 1 {
		kept = append(kept, make([]byte, 1<<20))
		_ = g.Count()
	}
	return kept
}

// holdUntil blocks a handler until the condition holds. Like fill, it keeps incrementing the
// guard's call count.
func holdUntil(t *testing.T, g *guard.Guard, condition func() bool) {
	assert.Eventually(t, func() bool {
		_ = g.Count()
		return condition()
	}, 5*time.Minute, time.Millisecond)
}

// If one seed exceeds the memory limit, the guard also stops a concurrent seed. After both have
// been retried in isolation, only the seed that used the memory must fail.
func TestMemoryLimitFailsOnlyOffendingSeed(t *testing.T) {
	testflags.OnlySlow(t)
	const greedy, modest = 0, 1
	l := limitsWithHeadroom()
	var found findings
	var errs [2]error
	// Each seed's first attempt blocks until both have hit the memory limit. Otherwise, one could
	// finish and start its linearizability search, which raises the limit.
	var firstGuards [2]atomic.Pointer[guard.Guard]
	bothFull := func() bool { return firstGuards[greedy].Load().IsFull() && firstGuards[modest].Load().IsFull() }
	var runs sync.WaitGroup
	for seed := range errs {
		var kept [][]byte
		var g *guard.Guard
		s, p := misbehavingScenario(t, func(*unruly, node.ID, rsm.Request) {
			if seed == greedy && kept == nil {
				kept = fill(g, l)
			}
			if g == firstGuards[seed].Load() {
				holdUntil(t, g, bothFull)
			} else if seed == greedy {
				holdUntil(t, g, g.IsFull)
			}
		})
		runs.Go(func() {
			errs[seed] = found.guardedSeed(s, l, uint64(seed), func(s Scenario) {
				g = s.guard
				firstGuards[seed].CompareAndSwap(nil, g)
				Run(s, p, 1)
				kept = nil
			})
		})
	}
	runs.Wait()
	assert.ErrorContains(t, errs[greedy], guard.MemoryIsBounded)
	assert.NoError(t, errs[modest])
	assert.ElementsMatch(t, []uint64{greedy, modest}, found.suspects)
	assert.False(t, found.givenUp.Load() || found.floodedOften(), "the other seeds must run")
}

// The seeds of a batch share one guard, so a seed that exceeds the memory limit must not cause
// the other seeds to fail.
func TestBatchContinuesAfterMemoryLimit(t *testing.T) {
	testflags.OnlySlow(t)
	l := limitsWithHeadroom()
	var g *guard.Guard
	s, p := lightlyLoaded(), Protocol{Name: "leaky"}
	leaks, plain := s, s
	leaks.Servers = 4
	s.Vary = func(seed uint64) Scenario { return map[bool]Scenario{true: leaks, false: plain}[seed == 2] }
	p.Server = func(servers []node.ID, _ func() rsm.StateMachine, _ Settings) node.Factory {
		var kept [][]byte
		return func(env node.Env) node.Handler {
			return &unruly{env: env, misdeed: func(*unruly, node.ID, rsm.Request) {
				if len(servers) == leaks.Servers && kept == nil {
					kept = fill(g, l)
					holdUntil(t, g, g.IsFull)
				}
			}}
		}
	}
	var sweep *Sweep
	err := s.guarded(l, func(s Scenario) {
		g = s.guard
		sweep = RunSeeds(context.Background(), s, p, 1, 20, nil)
	})
	require.NoError(t, err)
	assert.Equal(t, 19, sweep.OK)
	require.Equal(t, []uint64{2}, sweep.FailedSeeds)
	assert.Equal(t, guard.MemoryIsBounded, sweep.Failures[0].Invariant)
}

// withMembers returns a copy of p whose servers receive a member list modified by change.
func withMembers(p Protocol, change func([]node.ID) []node.ID) Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		return server(change(servers), machine, settings)
	}
	return p
}

func threeOrFive(servers []node.ID) []node.ID {
	if len(servers) != 3 && len(servers) != 5 {
		panic("needs three or five servers")
	}
	return servers
}

// noteLog is a testing.TB that records the output of Logf.
type noteLog struct {
	testing.TB
	text string
}

func (l *noteLog) Logf(format string, args ...any) { l.text += fmt.Sprintf(format, args...) }

func TestUnsupportedClusterSizesAreSkipped(t *testing.T) {
	firstThree := func(servers []node.ID) []node.ID { return servers[:3] }
	withoutLogs := casPaxos(halfIsQuorum)
	withoutLogs.Invariants = PaxosRules // these rules cannot be checked at any cluster size
	for _, c := range []struct {
		protocol Protocol
		sizes    []int // cluster sizes for seeds 3, 4 and 5
		note     string
	}{
		{casPaxos(halfIsQuorum), []int{3, 4, 5}, "^$"},
		{withoutLogs, []int{3, 4, 5}, "^$"},
		{withMembers(Raft, threeOrFive), []int{3, 3, 5}, "Skipping runs with 4 servers.*needs three or five servers$"},
		{withMembers(viewstamped, firstThree), []int{3, 3, 3}, "Skipping runs with 5 servers.*out of range"},
		{withMembers(Raft, firstThree), []int{3, 3, 3}, "Skipping runs with 5 servers"},
	} {
		log := &noteLog{TB: t}
		s, _ := defaultTestOf(log, c.protocol)
		assert.Equal(t, c.sizes, []int{s.draft(3).Servers, s.draft(4).Servers, s.draft(5).Servers})
		assert.Regexp(t, c.note, log.text)
	}
}

func TestClusterSizeVariesOnlyIfUnspecified(t *testing.T) {
	testflags.OnlySlow(t)
	sizesOf := func(s Scenario) []int {
		var lock sync.Mutex
		seen := make(map[int]bool)
		s.Bites = func(r *Result) error {
			lock.Lock()
			defer lock.Unlock()
			seen[len(r.States)] = true
			return nil
		}
		s.Duration = time.Second
		Test(t, s.WithSeeds(5))
		return slices.Sorted(maps.Keys(seen))
	}
	own := []Protocol{viewstamped}
	with, err := Scenario{Protocols: own}.With("servers=3")
	require.NoError(t, err)
	server := viewstamped.Server([]node.ID{1, 2, 3}, KeyValueWorkload(1, false).Machine, Settings{})
	assert.Equal(t, []int{3, 4, 5}, sizesOf(Scenario{Protocols: own}))
	assert.Equal(t, []int{3, 4, 5}, sizesOf(Scenario{Protocols: own, Set: map[string]string{"echo": "off"}}))
	for _, s := range []Scenario{
		with,
		{Protocols: own, Servers: 3},
		{Protocols: own, Set: map[string]string{"servers": "3"}},
		{Protocols: own, Faults: always(nil)},
		{Server: server, Guarantees: viewstamped.Guarantees},
	} {
		assert.Equal(t, []int{3}, sizesOf(s))
	}
}

func TestShrinkSkipsUnsupportedClusterSizes(t *testing.T) {
	s := smallWithFaults(t)
	s.Servers = 5
	r := Run(s, withMembers(Raft, threeOrFive), 1)
	search := newShrinker(t.Context(), r.Freeze(), s, r, Budget{}, func(Shrinking) {})
	search.servers()
	assert.Equal(t, 3, search.best.Servers)
}

// registerOperation returns a random read or write of the register in package abd.
func registerOperation(r *rand.Rand, number int) Invocation {
	output := func(answer []byte) (any, error) {
		if value, found := abd.DecodeRead(answer); found {
			return value, nil
		}
		return nil, nil
	}
	if r.IntN(2) == 0 {
		return Invocation{Input: linearizability.Read{}, Command: abd.Read(), ReadOnly: true, Output: output}
	}
	value := strconv.Itoa(number)
	return Invocation{Input: linearizability.Write{Value: value}, Command: abd.Write(value), Output: output}
}

// If an ABD read skips its write-back phase, the bug is visible only when a write is delayed to
// two servers. The additional seeds after the first 100 must find this case.
func TestAdditionalSeedsFindMissingWriteBack(t *testing.T) {
	if testflags.FailFast() { // the flag would end the search at its first failing seed
		require.NoError(t, flag.Set("test.failfast", "false"))
		defer flag.Set("test.failfast", "true")
	}
	s, err := Scenario{
		Server:     func(env node.Env) node.Handler { return abd.NewHasty(env, schedules.Servers(3)) },
		Workload:   Workload{Model: linearizability.Register(), Client: func() Operations { return registerOperation }},
		Guarantees: Guarantees{NoLeader: true, SafetyOnly: true},
	}.completed()
	require.NoError(t, err)
	p := s.Protocols[0].WithMessages(s)
	test := &protocolTest{scenario: s, protocol: p, machine: new(machineReporter)}
	failed := test.failedAmong(t, moreSeeds(swarm.SwarmSeeds+1, swarm.LastMixedSeed))
	assert.Equal(t, moreBatch, test.runs, "the search must stop after the first batch")
	var themes []Theme
	for _, seed := range failed {
		r := Run(s, p, seed)
		assert.Equal(t, Class{Outside, "Linearizability"}, r.Failure)
		assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, p).Fingerprint)
		themes = append(themes, r.Scenario.Config.(Swarm).Theme)
	}
	assert.Contains(t, themes, swarm.ShortRun)
}

func TestShortRunsPassCorrectProtocols(t *testing.T) {
	s, err := SwarmScenario(map[string]string{"theme": "short"})
	require.NoError(t, err)
	seeds := testflags.Amount(30, 500)
	for _, p := range []Protocol{Raft, Paxos} {
		assert.Equal(t, seeds, RunSeeds(t.Context(), s, p, 1, seeds, nil).OK, p.Name)
	}
}

func TestFirstSeedsMatchBuiltInSwarm(t *testing.T) {
	for seed := range uint64(swarm.SwarmSeeds + 1) {
		assert.Equal(t, swarm.DrawProfiled(seed), swarm.DrawForTest(seed))
	}
}

func TestExplicitOptionsDisableAdditionalSeeds(t *testing.T) {
	assert.True(t, Scenario{}.mixesProfiles())
	assert.True(t, Scenario{Bites: alwaysBites}.mixesProfiles())
	for name, s := range map[string]Scenario{
		"seeds":  Scenario{}.WithSeeds(100),
		"faults": Scenario{}.WithFaults(nil),
		"theme":  {Set: map[string]string{"theme": "votes"}},
	} {
		assert.False(t, s.wantsMoreSeeds(), name)
	}
}

// Most users do not specify seeds, so Test also runs the additional seeds. A correct protocol
// must pass them.
func TestAdditionalSeedsPassCorrectProtocol(t *testing.T) {
	testflags.OnlySlow(t)
	Test(t, Scenario{
		Server:     func(env node.Env) node.Handler { return abd.New(env, schedules.Servers(3)) },
		Workload:   Workload{Model: linearizability.Register(), Client: func() Operations { return registerOperation }},
		Clients:    []Load{{Rate: 5}},
		Guarantees: Guarantees{NoLeader: true, SafetyOnly: true},
	})
}

// failedAmong runs a series of seeds in the same way as Test, and returns the seeds that fail.
func (pt *protocolTest) failedAmong(t *testing.T, s series) (failed []uint64) {
	pt.runSeries(t, s, runtime.GOMAXPROCS(0), func(seed uint64, _ func() seedOutcome) bool {
		failed = append(failed, seed)
		return true
	})
	return failed
}

// With -for, Test runs seeds until the time limit is reached or enough seeds have failed.
func TestForFlagStopsAtTimeOrFailureLimit(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := ByName("steady")
	require.NoError(t, err)
	s.Duration = 100 * time.Millisecond

	s.Bites = func(r *Result) error {
		if r.Seed%2 == 1 {
			return errors.New("odd")
		}
		return nil
	}
	failed, runs := searchFor(t, s, 1, time.Hour)
	assert.Len(t, failed, enoughFailures)
	assert.Equal(t, []uint64{1, 3, 5}, failed[:3])
	assert.Equal(t, 2*enoughFailures-1, runs)

	_, runs = searchFor(t, s, 1, time.Nanosecond)
	assert.Equal(t, 1, runs)
}

func searchFor(t *testing.T, s Scenario, first uint64, length time.Duration) (failed []uint64, runs int) {
	test := &protocolTest{scenario: s, protocol: Raft, machine: new(machineReporter)}
	search := timedSearch{began: time.Now(), length: length}
	failed = test.failedAmong(t, search.series(first))
	return failed, test.runs
}

// This test uses a child process, because flags such as -short and -seeds disable the additional
// seeds in the parent.
func TestForFlagKeepsAdditionalSeeds(t *testing.T) {
	if subprocess.IsChild() {
		assert.True(t, Scenario{}.wantsMoreSeeds())
		return
	}
	assert.Contains(t, runChild(t, "-quorumlab.for=1s"), "--- PASS: "+t.Name())
}

// The -for search must also inject crashes into queue handlers. Otherwise, it would pass a seed
// that fails when selected with -seed.
func TestForFlagInjectsHandlerCrashes(t *testing.T) {
	s := handledBy(chargeThenAcknowledge, mq.QueueOptions{})
	const first = math.MaxUint64 - 1 // the last seed that the search can run
	failed, _ := searchFor(t, s, first, time.Hour)
	assert.Equal(t, []uint64{first}, failed)
}

func TestExpectationThatDisablesSwarmIsNoted(t *testing.T) {
	testflags.OnlySlow(t)
	timed := []Expectation{AnswersWithin(sim.Between(time.Second, 2*time.Second), time.Second)}
	for name, c := range map[string]struct {
		scenario Scenario
		isNoted  bool
	}{
		"timed":          {Scenario{Expect: timed}, true},
		"short":          {Scenario{Expect: timed, Duration: 2 * time.Second}, true},
		"empty-schedule": {Scenario{Expect: timed, Schedule: sim.Schedule{}}, false},
		"check":          {Scenario{Expect: []Expectation{Check("nothing", func(*CheckT, *Result) {})}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				c.scenario.Protocols, c.scenario.Seeds = []Protocol{Raft}, 1
				Test(t, c.scenario)
				return
			}
			out := runChild(t)
			require.Contains(t, out, "\nPASS")
			require.Equal(t, c.isNoted, strings.Contains(out, "injected no random faults"), out)
		})
	}
}

func TestNoSeedRemainsAfterTheLast(t *testing.T) {
	s := series{seeds: seedsBetween(1, 3)}
	assert.True(t, s.continuesAfter(2))
	assert.False(t, s.continuesAfter(3))
}
