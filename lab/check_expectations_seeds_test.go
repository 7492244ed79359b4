package lab

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/measure/served"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/expect"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// millis returns the span between two times in milliseconds.
func millis(start, end time.Duration) sim.Span {
	return sim.Between(start*time.Millisecond, end*time.Millisecond)
}

var fourSessions = []Load{{Sessions: 4, Think: 20 * time.Millisecond}}

// randomCrash crashes a random server, which is the leader in some of the seeds.
func randomCrash(span sim.Span, clients []Load, x Expectation) Scenario {
	return Scenario{
		Protocols: []Protocol{Raft}, Seeds: 6, Duration: 2 * time.Second, Clients: clients, SafetyOnly: true,
		Schedule: sim.Schedule{sim.Crash{Span: span, Target: sim.AnyOne}}, Expect: []Expectation{x},
	}
}

// eitherSchedule returns s with one of two fault schedules in each seed.
func eitherSchedule(s Scenario, good, bad sim.Schedule, x Expectation) Scenario {
	s.Protocols, s.Seeds, s.Duration, s.Expect = []Protocol{Raft}, 6, 3*time.Second, []Expectation{x}
	s.Faults = func(r *rand.Rand, _ int) sim.Schedule { return pickOne(r, good, bad) }
	return s
}

func withSlowElections(s Scenario) Scenario {
	s.Set = map[string]string{"election-timeout": "600ms"}
	return s
}

// combineSeeds returns the evidence that Test would have for the scenario's only expectation, and the
// first violation.
func combineSeeds(t *testing.T, s Scenario) (x evidence.Expectation, violation string) {
	var sum evidence.Evidence
	s.purpose = forTest
	for seed := range uint64(s.Seeds) {
		r := Run(s, s.Protocols[0], seed+1)
		require.NoError(t, r.Err)
		if r.Violation != "" {
			return x, r.Violation
		}
		sum.Add(r.Evidence())
	}
	require.Len(t, sum.Expectations, 1)
	return sum.Expectations[0], ""
}

// rejectingServer rejects all requests during a span if it is S1 and the leader.
type rejectingServer struct {
	*raft.Server
	env  node.Env
	span sim.Span
}

func (s rejectingServer) Receive(from node.ID, m node.Message) {
	request, isRequest := m.(rsm.Request)
	start, end := s.span.Window()
	_, leads := s.Leads()
	if isRequest && leads && s.env.ID() == 1 && start <= s.env.Now() && s.env.Now() < end {
		s.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.Refused})
		return
	}
	s.Server.Receive(from, m)
}

func rejecting(span sim.Span, x Expectation) Scenario {
	p := Protocol{Name: "rejecting", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return rejectingServer{raft.New(env, raft.DefaultConfig(servers), machine()), env, span}
		}
	}}
	return Scenario{Protocols: []Protocol{p}, Seeds: 6, Clients: []Load{{Rate: 80}}, Duration: 3 * time.Second, SafetyOnly: true, Expect: []Expectation{x}}
}

func busyQueue(options mq.QueueOptions, rate float64) Scenario {
	return Queues{"q": options}.Scenario(Producer{Queue: "q", Rate: rate}, Consumer{Queue: "q"})
}

func TestSeedThatFailureLeftUntestedPreventsPass(t *testing.T) {
	testflags.OnlySlow(t)
	const limit = 50 * time.Millisecond
	down := millis(1000, 2000)
	early := func(target sim.Target) sim.Schedule {
		return sim.Schedule{sim.Crash{Span: millis(0, 2000), Target: target}}
	}
	unreachable := sim.Schedule{sim.Partition{Span: millis(0, 2000), Side: sim.Clients, Other: sim.All}}
	consumerDown := sim.Schedule{sim.Crash{Span: millis(400, 2500), Target: "C2"}}
	minority := sim.Schedule{sim.Partition{Span: down, Side: "S1"}}
	halves := sim.Schedule{sim.Partition{Span: down, Side: "S1+S2"}}
	thirds := sim.Schedule{sim.Partition{Span: down, Side: "S1"}, sim.Partition{Span: down, Side: "S2"}}
	queue := busyQueue(mq.QueueOptions{}, 50)
	for name, c := range map[string]struct {
		scenario Scenario
		failure  string
	}{
		"few slow requests": {randomCrash(down, fourSessions, LatencyAtMost(millis(1000, 1350), 90, limit)), "the p90 latency was at least"},
		"no requests":       {withSlowElections(randomCrash(down, fourSessions, LatencyAtMost(millis(1200, 1500), 100, limit))), "no leader at 1.2 s"},
		"leader role":       {randomCrash(down, nil, LeaderCount(millis(1050, 2000), sim.Leader, 1)), "no leader at 1.05 s"},
		"follower elected":  {randomCrash(down, nil, LeaderCount(millis(1050, 2000), sim.Followers, 0)), "no leader at 1.05 s"},
		"follower responds": {randomCrash(down, nil, NoAnswersFrom(millis(1050, 2000), sim.Followers)), "no leader at 1.05 s"},
		"follower behind":   {randomCrash(millis(1000, 1050), nil, CaughtUpBy(1140*time.Millisecond, sim.Followers)), "no leader at 1.14 s"},
		"queue starts late": {eitherSchedule(queue, early("S1"), early("S1+S2"), AnswersWithin(down, 4*limit)), "no leader at 1 s"},
		"queue unreachable": {eitherSchedule(queue, nil, unreachable, AnswersWithin(down, 4*limit)), "a producer was still waiting"},
		"no load offered":   {eitherSchedule(queue, nil, unreachable, ThroughputAtLeast(down, 10)), "a producer was still waiting"},
		"all rejected":      {rejecting(down, LatencyAtMost(down, 100, limit)), "was rejected"},
		"most rejected":     {rejecting(millis(1000, 1900), LatencyAtMost(down, 90, limit)), "was rejected"},
		"messages expire": {
			eitherSchedule(busyQueue(mq.QueueOptions{TTL: 2 * limit}, 50), nil, consumerDown, LatencyAtMost(down, 50, 4*limit)),
			"was lost, dropped or dead-lettered",
		},
		"equal sides": {eitherSchedule(Scenario{Servers: 4}, minority, halves, LeaderCount(millis(1800, 2000), sim.Majority, 1)), "no leader"},
		"three sides": {eitherSchedule(Scenario{Clients: []Load{}}, minority, thirds, LeaderCount(millis(1800, 2000), sim.Minority, 0)), "no leader"},
	} {
		t.Run(name, func(t *testing.T) {
			x, violation := combineSeeds(t, c.scenario)
			require.Empty(t, violation)
			require.Positive(t, x.Met, "the other seeds must meet the expectation")
			assert.Regexp(t, c.failure, x.Failing.Failure)
			assert.False(t, evidence.Judge(evidence.Evidence{Expectations: []evidence.Expectation{x}}, evidence.Options{}).Passes())
		})
	}
}

func TestOutageBreaksLimitDespiteFewRequests(t *testing.T) {
	testflags.OnlySlow(t)
	down := millis(1000, 2000)
	for want, s := range map[string]Scenario{
		"the p95 latency of":             randomCrash(down, nil, LatencyAtMost(millis(1000, 1500), 95, 50*time.Millisecond)),
		"and was still waiting at 1.3 s": withSlowElections(randomCrash(down, fourSessions, AnswersWithin(millis(1200, 1500), 100*time.Millisecond))),
	} {
		_, violation := combineSeeds(t, s)
		assert.Contains(t, violation, want)
	}
}

func TestHarmlessUntestedSeedsKeepVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	down := millis(1000, 2000)
	blip := sim.Schedule{sim.Crash{Span: millis(1000, 1100), Target: sim.Leader}}
	hiccup := sim.Schedule{sim.Pause{Span: millis(1000, 1025), Target: sim.Leader}}
	for name, s := range map[string]Scenario{
		"small sample with a slow request": eitherSchedule(Scenario{Clients: []Load{{Rate: 150}}}, nil, hiccup,
			LatencyAtMost(millis(1000, 1500), 95, 20*time.Millisecond)),
		"service catches up":    randomCrash(down, []Load{{Rate: 50}}, ThroughputAtLeast(down, 50)),
		"outage after the span": randomCrash(down, []Load{{Rate: 2}}, LatencyAtMost(millis(500, 1000), 100, 50*time.Millisecond)),
		"seed without a partition": eitherSchedule(Scenario{}, sim.Schedule{sim.Partition{Span: down, Side: "S1"}}, nil,
			LeaderCount(millis(1800, 2000), sim.Minority, 0)),
		"queue catches up": eitherSchedule(busyQueue(mq.QueueOptions{}, 20), blip, blip, ThroughputAtLeast(millis(1000, 3000), 20)),
		"span from zero":   eitherSchedule(busyQueue(mq.QueueOptions{}, 10), nil, nil, ThroughputAtLeast(millis(0, 3000), 9)),
		"slow producer":    eitherSchedule(busyQueue(mq.QueueOptions{}, 0.7), nil, nil, AnswersWithin(down, 200*time.Millisecond)),
	} {
		t.Run(name, func(t *testing.T) {
			x, violation := combineSeeds(t, s)
			require.Empty(t, violation)
			assert.Positive(t, x.Met)
			assert.Positive(t, x.Untested, "some seed must be untested")
			assert.Zero(t, x.Failing)
		})
	}
}

func TestSmallSampleWithinItsLimitIsTestedInEverySeed(t *testing.T) {
	testflags.OnlySlow(t)
	s := randomCrash(millis(1000, 2000), nil, LatencyAtMost(millis(1000, 1500), 95, time.Second))
	x, violation := combineSeeds(t, s)
	require.Empty(t, violation)
	assert.EqualValues(t, s.Seeds, x.Met)
}

func TestFollowersWithoutLeaderAreDecidedIfAllMembersQualify(t *testing.T) {
	for _, x := range []Expectation{LeaderCount(millis(1050, 1100), sim.Followers, 0), CaughtUpBy(1140*time.Millisecond, "followers+S1")} {
		s := Scenario{Clients: []Load{{Rate: 20}}, Duration: 1500 * time.Millisecond, SafetyOnly: true, Expect: []Expectation{x}}
		s.Schedule = sim.Schedule{sim.Partition{Span: millis(600, 0), Side: "S1"}, sim.Partition{Span: millis(600, 0), Side: "S2"}}
		r := Run(s, Raft, 1)
		assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s %v", x, r.Violation, r.Err)
	}
}

func TestCaughtUpByRequiresRunningServersEvenWithoutRequests(t *testing.T) {
	s := Scenario{
		Clients: []Load{}, Duration: time.Second, Expect: []Expectation{CaughtUpBy(time.Second, sim.All)},
		Schedule: sim.Schedule{sim.Crash{Span: millis(500, 0), Target: "S3"}},
	}
	assert.Contains(t, Run(s, Raft, 1).Violation, "S3 was down")
}

func TestLimitsIgnoreRequestsOfCrashedClients(t *testing.T) {
	r := Run(Scenario{
		Duration: 1500 * time.Millisecond, Clients: []Load{{Sessions: 1}}, SafetyOnly: true,
		Schedule: sim.Schedule{sim.Crash{Span: millis(1000, 1100), Target: sim.Clients}},
		Expect:   []Expectation{LatencyAtMost(millis(700, 1500), 100, 100*time.Millisecond)},
	}, Raft, 1)
	require.True(t, slices.ContainsFunc(r.Operations, func(o Operation) bool { return !succeeded(o) }))
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s %v", r.Violation, r.Err)
}

// One client is stuck from before the span, but another is served after the span and within the limit.
func TestSpanShorterThanLimitIsNotViolatedByOneStuckClient(t *testing.T) {
	at := func(ms time.Duration) Load { return Load{Calls: []Call{{At: ms * time.Millisecond, Number: 1}}} }
	r := Run(Scenario{
		Duration: 3 * time.Second, AllowNoEvidence: true, Clients: []Load{at(1100), at(1400)},
		Schedule: sim.Schedule{sim.Partition{Span: millis(1000, 2000), Side: "C1", Other: sim.All}},
		Expect:   []Expectation{AnswersWithin(millis(1200, 1300), 500*time.Millisecond)},
	}, Raft, 1)
	require.Empty(t, r.Violation)
	assert.Contains(t, r.Evidence().Expectations[0].Failing.Failure, "was still waiting at 1.7 s")
}

// The producer offers too little load for the expectation, and messages are pending when the span ends.
func TestQueueIsFailingOnlyIfNoConsumerWorks(t *testing.T) {
	s := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 10}, Consumer{Queue: "q", Work: 200 * time.Millisecond})
	s.Duration, s.Expect = 2*time.Second, []Expectation{ThroughputAtLeast(millis(1000, 2000), 100)}
	s.Schedule = sim.Schedule{}
	busy := Run(s, Raft, 1).expectations[0]
	require.Equal(t, expect.Untested, busy.Status)
	require.False(t, busy.Harmless)
	assert.Empty(t, busy.Failure)

	s.Schedule = sim.Schedule{sim.Crash{Span: millis(1500, 2500), Target: "C2"}}
	assert.Contains(t, Run(s, Raft, 1).expectations[0].Failure, "no consumer was processing")
}

// A script waits for each response, so an outage reduces the load that it offers.
func TestScriptThatFallsShortDuringOutageIsNotHarmless(t *testing.T) {
	var r *Result
	s := Scenario{Protocols: []Protocol{Raft}, AllowNoEvidence: true, Expect: []Expectation{
		ThroughputAtLeast(millis(1000, 1500), 1000),
		Check("the result", func(_ *CheckT, result *Result) { r = result }),
	}}
	s.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Put("x", "0")
		cluster.Wait(time.Second - cluster.Now())
		cluster.CrashLeader()
		for cluster.Now() < 1500*time.Millisecond {
			cluster.Put("x", "1")
		}
	})
	require.Equal(t, expect.Untested, r.expectations[0].Status)
	assert.Contains(t, r.expectations[0].Failure, "no leader")
}

func TestOpenLoopRunKeepsFailureOfEitherRun(t *testing.T) {
	x := LatencyAtMost(millis(1000, 2000), 99, time.Second)
	met, quiet := expect.Outcome{}, expect.Outcome{Status: expect.Untested}
	failing := expect.Outcome{Status: expect.Untested, Failure: "there was no leader"}
	for _, c := range []struct{ closed, open, want expect.Outcome }{
		{met, failing, failing},
		{quiet, failing, failing},
		{failing, quiet, failing},
		{failing, met, met},
	} {
		r := Result{expectations: []checkedExpectation{{x, c.closed}}}
		r.replaceOutcome(checkedExpectation{x, c.open})
		assert.Equal(t, c.want, r.expectations[0].Outcome)
	}
}

func TestFailingSeedIsNamedInTestAndMergedResults(t *testing.T) {
	testflags.OnlySlow(t)
	s := randomCrash(millis(1000, 2000), nil, LeaderCount(millis(1050, 2000), sim.Leader, 1))
	if subprocess.IsChild() {
		Test(t, s)
		return
	}
	x, _ := combineSeeds(t, s)
	require.Greater(t, x.Failing.Runs, 1)
	dir := t.TempDir()
	out := runChild(t, "-results", filepath.Join(dir, "results.jsonl"))
	assert.Contains(t, out, "--- FAIL")
	assert.Contains(t, out, "no verdict: "+x.WhyUnchecked())
	assert.Regexp(t, `in \d runs, including seed \d, where the service was failing: there was no leader at 1.05 s`, out)

	paths, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	require.NoError(t, err)
	require.Len(t, paths, 1)
	merged, err := MergeResults(paths...)
	require.NoError(t, err)
	require.Equal(t, linearizability.VerdictUnknown, merged[0].Verdict())
	assert.Contains(t, merged[0].Judgement.Missing[0], x.WhyUnchecked())
	merged[0].AllowNoEvidence()
	assert.Equal(t, linearizability.VerdictOK, merged[0].Verdict())

	// Release 0.13 wrote the same file without this field.
	saved, err := os.ReadFile(paths[0])
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(paths[0], regexp.MustCompile(`,"failing":\{[^}]*\}`).ReplaceAll(saved, nil), 0o666))
	merged, err = MergeResults(paths...)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, merged[0].Verdict())
}

func TestFailingSeedDoesNotDependOnMergeOrder(t *testing.T) {
	runs := []evidence.Expectation{{Claim: "x", Met: 1}}
	for _, seed := range []uint64{10, 9, 0} {
		runs = append(runs, evidence.Expectation{Claim: "x", Untested: 1, Failing: evidence.Failing{Runs: 1, Seed: seed, Failure: "f"}})
	}
	for range runs {
		var sum evidence.Evidence
		for _, x := range runs {
			var saved evidence.Expectation
			encoded, err := json.Marshal(x)
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(encoded, &saved))
			sum.AddExpectation(saved)
		}
		assert.Equal(t, evidence.Failing{Runs: 3, Seed: 0, Failure: "f"}, sum.Expectations[0].Failing)
		runs = append(runs[1:], runs[0])
	}
}

func TestQueuedMessagesCountAsWaiting(t *testing.T) {
	testflags.OnlySlow(t)
	for want, x := range map[string]Expectation{
		"latency of":           LatencyAtMost(millis(0, 3000), 100, time.Second),
		"the throughput was 0": ThroughputAtLeast(millis(2000, 3000), 4),
	} {
		s := busyQueue(mq.QueueOptions{}, 10)
		s.Duration, s.Expect = 3*time.Second, []Expectation{x}
		s.Schedule = sim.Schedule{sim.Crash{Span: millis(1000, 0), Target: "C2"}}
		r := Run(s, Raft, 1)
		require.False(t, r.Messages.Drained)
		assert.Contains(t, r.Violation, want)
		assert.Empty(t, served.New(r.ServedHistory()).GivenUp)
	}
}
