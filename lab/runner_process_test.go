package lab

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/ballast"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testgc"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The tests in this file run in a child process, so that they can observe how go test exits and
// how it responds to flags.

// runChild runs the calling test in a child process with the given flags, and returns its output.
// The child is allowed to fail.
func runChild(t *testing.T, flags ...string) string {
	// With -v, go test interleaves the lines of parallel subtests, even within one message.
	always := []string{"-test.v", "-test.parallel=1"}
	child := subprocess.Test{Flags: append(always, flags...)}
	out, _ := child.Run(t)
	assert.NotContains(t, out, "WARNING: DATA RACE") // an expected failure must not hide a race
	return out
}

func quickScenario() Scenario {
	s := Scenario{Servers: 1, Duration: time.Second, Clients: []Load{{Rate: 20}}, Protocols: []Protocol{Raft}, SafetyOnly: true}
	return s.WithFaults(nil).WithSeeds(3)
}

// unrestorable is a trivial state machine whose Restore method calls the given function.
type unrestorable struct{ restore func() error }

func (unrestorable) Apply([]byte) []byte    { return []byte("done") }
func (unrestorable) Read([]byte) []byte     { return nil }
func (unrestorable) Snapshot() []byte       { return nil }
func (u unrestorable) Restore([]byte) error { return u.restore() }

func scriptWithRestore(t *testing.T, restore func() error) {
	work := Workload{Machine: func() rsm.StateMachine { return unrestorable{restore} }}
	Scenario{Protocols: []Protocol{Raft}, Workload: work}.Script(t).Do([]byte("add"))
}

// callbacks contains a test for each kind of user callback. In each test, the callback calls
// mistake, which panics or fails the test.
var callbacks = map[string]func(t *testing.T, mistake func()){
	"Bites": func(t *testing.T, mistake func()) {
		s := quickScenario()
		s.Bites = func(*Result) error { mistake(); return nil }
		Test(t, s)
	},
	"Faults": func(t *testing.T, mistake func()) {
		s := Scenario{Protocols: []Protocol{Raft}, Seeds: 2}
		s.Faults = func(*rand.Rand, int) sim.Schedule { mistake(); return nil }
		Test(t, s)
	},
	"Vary": func(t *testing.T, mistake func()) {
		s := Scenario{Protocols: []Protocol{Raft}, Seeds: 2}
		s.Vary = func(seed uint64) Scenario {
			if seed == 2 {
				mistake()
			}
			return Scenario{Duration: time.Second, Clients: []Load{{Rate: 20}}}.WithFaults(nil)
		}
		Test(t, s)
	},
	"BitesOfScript": func(t *testing.T, mistake func()) {
		s := Scenario{Protocols: []Protocol{Raft}, Bites: func(*Result) error { mistake(); return nil }}
		s.Script(t).Put("x", "1")
	},
	"FaultsOfScript": func(t *testing.T, mistake func()) {
		s := Scenario{Faults: func(*rand.Rand, int) sim.Schedule { mistake(); return nil }}
		s.RunScript(t, func(*testing.T, *Script) {})
	},
	"Restore": func(t *testing.T, mistake func()) {
		scriptWithRestore(t, func() error { mistake(); return nil })
	},
}

func TestBrokenCallbackFailsOnlyItsTest(t *testing.T) {
	if subprocess.IsChild() {
		for name, test := range callbacks {
			t.Run(name+"-panic", func(t *testing.T) { test(t, func() { panic("wrong " + name) }) })
			t.Run(name+"-require", func(t *testing.T) { test(t, t.FailNow) })
		}
		t.Run("error", func(t *testing.T) { scriptWithRestore(t, func() error { return errors.New("not written yet") }) })
		t.Run("last", func(*testing.T) {})
		return
	}
	out := runChild(t)
	require.Contains(t, out, "--- PASS: "+t.Name()+"/last")
	for name := range callbacks {
		assert.Contains(t, out, "--- FAIL: "+t.Name()+"/"+name+"-panic ")
		assert.Contains(t, out, "--- FAIL: "+t.Name()+"/"+name+"-require ")
		assert.Contains(t, out, "wrong "+name+"\n")
	}
	assert.Regexp(t, `seed 2.*panic in Bites: wrong Bites\n.*runner_process_test.go:\d+`, out)
	assert.Regexp(t, `go test .*Bites-require.* -seed 2`, out)
	assert.Regexp(t, `lab.unrestorable.Restore rejected .*: not written yet`, out)
	assert.NotRegexp(t, "timed out|took too long", out)
}

func TestForFlagDoesNotHideFailures(t *testing.T) {
	if subprocess.IsChild() {
		s := quickScenario()
		s.Protocols = []Protocol{Raft, Paxos}
		s.Bites = func(r *Result) error {
			if r.Protocol.Name == Paxos.Name && r.Seed == 3 {
				return errors.New("the last seed is wrong")
			}
			return nil
		}
		Test(t, s)
		return
	}
	for flags, want := range map[string]string{
		"-for 1ns":                   "the last seed is wrong",
		"-for 10m -test.timeout 10m": "add -timeout 0",
		"-for 5m -test.timeout 10m":  "add -timeout 0", // the timeout leaves no time for the second protocol
	} {
		out := runChild(t, strings.Fields(flags)...)
		assert.Contains(t, out, want, flags)
		assert.Contains(t, out, "--- FAIL: "+t.Name()+" ", flags)
	}
}

func TestTwoScriptsWriteSeparateArtifacts(t *testing.T) {
	testflags.OnlySlow(t) // renders figures
	values := []string{"apple", "cherry"}
	if subprocess.IsChild() {
		for _, value := range values {
			NewScript(t, Raft, 1).Put("x", value)
		}
		return
	}
	dir := t.TempDir()
	out := runChild(t, "-test.artifacts", "-test.outputdir", dir)
	var histories []byte
	for _, pattern := range []string{"*-history.jsonl", "2/*-history.jsonl"} {
		found, _ := filepath.Glob(filepath.Join(dir, "_artifacts", t.Name(), "latest", pattern))
		require.Len(t, found, 1, out)
		history, err := os.ReadFile(found[0])
		require.NoError(t, err)
		histories = append(histories, history...)
	}
	for _, value := range values {
		assert.Contains(t, string(histories), value)
	}
}

func TestArtifactDirectoryOfSingleSeed(t *testing.T) {
	if subprocess.IsChild() {
		Test(t, Scenario{Seeds: 1, Duration: time.Second, Protocols: []Protocol{Raft}})
		return
	}
	subtestDirectory := "=== ARTIFACTS " + t.Name() + "/"
	out := runChild(t, "-test.v", "-test.artifacts", "-test.outputdir", t.TempDir())
	assert.Contains(t, out, "=== ARTIFACTS "+t.Name()+" ")
	assert.NotContains(t, out, subtestDirectory)
	assert.Contains(t, runChild(t, "-test.v", "-test.artifacts", "-test.outputdir", t.TempDir(), "-seed=1"), subtestDirectory)
}

func TestArtifactsOfPassingSeeds(t *testing.T) {
	if subprocess.IsChild() {
		Test(t, quickScenario().WithSeeds(0))
		return
	}
	testflags.OnlySlow(t) // renders figures
	for flag, want := range map[string]int{
		"-test.short":                           1,
		"-seeds=2":                              2,
		"-test.run=^" + t.Name() + "$///^[23]$": 2,
	} {
		out := runChild(t, "-test.artifacts", "-test.outputdir", t.TempDir(), flag)
		assert.Equal(t, want, strings.Count(out, "=== ARTIFACTS "+t.Name()+"/"), "%s\n%s", flag, out)
	}
}

func TestArtifactsOfDefaultQueueTest(t *testing.T) {
	s := Queues{"orders": {}}.Scenario(Producer{Queue: "orders", Rate: 8}, Consumer{Queue: "orders"})
	s.Duration = time.Second
	s.Protocols = []Protocol{Raft}
	if subprocess.IsChild() {
		Test(t, s)
		return
	}
	require.Equal(t, 20, s.seedsOr(testSeeds))
	assert.False(t, s.selectsSeeds())
	assert.True(t, s.WithSeeds(20).selectsSeeds())
	s.Seeds = 20
	assert.True(t, s.selectsSeeds())

	if !testflags.Slow() {
		return // the rest of the test renders figures
	}
	for flag, want := range map[string]int{"-test.short=false": 1, "-seeds=2": 2} {
		out := runChild(t, "-test.artifacts", "-test.outputdir", t.TempDir(), flag)
		assert.Equal(t, want, strings.Count(out, "=== ARTIFACTS "+t.Name()+"/"), "%s\n%s", flag, out)
	}
}

// collector holds the garbage collector state that a user's other tests can observe.
type collector struct{ percent, limit, ballasts uint64 }

func readCollector() collector {
	runtime.GC()
	read := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(read)
	return collector{read[0].Value.Uint64(), read[1].Value.Uint64(), read[2].Value.Uint64() / ballast.Size}
}

// collectorInTests calls Test from parallel subtests, both directly and inside Guarded. It returns
// the garbage collector state during their runs, which must be the same in all of them.
func collectorInTests(t *testing.T) (seen collector) {
	var last atomic.Pointer[collector]
	inner := quickScenario().WithSeeds(1)
	inner.Bites = func(*Result) error {
		now := readCollector()
		if before := last.Swap(&now); before != nil {
			assert.Equal(t, *before, now)
		}
		return nil
	}
	t.Run("all", func(t *testing.T) {
		for range 3 {
			t.Run("parallel", func(t *testing.T) {
				t.Parallel()
				assert.NoError(t, inner.Guarded(CallLimit, func(Scenario) { Test(t, inner) }))
				Test(t, inner)
			})
		}
	})
	return *last.Load()
}

func TestGCSettingsAreRestored(t *testing.T) {
	if !subprocess.IsChild() {
		t.Setenv("GOGC", "")
		t.Setenv("GOMEMLIMIT", "")
		assert.Regexp(t, `(?m)^--- PASS: `+t.Name(), runChild(t, "-test.parallel=3"))
		return
	}
	testgc.Release()
	before := readCollector()
	assert.Zero(t, before.ballasts)
	assert.Equal(t, collector{before.percent, before.limit, 1}, collectorInTests(t))
	assert.Equal(t, before, readCollector())

	debug.SetGCPercent(50)
	tuned := readCollector()
	assert.Equal(t, tuned, collectorInTests(t))
	assert.Equal(t, tuned, readCollector())
}

func TestResultsPageLocatesFailedAssertion(t *testing.T) {
	testflags.OnlySlow(t)
	for _, seeds := range []int{0, 1, 2} { // zero selects Script instead of RunScript
		for _, ending := range []string{"continues", "ends", "stops"} {
			t.Run(ending+strconv.Itoa(seeds), func(t *testing.T) {
				play := func(t *testing.T, cluster *Script) {
					cluster.Put("x", "apple")
					assert.Empty(t, cluster.Get("x"))
					switch ending {
					case "continues":
						cluster.Put("x", "cherry")
					case "stops":
						t.FailNow()
					}
				}
				if subprocess.IsChild() {
					renderer = nil
					s := Scenario{Title: "Fruit", Protocols: []Protocol{Raft}, Seeds: seeds, Settings: Settings{Reads: ReadLease}}
					s.Set = map[string]string{"latency": "2ms"}
					if seeds == 0 {
						play(t, s.Script(t))
					} else {
						s.RunScript(t, play)
					}
					return
				}
				dir := t.TempDir()
				out := runChild(t, "-test.artifacts", "-test.outputdir="+dir)
				data, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
				require.NoError(t, err, out)
				page := string(data)
				for _, want := range []string{`raft: failed`, `→ +\d+\s+assert.Empty`, `last step: .*read.*apple`, `>Settings: reads=lease; latency=2ms<`, `"synopsis">Failed after the call at runner_process_test.go:`} {
					assert.Regexp(t, want, page)
				}
				assert.Equal(t, ending == "stops", strings.Contains(page, "The test stopped at"))
			})
		}
	}
}

func TestSubtestsWithSingleSeed(t *testing.T) {
	if subprocess.IsChild() {
		s := quickScenario().WithSeeds(1)
		s.Name = "single"
		t.Run("passes", func(t *testing.T) { Test(t, s) })
		s.Expect = []Expectation{Check("nothing", func(t *CheckT, _ *Result) { t.Errorf("never holds") })}
		t.Run("fails", func(t *testing.T) { Test(t, s) })
		return
	}
	passing, failing := t.Name()+"/passes/raft/single", t.Name()+"/fails/raft/single"
	out := runChild(t, "-shrink=false")
	assert.NotContains(t, out, passing)
	assert.Contains(t, out, "--- FAIL: "+failing+"/1 ")
	for _, seed := range []string{"", "/1"} {
		assert.Contains(t, runChild(t, "-test.run="+passing+seed), "--- PASS: "+passing+seed+" ")
		assert.NotContains(t, runChild(t, "-test.skip="+failing+seed), "never holds")
	}
}

func TestDivergingReplayIsReported(t *testing.T) {
	s := quickScenario()
	if subprocess.IsChild() {
		Test(t, s)
		return
	}
	same := Run(s, Raft, 1).Freeze()
	otherEvents, fixed := same, same
	otherEvents.Fingerprint = "0123456789abcdef"
	fixed.Failure = Class{Outside, linearizable}
	assert.Regexp(t, `(?s)The replay ran with the same result, but different events.*\nPASS`, runChild(t, "-schedule", oneLine(otherEvents)))
	assert.Regexp(t, `(?s)The replay ran differently.*Linearizability.*\nPASS`, runChild(t, "-schedule", oneLine(fixed), "-test.v=false"))
	out := runChild(t, "-schedule", oneLine(same))
	assert.Contains(t, out, "\nPASS")
	assert.NotContains(t, out, "The replay ran")
}

func TestUnchangedRunIsNotReportedAsShrunk(t *testing.T) {
	testflags.OnlySlow(t)
	if subprocess.IsChild() {
		s := quickScenario().WithFaults(sim.Schedule{sim.Pause{Span: sim.Between(400*time.Millisecond, 600*time.Millisecond), Target: "S1"}})
		s.Expect = []Expectation{Check("never holds", func(t *CheckT, _ *Result) { t.Errorf("planted") })}
		Test(t, s.WithSeeds(1))
		return
	}
	out := runChild(t)
	assert.Contains(t, out, "In seed 1:")
	assert.NotContains(t, out, "shrunk")
}
