package lab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// emptyStore acknowledges writes without storing them.
type emptyStore struct{ rsm.StateMachine }

func (emptyStore) Apply(command []byte) []byte { return rsm.NewKeyValue().Apply(command) }

// defectiveEnv is an environment that, after one second, either panics or drops all replies to
// clients, depending on its defects.
type defectiveEnv struct {
	node.Env
	defects []string
}

func (e defectiveEnv) Send(to node.ID, m node.Message) {
	_, isReply := m.(rsm.Reply)
	switch isLate := e.Now() > time.Second; {
	case isLate && slices.Contains(e.defects, "panic"):
		panic("planted")
	case isLate && isReply && slices.Contains(e.defects, "Liveness"):
		return
	}
	e.Env.Send(to, m)
}

// fixedChecker returns one error after each handler call, and another at the end of the run.
type fixedChecker struct{ early, late error }

func (f fixedChecker) Check(node.ID, node.Handler) error { return f.early }
func (f fixedChecker) CheckAll() error                   { return f.late }

// violatingRaft returns a protocol that violates exactly the named checks.
func violatingRaft(defects ...string) Protocol {
	p := Protocol{Name: "defective"}
	var checker fixedChecker
	if slices.Contains(defects, "Early") {
		checker.early = errors.Join(errors.New("unnamed"), &node.Violation{Invariant: "Early"})
	}
	if slices.Contains(defects, "Late") {
		checker.late = &node.Violation{Invariant: "Late"}
	}
	p.Invariants = func() Invariants { return checker }
	p.Server = func(ids []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		if slices.Contains(defects, linearizable) {
			machine = func() rsm.StateMachine { return emptyStore{rsm.NewKeyValue()} }
		}
		server := Raft.Server(ids, machine, s)
		return func(env node.Env) node.Handler {
			h := server(defectiveEnv{env, defects})
			if slices.Contains(defects, OneLeaderPerTerm) {
				return falseLeader{h}
			}
			return h
		}
	}
	return p
}

func withListedPause(s Scenario) Scenario {
	s.Duration = 2 * time.Second
	s.Clients = []Load{{Rate: 30}}
	s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(500*time.Millisecond, 600*time.Millisecond), Target: "S3"}}
	return s
}

func writeWaitAndRead(_ *testing.T, cluster *Script) {
	cluster.Put("x", "1")
	cluster.Get("x")
	cluster.Wait(2 * time.Second)
}

// wantingEntries lists the entry points that support WantViolation.
var wantingEntries = map[string]func(*testing.T, Scenario){
	"listed": func(t *testing.T, s Scenario) { Test(t, withListedPause(s)) },
	"swarm": func(t *testing.T, s Scenario) {
		s.Duration = 2 * time.Second
		s.Clients = []Load{{Rate: 30}}
		Test(t, s)
	},
	"Vary": func(t *testing.T, s Scenario) {
		s.Vary = func(uint64) Scenario { return withListedPause(Scenario{}) }
		Test(t, s)
	},
	"Server": func(t *testing.T, s Scenario) {
		p := s.Protocols[0]
		s.Server = p.Server([]node.ID{1, 2, 3}, func() rsm.StateMachine { return rsm.NewKeyValue() }, Settings{})
		s.Invariants, s.Protocols = p.Invariants, s.Protocols[1:]
		Test(t, withListedPause(s))
	},
	"Explore":   Explore,
	"RunScript": func(t *testing.T, s Scenario) { s.RunScript(t, writeWaitAndRead) },
	"Script":    func(t *testing.T, s Scenario) { writeWaitAndRead(t, s.WithSeeds(0).Script(t)) },
}

// wantingOf returns a scenario that sets WantViolation to the given check name, and that actually
// violates the checks listed in defects.
func wantingOf(wanted string, defects ...string) Scenario {
	s := Scenario{WantViolation: wanted, Seeds: 2, Protocols: []Protocol{violatingRaft(defects...)}}
	if slices.Contains(defects, "my claim") {
		s.Expect = []Expectation{Check("my claim", func(t *CheckT, _ *Result) { t.FailNow() })}
	}
	return s
}

// wantingCase describes a test, whether it must pass, and the strings that its output must contain.
type wantingCase struct {
	name     string
	entry    func(*testing.T, Scenario)
	scenario Scenario
	passes   bool
	texts    []string
}

type wantingCases []wantingCase

const expectedMark = "This violation is expected."

func (w *wantingCases) pass(name string, entry func(*testing.T, Scenario), s Scenario, texts ...string) {
	*w = append(*w, wantingCase{name, entry, s, true, append(texts, expectedMark)})
}

func (w *wantingCases) fail(name string, entry func(*testing.T, Scenario), s Scenario, texts ...string) {
	*w = append(*w, wantingCase{name, entry, s, false, texts})
}

// verify runs the cases in a child process, where they may fail.
func (w wantingCases) verify(t *testing.T) {
	if subprocess.IsChild() {
		for _, c := range w {
			fmt.Printf("<%s>\n", c.name)
			passed := t.Run("case", func(t *testing.T) { c.entry(t, c.scenario) })
			fmt.Printf("</%s>%v\n", c.name, passed)
		}
		return
	}
	all := runChild(t, "-shrink=false")
	for _, c := range w {
		_, rest, _ := strings.Cut(all, "<"+c.name+">")
		out, verdict, ended := strings.Cut(rest, "</"+c.name+">")
		require.True(t, ended, "%s: %s", c.name, out)
		assert.Equal(t, c.passes, strings.HasPrefix(verdict, "true"), "%s: %s", c.name, out)
		for _, text := range c.texts {
			assert.Contains(t, out, text, c.name)
		}
	}
	t.Log(len(w), "cases")
}

func TestWantViolationAmongOtherFailures(t *testing.T) {
	testflags.OnlySlow(t)
	unsupported := map[string][]string{"Explore": {"Liveness", "my claim"}, "RunScript": {"Liveness"}, "Script": {"Liveness"}}
	var cases wantingCases
	for name, entry := range wantingEntries {
		checks := []string{linearizable, "Liveness", OneLeaderPerTerm, "Early", "Late", "my claim"}
		checks = slices.DeleteFunc(checks, func(check string) bool { return slices.Contains(unsupported[name], check) })
		for _, wanted := range checks {
			respelled := strings.ToUpper(strings.ReplaceAll(wanted, " ", ""))
			cases.fail(name+" without "+wanted, entry, wantingOf(wanted), "No other check failed", "does not prove safety")
			for _, other := range checks {
				cases.pass(name+": "+wanted+" and "+other, entry, wantingOf(respelled, wanted, other), wanted)
				if other != wanted {
					cases.fail(name+": "+other+" for "+wanted, entry, wantingOf(wanted, other), "failed instead", other)
				}
			}
		}
	}
	cases.verify(t)
}

func TestWantViolationDoesNotHideOtherErrors(t *testing.T) {
	testflags.OnlySlow(t)
	var cases wantingCases
	for name, entry := range wantingEntries {
		s := wantingOf(linearizable, linearizable, "Early", OneLeaderPerTerm)
		cases.pass(name+" Only", entry, s.Only("Early"))
		cases.pass(name+" OutsideOnly", entry, s.OutsideOnly())
		s.Protocols = []Protocol{s.Protocols[0], Paxos}
		cases.fail(name+" second protocol", entry, s, "WantViolation")
		s.WantViolation = "Linearisability"
		cases.fail(name+" misspelled", entry, s, "did you mean Linearizability?")
		s = wantingOf("Early", "Early")
		cases.pass(name+" selected", entry, s.Only("Early"))
		cases.fail(name+" disabled by Only", entry, s.Only("Late"), "leaves enabled")
		cases.fail(name+" disabled by OutsideOnly", entry, s.OutsideOnly(), "leaves enabled")
		s.Set = map[string]string{"servers": "many"}
		cases.fail(name+" invalid", entry, s, "servers")
		cases.fail(name+" wants panic", entry, wantingOf("panic", "panic"), "invalid value")
		cases.fail(name+" only panics", entry, wantingOf(linearizable, "panic"), "planted")
		if name == "Explore" { // Explore ignores expectations, and stops at the wrong response before the panic occurs
			continue
		}
		s = wantingOf(linearizable, linearizable, "panic")
		cases.fail(name+" panics later", entry, s, "planted")
		cases.fail(name+" panics with OutsideOnly", entry, s.OutsideOnly(), "planted")
		s = wantingOf("my claim", "my claim")
		s.Expect = append(s.Expect, Check("broken", func(t *CheckT, _ *Result) {
			t.Error("failed")
			panic("planted")
		}))
		cases.fail(name+" other Check panics", entry, s, "planted")
		s.WantViolation = "broken"
		cases.fail(name+" named Check panics", entry, s, "planted")
	}
	inner := func(uint64) Scenario { return withListedPause(Scenario{WantViolation: linearizable}) }
	cases.fail("inside Vary", Test, Scenario{Seeds: 1, Vary: inner}, "WantViolation had no effect")
	cases.fail("hint", wantingEntries["Script"], wantingOf("", "Early"), `set WantViolation: "Linearizability"`)
	cases.verify(t)
}

func TestWantViolationOfExpectationsAndQueues(t *testing.T) {
	testflags.OnlySlow(t)
	var cases wantingCases
	span := sim.Between(time.Second, 3*time.Second)
	crash := sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 4*time.Second), Target: sim.All}}
	timed := Scenario{Seeds: 1, Clients: []Load{{Rate: 50}}, Schedule: crash, Expect: []Expectation{
		AnswersWithin(span, 100*time.Millisecond), NoAnswersFrom(span, sim.All), LeaderCount(span, sim.All, 1), LeaderStays(span),
		CaughtUpBy(3*time.Second, sim.All), LatencyAtMost(span, 80, 100*time.Millisecond), ThroughputAtLeast(span, 35),
	}}
	for i, name := range strings.Fields("AnswersWithin NoAnswersFrom LeaderCount LeaderStays CaughtUpBy LatencyAtMost ThroughputAtLeast") {
		timed.WantViolation = name
		cases.pass(name, Test, timed, timed.Expect[i].label())
	}
	for met, handler := range map[string]func(*Job){
		"AtLeastOnce": func(job *Job) {
			job.Effect("charge")
			job.Acknowledge()
		},
		"AtMostOnce": func(job *Job) {
			job.Acknowledge()
			job.EffectOnce("charge", job.Text)
		},
	} {
		s := Queues{"q": {Lease: time.Second}}.Scenario(Producer{Queue: "q", Rate: 3}, Consumer{Queue: "q"}.Handle(handler)).WithSeeds(1)
		s.Duration = 2 * time.Second
		s.Expect = []Expectation{ExactlyOnce("q", "charge"), AtLeastOnce("q", "charge"), AtMostOnce("q", "charge")}
		for _, s.WantViolation = range []string{"ExactlyOnce", "AtLeastOnce", "AtMostOnce"} {
			if s.WantViolation == met {
				cases.fail(met, Test, s, "failed instead", "ExactlyOnce")
			} else {
				cases.pass(s.WantViolation+" despite "+met, Test, s)
			}
		}
	}
	lose := func(t *testing.T, s Scenario) {
		s.Workload = Messaging{}.Workload()
		cluster := s.Script(t)
		cluster.Queue("q").Publish("order")
		cluster.Crash(sim.All)
		cluster.Wait(time.Second)
		cluster.Heal()
	}
	cases.pass("queue script", lose, Scenario{WantViolation: "Lost Message", Protocols: []Protocol{Backup}})
	cases.fail("other guarantee", lose, Scenario{WantViolation: "Prefetch", Protocols: []Protocol{Backup}}, "Lost Message")
	cases.fail("durable queue", lose, Scenario{WantViolation: "Lost Message", Protocols: []Protocol{Raft}}, "in 1 run.")
	rare := Scenario{WantViolation: "rare", Servers: 1, Duration: time.Second, Clients: []Load{{Rate: 10}}, Protocols: []Protocol{Raft}}
	rare.Expect = []Expectation{Check("rare", func(t *CheckT, r *Result) { assert.LessOrEqual(t, r.Seed, uint64(testSeeds)) })}
	cases.pass("additional seeds", Test, rare, "/more")
	cases.verify(t)
}

func TestWantViolationAfterDataLoss(t *testing.T) {
	testflags.OnlySlow(t)
	var cases wantingCases
	want := func(p Protocol, name string) Scenario { return Scenario{Protocols: []Protocol{p}, WantViolation: name} }
	for name, target := range map[string]sim.Target{"State Machine Safety": sim.Follower, "Leader Append-Only": "S1+S2"} {
		s := want(Raft, name).WithSeeds(5)
		s.Duration = 2 * time.Second
		s.Schedule = sim.Schedule{sim.Wipe{Span: sim.Between(200*time.Millisecond, 210*time.Millisecond), Target: target}}
		cases.fail("early wipe "+name, Test, s, "found no violation", "failed instead", "other seeds")
	}
	diverge := func(t *testing.T, s Scenario) {
		cluster := s.Script(t)
		cluster.Put("x", "1")
		cluster.Wait(time.Second)
		cluster.Cut("S3")
		for _, fault := range []sim.Fault{sim.Wipe{Target: "S1+S2"}, sim.Crash{Target: "S1+S2"}} {
			end := cluster.Begin(fault)
			cluster.Wait(time.Second)
			end()
			cluster.Wait(time.Second)
			cluster.Put("x", "2")
		}
	}
	cases.pass("applied", diverge, want(Raft, "statemachinesafety"), "applied different entries")
	cases.pass("committed", diverge, want(Raft, "Leader Completeness"), "is missing the entry")
	cases.pass("learned", diverge, want(Paxos, "Agreement"), "learned a different value")
	for _, name := range []string{"Adopts the Highest", "One Value per Ballot"} {
		cases.fail(name, diverge, want(Paxos, name),
			"instead: Promise Never Goes Down.", "no longer be checked after a violation of Promise Never Goes Down")
	}
	cases.pass("Explore", Explore, want(Backup, linearizable))
	cases.fail("adjective", Test, want(Raft, "linearizable"), "did you mean Linearizability?")
	cases.fail("constructor", Test, want(Raft, "exactly once"), "add lab.ExactlyOnce(...)")
	lose := func(t *testing.T, s Scenario) {
		s.Workload = Messaging{}.Workload()
		cluster := s.Script(t)
		orders := cluster.Queue("orders")
		cluster.Wait(time.Second)
		cluster.Cut("S1")
		orders.Publish("book")
		cluster.Crash("S1")
		cluster.Wait(time.Second)
		orders.Publish("pen")
		orders.Receive()
	}
	cases.pass("queue script", lose, want(Backup, linearizable), "book")
	cases.verify(t)
}

func TestWantViolationSelectsAmongQueueViolations(t *testing.T) {
	testflags.OnlySlow(t)
	slow := func(job *Job) {
		job.Work(500 * time.Millisecond)
		job.Acknowledge()
	}
	s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 10}, Consumer{Queue: "q"}.Handle(slow))
	s.Duration = 4 * time.Second
	s.Schedule = sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.Leader}}
	for _, s.wanted = range []string{linearizable, "Lost Message"} {
		r := Run(s, Backup, 1)
		assert.Equal(t, s.wanted, r.Failure.Invariant, r.Err)
		assert.Equal(t, s.wanted == linearizable, len(r.Report.Core) > 0)
	}
}

func TestExpectedViolationHasNoAdvice(t *testing.T) {
	s := Scenario{Clients: []Load{{Rate: 10}}, Schedule: sim.Schedule{sim.Wipe{Span: sim.Between(time.Second, 2*time.Second), Target: sim.All}}}
	r := Run(s, Raft, 1)
	assert.Contains(t, r.Violation, "without wiping")
	s.wanted = r.Failure.Invariant
	assert.Regexp(t, "(?m)without its votes and its log$", Run(s, Raft, 1).Violation)
}

// A violation of one built-in invariant must not make other invariants fail.
func TestWantViolationOfBuiltInInvariants(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range Protocols() {
		var found []string
		for _, name := range append(p.invariantNames(), linearizable) {
			s := Scenario{Settings: Settings{Reads: ReadLease}, Protocols: []Protocol{p}, WantViolation: name}
			_, complaint := playScript(s, func(cluster *Script) {
				cluster.Put("x", "1")
				cluster.Wait(time.Second)
				old := cluster.Leader()
				cluster.Begin(sim.ClockDrift{Target: sim.Leader, Rate: -0.9})
				cluster.Cut(sim.Leader)
				cluster.Client(cluster.WaitForLeader(old)).Put("x", "2")
				cluster.Client(old).Get("x")
			})
			if complaint == "" {
				found = append(found, name)
			} else {
				assert.Contains(t, complaint, "found no violation", name)
			}
		}
		assert.Contains(t, found, linearizable)
		t.Log(found)
		for _, name := range found {
			assert.Regexp(t, "Lease|Read|Linearizability", name, p.Name)
		}
	}
}

func TestWantViolationFlags(t *testing.T) {
	testflags.OnlySlow(t)
	if subprocess.IsChild() {
		s := withListedPause(wantingOf("third seed", "Early")).WithSeeds(2)
		s.Expect = []Expectation{Check("third seed", func(t *CheckT, r *Result) { assert.Less(t, r.Seed, uint64(3)) })}
		Test(t, s)
		return
	}
	cache, dir := t.TempDir(), t.TempDir()
	for _, variable := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(variable, cache)
	}
	filesIn := func(dir string) (paths []string) {
		require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() && !strings.HasPrefix(entry.Name(), ".") {
				paths = append(paths, path)
			}
			return err
		}))
		return paths
	}
	pass := func(flags ...string) string {
		out := runChild(t, flags...)
		assert.Regexp(t, "(?m)^PASS$", out, flags)
		return out
	}
	assert.Contains(t, runChild(t), `no violation of "third seed" in 2 runs.`)
	assert.Contains(t, runChild(t, "-seed=2"), "in 1 run.")

	results := filepath.Join(dir, "results")
	assert.NotContains(t, pass("-seeds=9", "-test.v=false", "-results="+results), expectedMark)
	assert.Empty(t, filesIn(cache), "nothing must be added to the failure history")
	saved, err := os.ReadFile(results)
	require.NoError(t, err)
	assert.Equal(t, 3, strings.Count(string(saved), `"verdict":"violation"`), "%s", saved)

	assert.Contains(t, pass("-for=1m", "-shrink=false"), "-seed 3 -artifacts")
	assert.Contains(t, pass("-seed=3", "-shrink=false"), "In seed 3:")
	out := pass("-seeds=9")
	assert.Contains(t, out, "In seed 3:", "shrinking must not remove the only fault of a failed Check")
	assert.Contains(t, out, "-seed 3 -artifacts")

	pass("-seed=3", "-test.v=false", "-test.artifacts", "-test.outputdir="+dir)
	replay := regexp.MustCompile(`(?m)^.*smallest.*replay\.json$`).FindString(strings.Join(filesIn(dir), "\n"))
	assert.Contains(t, pass("-schedule="+replay), "In the replay:")
}

func TestWantViolationOutsideTests(t *testing.T) {
	s := withListedPause(wantingOf(linearizable, linearizable, "Late"))
	p := s.Protocols[0]
	assert.Equal(t, "Late", Run(s, p, 1).Failure.Invariant)
	assert.Contains(t, fmt.Sprint(Run(s, Raft, 1).Evidence().Ignored), "WantViolation had no effect")

	wanting, err := s.wanting(checksOfTest)
	require.NoError(t, err)
	replay, err := ReadReplay(strings.NewReader(oneLine(Run(wanting, p, 1).Freeze())))
	require.NoError(t, err)
	assert.Equal(t, linearizable, replay.Run(withListedPause(Scenario{}), p).Failure.Invariant)
}

func TestWantViolationAcceptsEveryQueueCheck(t *testing.T) {
	paths, err := filepath.Glob("../scenarios/mqjudge/*.go")
	require.NoError(t, err)
	var source string
	for _, path := range paths {
		content, err := os.ReadFile(path)
		require.NoError(t, err)
		source += string(content)
	}
	constants := regexp.MustCompile(`(?m)(\w+) += "(.+)"$`).FindAllStringSubmatch(source, -1)
	constants = slices.DeleteFunc(constants, func(c []string) bool { return !strings.Contains(source, "reportViolation("+c[1]+",") })
	require.NotEmpty(t, constants)
	for _, c := range constants {
		assert.Contains(t, queueChecks, c[2])
	}
}

func TestScenarioMistakesDoNotSatisfyWantViolation(t *testing.T) {
	const ms = time.Millisecond
	span := sim.Between(1000*ms, 1500*ms)
	wanting := func(x Expectation, faults ...sim.Fault) Scenario {
		return Scenario{
			Seeds: 1, Duration: 2500 * ms, Clients: []Load{{Sessions: 1, Think: 20 * ms}},
			Schedule: faults, Expect: []Expectation{x}, WantViolation: x.name(),
		}
	}
	script := func(t *testing.T, s Scenario) {
		s.Clients = nil
		s.RunScript(t, func(_ *testing.T, cluster *Script) {
			for cluster.Now() < 2000*ms {
				cluster.Put("x", "1")
				cluster.Wait(50 * ms)
			}
		})
	}
	var cases wantingCases
	mistake := func(name string, entry func(*testing.T, Scenario), s Scenario, advice string) {
		cases.fail(name, entry, s, "no verdict", advice)
		s.AllowNoEvidence = true
		cases.pass(name+", allowed", entry, s)
	}
	for name, entry := range map[string]func(*testing.T, Scenario){"test": Test, "script": script} {
		always := sim.Span{}
		for _, x := range []Expectation{LeaderStays(always), LeaderCount(always, sim.All, 1), AnswersWithin(always, 120*ms)} {
			name := name + " " + x.name()
			mistake(name, entry, wanting(x, sim.Crash{Span: span, Target: sim.Follower}), "start the span later")
			cases.pass(name+" fails later too", entry, wanting(x, sim.Crash{Span: span, Target: sim.Leader}))
			cases.pass(name+" after an early fault", entry, wanting(x, sim.Pause{Span: sim.Between(ms, 500*ms), Target: sim.All}))
		}
		tooFast := AnswersWithin(span, ms)
		filter := func(types string) sim.Fault { return sim.Filter{Span: span, Types: types, Drop: 0.1} }
		mistake(name+" type", entry, wanting(tooFast, filter("AppendEntrys")), "AppendEntrys")
		mistake(name+" second type", entry, wanting(tooFast, filter("replicate+Acept")), `Unknown message type "Acept"`)
		cases.fail(name+" type, not found", entry, wanting(LeaderStays(span), filter("AppendEntrys")), "no verdict", "AppendEntrys")
		cases.pass(name+" type of each protocol", entry, wanting(tooFast, filter("Accept"), filter("AppendEntries")))
		s := wanting(tooFast, filter("Accept"))
		mistake(name+" type of one protocol", entry, s, "add one corresponding fault")
		s.Protocols = []Protocol{Raft}
		mistake(name+" type of an untested protocol", entry, s, "Accept")

		s = wanting(LeaderStays(span), sim.Crash{Span: sim.Between(1100*ms, 1500*ms), Target: sim.Leader})
		s.Expect = append(s.Expect, tooFast)
		cases.pass(name+" other checks", entry, s, "These checks also failed in the original run: AnswersWithin.")
	}
	queue := Queues{"orders": {Lease: time.Second}}.Scenario(
		Producer{Queue: "orders", Rate: 2},
		Consumer{Queue: "orders"}.Handle(func(job *Job) {
			job.EffectOnce("charge", job.Text)
			job.Acknowledge()
		}),
	)
	queue.Protocols, queue.Seeds, queue.WantViolation = []Protocol{Raft}, 1, "ExactlyOnce"
	queue.Expect = []Expectation{ExactlyOnce("orders", "charged")}
	mistake("effect", Test, queue, "did you mean charge?")
	queue.Expect = []Expectation{ExactlyOnce("orders", "charge"), ExactlyOnce("orders", "recharge")}
	cases.pass("forgotten effect with a similar name", Test, queue, "This violation is expected")
	queue.Expect = []Expectation{ExactlyOnce("orders", "cha")}
	cases.pass("forgotten effect that is a prefix", Test, queue, "This violation is expected")
	queue.Expect = []Expectation{ExactlyOnce("order", "charge")}
	cases.fail("queue", Test, queue, "No producer published to this queue")
	cases.verify(t)
}

func TestAdviceAfterWipeLeadsToPassingScript(t *testing.T) {
	wipeFollower := func(s *Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		restart := s.Begin(sim.Wipe{Target: sim.Follower})
		s.Wait(50 * time.Millisecond)
		restart()
		s.Wait(time.Second)
		assert.Equal(t, "1", s.Get("x"))
	}
	scenario := Scenario{Protocols: []Protocol{Paxos}}
	if subprocess.IsChild() {
		wipeFollower(scenario.Script(t))
		return
	}
	assert.Contains(t, runChild(t), "lab.Scenario{}.OutsideOnly().RunScript(t, script)")
	wipeFollower(scenario.OutsideOnly().Script(t))
	Scenario{}.OutsideOnly().RunScript(t, func(_ *testing.T, s *Script) { wipeFollower(s) })
}

func TestOutsideOnlyIsSuggestedOnlyIfItDisablesTheInvariant(t *testing.T) {
	suggests := func(invariant string, s Scenario) bool {
		r := &Result{Failure: Class{Judge: Inside, Invariant: invariant}, plan: s.draft(1).plan}
		return strings.Contains(strings.Join(suggestContinuing(r), " "), "OutsideOnly")
	}
	assert.True(t, suggests(StateEquality, Scenario{}))
	assert.False(t, suggests(StateEquality, Scenario{}.Only(StateEquality)))
	for _, invariant := range []string{ReplicasAgree, OneLeaderPerTerm, DamageHasACause} {
		assert.False(t, suggests(invariant, Scenario{}), invariant)
	}
}
