package lab_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const second, milli = time.Second, time.Millisecond

func listed(faults ...sim.Fault) func(*rand.Rand, int) sim.Schedule {
	return func(*rand.Rand, int) sim.Schedule { return faults }
}

func requirePass(t *testing.T, r *lab.Result) {
	t.Helper()
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s, seed %d: %s %v", r.Protocol.Name, r.Seed, r.Violation, r.Err)
}

func expecting(x lab.Expectation, faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{Clients: []lab.Load{{Rate: 20}}, Schedule: faults, Expect: []lab.Expectation{x}}
}

func TestExpectationsFailOnlyBuggyServers(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range symptoms() {
		t.Run(name, func(t *testing.T) {
			s, plain := c.scenario(), c.scenario()
			plain.Expect = nil
			for seed := range uint64(testflags.SlowAmount(1, 10)) {
				for _, p := range lab.Protocols() {
					requirePass(t, lab.Run(s, p, seed))
				}
				requirePass(t, lab.Run(plain, c.wrong, seed))
				r := lab.Run(s, c.wrong, seed)
				assert.Regexp(t, c.message, r.Violation)
				require.Equal(t, lab.Class{Judge: lab.Expected, Invariant: c.expect.String()}, r.Failure)
				assert.Equal(t, "not met: "+strings.Replace(c.expect.String(), "answers", "responses", 1), r.Plot().Faults[1].Label)
			}
			assert.Equal(t, lab.Run(plain, lab.Raft, 1).Fingerprint, lab.Run(s, lab.Raft, 1).Fingerprint)
		})
	}
}

func TestShrinkingKeepsFaultThatExpectationNeeds(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range symptoms() {
		t.Run(name, func(t *testing.T) {
			s := c.scenario()
			s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(7*second, 8*second), Target: "S2"}}
			s.Faults = listed(c.fault)
			r := lab.Run(s, c.wrong, 1)
			small, search, err := lab.Shrink(t.Context(), r.Freeze(), s, c.wrong, lab.Budget{Runs: testflags.SlowAmount(15, 200)}, nil)
			require.NoError(t, err)
			assert.Equal(t, sim.Schedule{c.fault}, small.Schedule)
			assert.Equal(t, 3, small.Servers)
			assert.True(t, search.Passes)

			file, err := json.Marshal(small)
			require.NoError(t, err)
			read, err := lab.ReadReplay(bytes.NewReader(file))
			require.NoError(t, err)
			assert.Equal(t, small.Violation, read.Run(s, c.wrong).Violation)
		})
	}
}

// If an expectation is itself wrong, a correct protocol fails it too. No control run can then show
// which faults the failure needs, so shrinking must keep them.
func TestShrinkingKeepsFaultsOfWrongExpectation(t *testing.T) {
	cut := sim.Partition{Span: cutSpan, Side: "S1"}
	never := lab.Check("the impossible", func(t *lab.CheckT, _ *lab.Result) { t.FailNow() })
	for _, x := range []lab.Expectation{lab.NoAnswersFrom(cutSpan, sim.All), never} {
		for _, s := range []lab.Scenario{expecting(x, cut), expecting(x).WithFaults(sim.Schedule{cut}), {Faults: listed(cut), Expect: []lab.Expectation{x}}} {
			s.Clients = []lab.Load{{Rate: 5}}
			small, _, err := lab.Shrink(t.Context(), lab.Run(s, lab.Raft, 1).Freeze(), s, lab.Raft, lab.Budget{Runs: 5}, nil)
			require.NoError(t, err)
			assert.Equal(t, sim.Schedule{cut}, small.Schedule)
		}
	}
}

func TestReplayOfLinearizabilityFailureSkipsExpectations(t *testing.T) {
	s := expecting(lab.NoAnswersFrom(cutSpan, sim.Leader), sim.Partition{Span: cutSpan, Side: sim.Leader})
	f := lab.Run(s, lab.Raft, 1).Freeze()
	f.Schedule = nil
	assert.False(t, f.Passes(s, lab.Raft))
	f.Failure = lab.Class{Judge: lab.Outside, Invariant: "Linearizability"}
	assert.True(t, f.Passes(s, lab.Raft))
}

func TestRoleSelectsSameServersInFaultAndExpectation(t *testing.T) {
	for side, sides := range map[sim.Target][2]sim.Target{
		sim.Leader:         {sim.Leader, sim.Followers},
		sim.Followers:      {sim.Leader, sim.Followers},
		sim.Minority:       {sim.Minority, sim.Majority},
		sim.Majority:       {sim.Minority, sim.Majority},
		sim.LeaderMinority: {sim.Minority, sim.Majority},
		"follower+leader":  {"leader+follower", sim.Followers},
	} {
		for seed := range uint64(testflags.SlowAmount(1, 10)) {
			s := expecting(lab.NoAnswersFrom(cutSpan, sides[0]), sim.Partition{Span: cutSpan, Side: side})
			s.Servers = 5
			s.Expect = append(s.Expect, lab.LeaderCount(laterSpan, sides[0], 0), lab.LeaderCount(laterSpan, sides[1], 1))
			s.Schedule = append(s.Schedule, sim.Pause{Span: sim.Between(5*second, 6*second), Target: side})
			requirePass(t, lab.Run(s, lab.Raft, seed))
			s.Expect = []lab.Expectation{lab.NoAnswersFrom(cutSpan, sides[1])}
			assert.Equal(t, lab.Expected, lab.Run(s, lab.Raft, seed).Failure.Judge, side)
		}
	}
}

// The expectations use a separate recorder, whereas this test derives its limits from the result's
// Leaders and Operations. The two sources must agree to the nanosecond.
func TestExpectationsFailExactlyAtTheirLimit(t *testing.T) {
	crash := sim.Crash{Span: cutSpan, Target: sim.Leader}
	run := func(x lab.Expectation) *lab.Result { return lab.Run(expecting(x, crash), lab.Raft, 1) }
	r := run(lab.LeaderStays(laterSpan))
	elected := r.Leaders[1].At
	var slowest time.Duration
	for _, o := range r.Operations {
		if o.Called >= second {
			slowest = max(slowest, o.Latency())
		}
	}
	for _, x := range []func(excess time.Duration) lab.Expectation{
		func(d time.Duration) lab.Expectation { return lab.AnswersWithin(sim.Between(second, 0), slowest-d) },
		func(d time.Duration) lab.Expectation {
			return lab.LeaderCount(sim.Between(second, elected+d), sim.All, 0)
		},
		func(d time.Duration) lab.Expectation { return lab.LeaderCount(sim.Between(elected-d, 0), sim.All, 1) },
		func(d time.Duration) lab.Expectation { return lab.LeaderStays(sim.Between(elected-d, 20*second)) },
		func(d time.Duration) lab.Expectation { return lab.LeaderStays(sim.Between(800*milli, second+d)) },
	} {
		requirePass(t, run(x(0)))
		assert.Equal(t, lab.Expected, run(x(1)).Failure.Judge, x(1))
	}
	assert.Contains(t, run(lab.CaughtUpBy(3*second, sim.All)).Violation, "was down")
	requirePass(t, run(lab.CaughtUpBy(3*second, sim.Followers)))
}

func TestUntestedExpectationHasNoVerdict(t *testing.T) {
	idle := func(s *lab.Scenario) { s.Clients = []lab.Load{{Calls: []lab.Call{{At: 6 * second, Number: 1}}}} }
	short := func(s *lab.Scenario) { s.Duration = 1500 * milli }
	mute := func(s *lab.Scenario) { s.Protocols[0] = withoutMajority() }
	with := func(f sim.Fault) func(*lab.Scenario) {
		return func(s *lab.Scenario) { s.Schedule = sim.Schedule{f} }
	}
	for _, c := range []struct {
		expect lab.Expectation
		change func(*lab.Scenario)
		why    string
	}{
		{lab.AnswersWithin(cutSpan, second), idle, "No client issued a request"},
		{lab.CaughtUpBy(5*second, sim.All), idle, "nothing to catch up on"},
		{lab.AnswersWithin(cutSpan, second), short, "Increase Duration"},
		{lab.NoAnswersFrom(cutSpan, sim.Followers), short, "Increase Duration"},
		{lab.LeaderCount(cutSpan, sim.All, 1), short, "Increase Duration"},
		{lab.LeaderStays(cutSpan), short, "Increase Duration"},
		{lab.CaughtUpBy(5*second, sim.All), short, "Increase Duration"},
		{lab.LeaderCount(cutSpan, sim.All, 0), mute, "node.Leader"},
		{lab.LeaderStays(cutSpan), mute, "node.Leader"},
		{lab.CaughtUpBy(5*second, sim.All), mute, "node.StatusReporter"},
		{lab.NoAnswersFrom(cutSpan, sim.Minority), idle, `the "minority" role`},
		{lab.NoAnswersFrom(cutSpan, "S1"), with(sim.Partition{Span: cutSpan, Side: "S1", Other: sim.Clients}), "No request reached"},
		{lab.AnswersWithin(cutSpan, 5*second), func(s *lab.Scenario) {
			s.Schedule = sim.Schedule{sim.Crash{Span: cutSpan, Target: sim.All}}
			s.Timeout = 2 * second
		}, "Scenario.Timeout is 2 s. Increase the Timeout"},
		{lab.NoAnswersFrom(sim.Between(second, second+2*milli), sim.All), short, "respond that quickly"},
		{lab.NoAnswersFrom(sim.Between(0, 100*milli), sim.All), short, "respond that quickly"},
		{lab.Check("a panic", func(_ *lab.CheckT, r *lab.Result) { _ = r.Leaders[99] }), short, "index out of range"},
		{lab.Check("an exit", func(*lab.CheckT, *lab.Result) { runtime.Goexit() }), short, "Use the t that is passed to the Check"},
	} {
		s := expecting(c.expect)
		s.Protocols = []lab.Protocol{lab.Raft}
		c.change(&s)
		r := lab.Run(s, s.Protocols[0], 1)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict, c.expect)
		assert.ErrorContains(t, r.Err, c.why, c.expect)
	}
}

func TestNoAnswersFromWithPartitionedRegion(t *testing.T) {
	testflags.OnlySlow(t)
	run := func(other sim.Target) *lab.Result {
		s := expecting(lab.NoAnswersFrom(cutSpan, "C"), sim.Partition{Span: cutSpan, Side: "C", Other: other})
		s.Set = map[string]string{"regions": "A+B+C:10ms", "leader": "A"}
		return lab.Run(s, lab.Raft, 1)
	}
	r := run("")
	assert.Equal(t, linearizability.VerdictUnknown, r.Verdict)
	assert.ErrorContains(t, r.Err, "No request reached S3")
	assert.ErrorContains(t, r.Err, "set its Other field to sim.All")
	requirePass(t, run(sim.All))
}

func TestCheckFailureHeadlineFormat(t *testing.T) {
	for message, want := range map[string]string{
		"got 2, want 1":  "expected \"one leader\", but the check failed: got 2, want 1",
		" Too many.\nS2": "expected \"one leader\", but the check failed: Too many.\nS2",
		"\nS2":           "expected \"one leader\", but the check failed\nS2",
		" ":              "expected \"one leader\", but the check failed",
	} {
		s := expecting(lab.Check("one leader", func(t *lab.CheckT, _ *lab.Result) { t.Errorf("%s", message) }))
		s.Duration = second
		r := lab.Run(s, lab.Raft, 1)
		assert.Equal(t, want, r.Violation)
		assert.Equal(t, "one leader", r.Failure.Invariant, "the invariant name must not change, because replay files store it")
	}
}

func TestExpectationMustBeTestedByAtLeastOneSeed(t *testing.T) {
	var sum evidence.Evidence
	sum.AddExpectation(evidence.Expectation{Claim: "x", Untested: 1, Why: "No request."})
	assert.False(t, evidence.Judge(sum, evidence.Options{}).Passes())
	sum.Add(evidence.Evidence{Expectations: []evidence.Expectation{{Claim: "x", Met: 1}}})
	assert.Regexp(t, `1 expectation met\nnote: .* No request. \(1 of 2 runs\)`, evidence.Judge(sum, evidence.Options{}).String())
}

func TestInvalidExpectations(t *testing.T) {
	for want, s := range map[string]lab.Scenario{
		"is empty; create it":       expecting(lab.Expectation{}),
		"limit is 500ns":            expecting(lab.AnswersWithin(cutSpan, 500)),
		"end is 4ns":                expecting(lab.LeaderStays(sim.Between(1, 4))),
		"span is empty":             expecting(lab.LeaderStays(sim.Between(second, second))),
		"deadline is 0s":            expecting(lab.CaughtUpBy(0, sim.All)),
		"S4 does not exist":         expecting(lab.NoAnswersFrom(cutSpan, "S1+S4")),
		"C1 does not exist":         expecting(lab.NoAnswersFrom(cutSpan, "C1")),
		`invalid servers "clients"`: expecting(lab.NoAnswersFrom(cutSpan, sim.Clients)),
		`"S1,S2"`:                   expecting(lab.NoAnswersFrom(cutSpan, "S1,S2")),
		`invalid servers ""`:        expecting(lab.LeaderCount(cutSpan, "", 1)),
		"is negative":               expecting(lab.LeaderCount(cutSpan, sim.All, -1)),
		"requires a description":    expecting(lab.Check("x", nil)),
		"has type <nil>":            {Schedule: sim.Schedule{nil}},
		"without &":                 {Schedule: sim.Schedule{&sim.Crash{}}},
	} {
		assert.ErrorContains(t, lab.Run(s, lab.Raft, 1).Err, want)
	}
}

func TestExpectationWithTestify(t *testing.T) {
	calls := 0
	s := expecting(lab.Check("seven leaders", func(t *lab.CheckT, r *lab.Result) {
		calls++
		assert.Len(t, r.Leaders, 7, "first")
		require.Empty(t, r.Leaders, "second")
		t.Error("third \x1b")
	}))
	s.Expect = append(s.Expect, lab.LeaderCount(cutSpan, sim.All, 2))
	r := lab.Run(s, lab.Raft, 1)
	assert.Regexp(t, `(?s)^expected 2 leaders .*\nalso expected "seven leaders", but .*check_expectations_test.go.*first.*second$`, r.Violation)
	method := runtime.FuncForPC(reflect.ValueOf((*lab.CheckT).Errorf).Pointer())
	fileOfCheckT, _ := method.FileLine(method.Entry())
	assert.NotContains(t, r.Violation, filepath.Base(fileOfCheckT))
	assert.Equal(t, second, r.FailedAt())
	assert.Equal(t, 1, calls)
}

func TestScheduleAndFaultsAreCombined(t *testing.T) {
	testflags.OnlySlow(t)
	pause := func(at time.Duration) sim.Fault { return sim.Pause{Span: sim.Between(at, at+milli), Target: "S1"} }
	fixed, drawn, other := pause(second), pause(2*second), pause(20*second)
	base := lab.Scenario{Clients: []lab.Load{{Rate: 5}}, Schedule: sim.Schedule{fixed}, Faults: listed(drawn)}
	must := func(s lab.Scenario, err error) lab.Scenario {
		require.NoError(t, err)
		return s
	}
	has := func(s lab.Scenario, want ...sim.Fault) {
		t.Helper()
		r := lab.Run(s, lab.Raft, 1)
		requirePass(t, r)
		assert.ElementsMatch(t, want, r.Faults)
		assert.ElementsMatch(t, want, slices.Concat(r.Scenario.Schedule, r.Scenario.Faults(rand.New(rand.NewPCG(1, 0)), 3)))
		assert.Equal(t, slices.Contains(want, other), r.Length > 20*second)
	}
	varied := lab.Scenario{Schedule: base.Schedule, Vary: func(uint64) lab.Scenario { return base }}
	for _, s := range []lab.Scenario{base, base.WithDefaults(), must(base.With("servers=3")), lab.Run(base, lab.Raft, 1).Scenario, varied} {
		has(s, fixed, drawn)
		has(must(s.With("faults=none")))
		has(must(s.WithMoreFaults(1, sim.Schedule{other})), fixed, drawn, other)
		replaced := s.WithFaults(sim.Schedule{other})
		has(replaced, other)
		replaced.Schedule = base.Schedule
		has(replaced, other, fixed)
		s.Schedule = append(s.Schedule, other)
		has(s, fixed, drawn, other)
	}
}

func TestScheduleOrTimedExpectationDisablesSwarm(t *testing.T) {
	for _, s := range []lab.Scenario{{Schedule: sim.Schedule{}}, {Expect: []lab.Expectation{lab.LeaderStays(cutSpan)}}} {
		var protocols []string
		s.Seeds = 1
		s.Clients = []lab.Load{{Rate: 5}}
		s.Expect = append(s.Expect, lab.Check("no faults", func(t *lab.CheckT, r *lab.Result) {
			protocols = append(protocols, r.Protocol.Name)
			assert.Empty(t, r.Faults)
		}))
		lab.Test(t, s)
		assert.Equal(t, []string{"raft", "paxos"}, protocols)
	}
}

func TestExpectationRolesResolveInScripts(t *testing.T) {
	s := lab.Scenario{Expect: []lab.Expectation{lab.LeaderCount(laterSpan, sim.Leader, 0), lab.LeaderCount(laterSpan, sim.Majority, 1)}}
	s.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Cut(sim.LeaderMinority)
	})
}

func TestNoAnswersFromPassesIfClientsAreIsolatedWithLeader(t *testing.T) {
	for _, queue := range []bool{false, true} {
		cut := sim.Partition{Span: cutSpan, Side: "leader+C1", Other: sim.All}
		if queue {
			cut.Side += "+C2"
		}
		requirePass(t, lab.Run(symptom{fault: cut, expect: lab.NoAnswersFrom(cutSpan, sim.All), queue: queue}.scenario(), lab.Raft, 1))
	}
}

func TestExpectationsDetectTotalOutage(t *testing.T) {
	for want, x := range map[string]lab.Expectation{
		"still waiting at 1.6 s":   lab.AnswersWithin(sim.Between(1500*milli, 4*second), 100*milli),
		"had applied entries only": lab.CaughtUpBy(2510*milli, sim.All),
	} {
		s := expecting(x, sim.Crash{Span: sim.Between(second, 2500*milli), Target: sim.All})
		s.Clients = []lab.Load{{Sessions: 1, Think: 20 * milli}}
		assert.Contains(t, lab.Run(s, lab.Raft, 1).Violation, want)
	}
}

func TestExpectationEdgeCases(t *testing.T) {
	crash := func(span sim.Span, target sim.Target) sim.Fault { return sim.Crash{Span: span, Target: target} }
	busy := func(s lab.Scenario) lab.Scenario {
		s.Clients = []lab.Load{{Rate: 300}}
		s.Duration = 2 * second
		s.Set = map[string]string{"latency": "10ms"}
		return s
	}
	early := sim.Between(second, 1500*milli)
	again := sim.Between(5*second, 7*second)
	for name, c := range map[string]struct {
		scenario  lab.Scenario
		violation string
	}{
		"clients time out":    {expecting(lab.AnswersWithin(cutSpan, second), crash(cutSpan, sim.All)), "received no response"},
		"client crashes":      {busy(expecting(lab.AnswersWithin(early, second), crash(sim.Between(1400*milli, 2*second), "C1"))), "^$"},
		"responses in flight": {busy(expecting(lab.NoAnswersFrom(early, sim.Leader), sim.Partition{Span: early, Side: sim.Leader})), "^$"},
		"leader is paused":    {expecting(lab.LeaderStays(cutSpan), sim.Pause{Span: laterSpan, Target: sim.Leader}), "was elected"},
		"role of last fault":  {expecting(lab.CaughtUpBy(6*second, sim.Followers), crash(cutSpan, sim.Leader), crash(again, sim.Leader)), "^$"},
	} {
		r := lab.Run(c.scenario, lab.Raft, 1)
		require.NoError(t, r.Err, name)
		assert.Regexp(t, c.violation, r.Violation, name)
	}
	assert.Contains(t, lab.Run(expecting(lab.AnswersWithin(cutSpan, second)), raftWith("refuses"), 1).Violation, "was rejected")
}

func TestRegionsSettingDoesNotDuplicateScheduledFault(t *testing.T) {
	s, err := lab.Scenario{Schedule: sim.Schedule{sim.Crash{Span: cutSpan, Target: "JP"}}}.With("regions=A+east+JP/A+JP:4ms")
	require.NoError(t, err)
	assert.Len(t, s.Schedule, 1)
	assert.Empty(t, s.Faults(rand.New(rand.NewPCG(1, 0)), s.Servers))
}

func TestMisusedExpectationsSuggestFix(t *testing.T) {
	start := sim.Between(0, second)
	early := expecting(lab.AnswersWithin(start, 50*milli))
	early.Clients = []lab.Load{{Sessions: 1, Think: 20 * milli}}
	for _, c := range []struct {
		scenario lab.Scenario
		advice   string
	}{
		{expecting(lab.LeaderCount(laterSpan, sim.Leader, 1), sim.Crash{Span: cutSpan, Target: sim.Leader}), "its successor, use sim.Followers"},
		{expecting(lab.LeaderCount(laterSpan, sim.Majority, 1), sim.Crash{Span: cutSpan, Target: sim.Leader}), "sim.Followers for the others"},
		{expecting(lab.LeaderStays(cutSpan), sim.Partition{Span: cutSpan, Side: "S1, S2"}), "write S1+S2"},
		{expecting(lab.LeaderStays(start)), "first leader was not elected until"},
		{expecting(lab.LeaderCount(start, sim.All, 1)), "first leader was not elected until"},
		{early, "first leader was not elected until"},
	} {
		c.scenario.Duration = 4 * second
		r := lab.Run(c.scenario, lab.Raft, 1)
		assert.Contains(t, fmt.Sprint(r.Violation, r.Err), c.advice)
	}
}

// The followers role is resolved when the leader crashes. The later membership change removes
// some of the servers that the role selected.
func TestCaughtUpByIgnoresRemovedServersUnlessNamed(t *testing.T) {
	for target, want := range map[sim.Target]linearizability.Verdict{
		sim.Followers: linearizability.VerdictOK,
		sim.All:       linearizability.VerdictOK,
		"S5":          linearizability.VerdictViolation,
	} {
		s := lab.Scenario{
			Servers:  5,
			Duration: 6 * time.Second,
			Clients:  []lab.Load{{Rate: 20}},
			Schedule: sim.Schedule{
				sim.Crash{Span: sim.Between(time.Second, 1500*time.Millisecond), Target: sim.Leader},
				sim.Membership{Instant: sim.At(2500 * time.Millisecond), Members: "S1+S2+S3"},
			},
			Expect: []lab.Expectation{lab.CaughtUpBy(5*time.Second, target)},
		}
		r := lab.Run(s, lab.Raft, 1)
		assert.Equal(t, want, r.Verdict, "%s: %s %v", target, r.Violation, r.Err)
	}
}

var (
	cutSpan   = sim.Between(second, 4*second)
	laterSpan = sim.Between(2*second, 4*second)
)

// buggyRaft is a Raft server with a bug that only an expectation can detect.
type buggyRaft struct {
	*raft.Server
	env     node.Env
	symptom string
	booted  time.Duration
}

func (s buggyRaft) Timeout(t node.Timer) {
	if s.symptom == "no failover" && isCut(s.env) {
		s.env.SetTimer(t, 200*milli)
		return
	}
	s.Server.Timeout(t)
}

func (s buggyRaft) Receive(from node.ID, m node.Message) {
	request, isRequest := m.(rsm.Request)
	_, leads := s.Leads()
	switch {
	case s.symptom == "slow catch-up" && s.booted > second && s.env.Now() < s.booted+1500*milli:
	case s.symptom == "follower answers" && isRequest && !leads && isCut(s.env):
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.OK})
	case s.symptom == "refuses" && isRequest && isCut(s.env):
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.Refused})
	default:
		s.Server.Receive(from, m)
	}
}

func isCut(env node.Env) bool { return env.Now() > second && env.Now() < 3100*milli }

func raftWith(symptom string) lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		settings.NoCheckQuorum = symptom == "isolated leader stays"
		settings.NoPreVote = symptom == "follower deposes leader"
		correct := lab.Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler {
			return buggyRaft{correct(env).(*raft.Server), env, symptom, env.Now()}
		}
	}
	return lab.Protocol{Name: "ailing", Server: server}
}

func waitingForAll() lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		settings.WriteQuorum = len(servers)
		return lab.Paxos.Server(servers, machine, settings)
	}
	return lab.Protocol{Name: "unanimous", Server: server}
}

// sharedStateServer cheats by sharing one state machine with the other servers, so its responses are
// correct without a majority. S1 serves every request. The other servers redirect to S1, except
// that they serve the kinds of request listed in readOnly during the partition.
type sharedStateServer struct {
	workload.Idle
	env      node.Env
	executor *rsm.Executor
	readOnly []bool
}

func (s sharedStateServer) Receive(from node.ID, m node.Message) {
	request := m.(rsm.Request)
	switch {
	case s.env.ID() != 1 && !(isCut(s.env) && slices.Contains(s.readOnly, request.ReadOnly)):
		s.executor.Redirect(from, request, 1)
	case s.executor.Admit(from, request):
		s.executor.Apply(request)
	}
}

func withoutMajority(readOnly ...bool) lab.Protocol {
	server := func(_ []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		shared := machine()
		return func(env node.Env) node.Handler {
			return sharedStateServer{env: env, executor: rsm.NewExecutor(env, shared), readOnly: readOnly}
		}
	}
	return lab.Protocol{Name: "sharing", Server: server, Guarantees: lab.Guarantees{NoLeader: true}}
}

// symptom describes a buggy protocol, along with the fault and the expectation that expose the bug.
type symptom struct {
	wrong   lab.Protocol
	fault   sim.Fault
	expect  lab.Expectation
	message string
	queue   bool
}

func (c symptom) scenario() lab.Scenario {
	s := lab.Scenario{Clients: []lab.Load{{Rate: 20}}}
	if c.queue {
		s = lab.Queues{"q": {Lease: second}}.Scenario(lab.Producer{Queue: "q", Rate: 10}, lab.Consumer{Queue: "q"})
	}
	s.Schedule = sim.Schedule{c.fault}
	s.Expect = []lab.Expectation{c.expect}
	return s
}

// symptoms returns cases modelled on six public bug reports, plus some variants. The six are named
// after their project and issue number.
func symptoms() map[string]symptom {
	all := map[string]symptom{
		"camunda 4656": {
			wrong:   raftWith("no failover"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Leader},
			expect:  lab.AnswersWithin(laterSpan, 500*milli),
			message: `^expected responses within 500 ms between 2 s and 4 s, but C1 issued .* at 2\S* s and waited`,
		},
		"slow election": {
			wrong:   raftWith("no failover"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Leader},
			expect:  lab.LeaderCount(laterSpan, sim.Followers, 1),
			message: `^expected 1 leader among the followers between 2 s and 4 s, but there was no leader among S. and S. at 2 s$`,
		},
		"morrow 136": {
			wrong:   waitingForAll(),
			fault:   sim.SlowDisk{Span: cutSpan, Target: sim.Follower, PerSync: sim.Constant(60 * milli)},
			expect:  lab.AnswersWithin(cutSpan, 40*milli),
			message: `and waited \d+ ms for a response$`,
		},
		"valkey 3861": {
			wrong:   raftWith("isolated leader stays"),
			fault:   sim.Partition{Span: cutSpan, Side: sim.Leader},
			expect:  lab.LeaderCount(laterSpan, sim.Leader, 0),
			message: `but S. was leader at 2 s$`,
		},
		"etcd 9333": {
			wrong:   raftWith("follower deposes leader"),
			fault:   sim.Partition{Span: cutSpan, Side: sim.Follower},
			expect:  lab.LeaderStays(sim.Between(4*second, 6*second)),
			message: `^expected the same leader between 4 s and 6 s, but S. stepped down at 4\.\d+ s$`,
		},
		"camunda 5216": {
			wrong:   raftWith("slow catch-up"),
			fault:   sim.Crash{Span: cutSpan, Target: sim.Follower},
			expect:  lab.CaughtUpBy(5*second, sim.Follower),
			message: `^expected the follower to have caught up by 5 s, but S. had applied entries only up to index`,
		},
	}
	for _, name := range slices.Collect(maps.Keys(all)) {
		c := all[name]
		c.queue = true
		all[name+" in a queue"] = c
	}
	answers := func(wrong lab.Protocol, side sim.Target, message string) symptom {
		return symptom{wrong, sim.Partition{Span: cutSpan, Side: side}, lab.NoAnswersFrom(cutSpan, side), message, false}
	}
	all["goraft 118"] = answers(withoutMajority(), "S1", `^expected no responses from S1 between 1 s and 4 s, but S1 responded to ".*" at 1\.\d+ s$`)
	all["server without clients serves reads"] = answers(withoutMajority(true), "S3", `S3 responded to "read `)
	all["server without clients serves writes"] = answers(withoutMajority(false), "S2", `S2 responded to ".*←`)
	ofQueue := answers(raftWith("follower answers"), sim.Follower, `S. responded to a request at 1\.`)
	ofQueue.queue = true
	all["queue server without clients responds"] = ofQueue
	return all
}
