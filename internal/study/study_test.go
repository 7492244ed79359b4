package study

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const ms = time.Millisecond

var p50, p99 = Percentile(50), Percentile(99)

func measured(t *testing.T, s Study) *Table {
	t.Helper()
	table, err := Run(t.Context(), s, 0, nil)
	require.NoError(t, err)
	return table
}

func scenario(t *testing.T, name string, settings ...string) lab.Scenario {
	t.Helper()
	s, err := lab.ByName(name)
	require.NoError(t, err)
	s, err = s.With(settings...)
	require.NoError(t, err)
	return s
}

func withFaults(s lab.Scenario, faults ...sim.Fault) lab.Scenario {
	s.Faults = func(*rand.Rand, int) sim.Schedule { return faults }
	return s
}

// The first leader is elected after about 190 ms. In a short run, more than 1% of the operations
// wait for that election, so they would determine p99 unless they were excluded.
func TestFirstElectionIsExcluded(t *testing.T) {
	table := measured(t, Study{
		Scenario: lab.Scenario{Clients: []lab.Load{{Rate: 500}}, Duration: time.Second},
		Measure:  []Measure{p99, FirstLeader},
		Seeds:    5,
	})
	for _, p := range lab.Protocols() {
		assert.Less(t, table.At(p, p99).Value, 15.0)
		assert.Greater(t, table.At(p, FirstLeader).Value, 150.0)
	}
	assert.Contains(t, table.Method(), "before the first election")
}

func TestRunWithoutLeaderHasNoWarmUp(t *testing.T) {
	r := newRun(&lab.Result{
		Scenario: lab.Scenario{Duration: time.Second}, Length: time.Second,
		Operations: []lab.Operation{operation(0, 7*ms, linearizability.OutcomeOK)},
	}, events{})
	assert.Equal(t, []float64{7}, r.latencies().sorted)
}

func operation(called, ended time.Duration, outcome linearizability.Outcome) lab.Operation {
	o := lab.Operation{Called: called, Ended: ended}
	o.Outcome = outcome
	return o
}

func TestIncompleteOperationsCountInLatencyTail(t *testing.T) {
	waiting := operation(0, time.Second, linearizability.OutcomeUnknown)
	waiting.Input = linearizability.Receive{}
	r := newRun(&lab.Result{
		Scenario: lab.Scenario{Duration: time.Second}, Length: time.Second,
		Operations: []lab.Operation{
			operation(0, 9*ms, linearizability.OutcomeOK),
			operation(0, 1*ms, linearizability.OutcomeUnknown), // the client crashed
			operation(0, 5*ms, linearizability.OutcomeOK),
			waiting,
		},
	}, events{})
	assert.Equal(t, latencies{sorted: []float64{5, 9, 9}, exactBelow: 9, unfinished: 1}, r.latencies())

	table := measured(t, Study{Scenario: scenario(t, "majority-partition", "duration=8s"), Measure: []Measure{p50, p99}, Seeds: 3})
	assert.False(t, table.At(lab.Raft, p50).AtLeast)
	assert.True(t, table.At(lab.Raft, p99).AtLeast)
	assert.GreaterOrEqual(t, table.At(lab.Raft, p99).Value, 2000.0)
	assert.Equal(t, Undecided, table.Verdict(p99), "two lower bounds can't be compared")
	assert.Contains(t, table.String(), "≥ 2000")
}

func TestPercentileRequiresEnoughOperations(t *testing.T) {
	p999 := Percentile(99.9)
	table := measured(t, Study{Scenario: lab.Scenario{Duration: time.Second}, Measure: []Measure{p50, p999}, Seeds: 3})
	assert.Positive(t, table.At(lab.Raft, p50).Value)
	assert.True(t, math.IsNaN(table.At(lab.Raft, p999).Value))
	assert.Contains(t, table.String(), "not enough data")
	_, err := json.Marshal(table.Panels())
	assert.NoError(t, err)
}

// All servers are down for one second out of four, so the outage lasts one second plus an election.
func TestOutage(t *testing.T) {
	table := measured(t, Study{
		Scenario: withFaults(lab.Scenario{Duration: 4 * time.Second}, sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.All}),
		Measure:  []Measure{Leaderless, LongestGap, Availability, Elections},
		Seeds:    4,
	})
	for _, p := range lab.Protocols() {
		leaderless, gap := table.At(p, Leaderless).Value, table.At(p, LongestGap).Value
		assert.Greater(t, leaderless, 1000.0)
		assert.Less(t, leaderless, 1400.0)
		assert.InDelta(t, leaderless, gap, 100)
		assert.InDelta(t, 100*(1-gap/3900), table.At(p, Availability).Value, 1.5)
		assert.Equal(t, 1.0, table.At(p, Elections).Value)
	}
}

// Without CheckQuorum, a partitioned leader considers itself the leader until the partition heals.
// The time until a new leader is elected must still count as leaderless.
func TestPartitionedLeaderCountsAsLeaderless(t *testing.T) {
	s := lab.Scenario{Duration: 2 * time.Second, Settings: lab.Settings{NoCheckQuorum: true}}
	table := measured(t, Study{
		Scenario: withFaults(s, sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: sim.Leader}),
		Measure:  []Measure{Leaderless},
		Seeds:    3,
	})
	for _, p := range lab.Protocols() {
		assert.InDelta(t, 250, table.At(p, Leaderless).Value, 150)
	}
}

// A crashed consumer's messages are not redelivered until their 500 ms lease expires. No individual
// request takes that long, but the message latency must include the delay.
func TestQueueLatencyIncludesRedelivery(t *testing.T) {
	testflags.OnlySlow(t)
	table := measured(t, Study{
		Scenario: scenario(t, "queue-consumer-crash"), Protocols: []lab.Protocol{lab.Raft},
		Measure: []Measure{p99, Redeliveries, Losses}, Seeds: 5,
	})
	assert.Greater(t, table.At(lab.Raft, p99).Value, 500.0)
	assert.Positive(t, table.At(lab.Raft, Redeliveries).Low)
	assert.Zero(t, table.At(lab.Raft, Losses).Value)
	assert.Contains(t, table.String(), "from publish to acknowledgement")
}

// Messages arrive at twice the consumer's capacity. The queue is drained at the end of the run,
// which must not count towards the throughput.
func TestOverloadedQueue(t *testing.T) {
	table := measured(t, Study{
		Scenario: scenario(t, "queue-simple", "publish-rate=40", "duration=6s"), Protocols: []lab.Protocol{lab.Raft},
		Measure: []Measure{Throughput, Mean}, Seeds: 4,
	})
	assert.InDelta(t, 20, table.At(lab.Raft, Throughput).Value, 3)
	assert.True(t, table.At(lab.Raft, Mean).AtLeast)
}

// A queue with a limit of two holds at most two waiting messages, plus one that is being processed.
func TestBacklogExcludesDroppedMessages(t *testing.T) {
	table := measured(t, Study{
		Scenario:  scenario(t, "queue-simple", "publish-rate=40", "queue-limit=2", "duration=4s"),
		Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Backlog, Mean, Losses}, Seeds: 3,
	})
	assert.Less(t, table.At(lab.Raft, Backlog).Value, 3.0)
	assert.InEpsilon(t, 34.0/15, table.At(lab.Raft, Backlog).Value, 0.1, "the mean of an M/M/1/3 queue at twice its capacity")
	assert.False(t, table.At(lab.Raft, Mean).AtLeast)
	assert.InDelta(t, 55, table.At(lab.Raft, Losses).Value, 15)
	assert.Contains(t, table.Caption(), "never delivered")
}

// With a mean work time of 50 ms, 82% of the attempts outlast the 10 ms lease, which results in
// about 450 redeliveries per 100 messages.
func TestRedeliveriesUnderOverload(t *testing.T) {
	table := measured(t, Study{
		Scenario:  scenario(t, "queue-simple", "lease=10ms", "duration=8s"),
		Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Redeliveries}, Seeds: 4,
	})
	assert.InEpsilon(t, 450, table.At(lab.Raft, Redeliveries).Value, 0.3)
}

// With this election timeout, only Paxos has elected a leader by the time the crashes are injected.
func TestIneffectiveFaultsProduceNoVerdict(t *testing.T) {
	testflags.OnlySlow(t)
	table := measured(t, Study{Scenario: scenario(t, "leader-crash", "election-timeout=5s", "terms=own", "duration=12s"), Measure: []Measure{LongestGap}, Seeds: 5})
	assert.Equal(t, Undecided, table.Verdict(LongestGap))
	assert.Contains(t, table.Caption(), "before any leader was elected")
	assert.True(t, math.IsNaN(float64(table.Panels()[0].Curves[0].Points[0].Y)), "the figure must omit the point")

	table = measured(t, Study{Scenario: scenario(t, "leader-crash", "duration=1s"), Measure: []Measure{Elections}, Seeds: 3})
	assert.Equal(t, faultsMissed, table.At(lab.Raft, Elections).String())
	assert.Contains(t, table.Caption(), "after the clients have stopped")
}

func TestIndividualOptionOverridesAdditionsSetting(t *testing.T) {
	s := Study{Scenario: scenario(t, "steady", "duration=500ms", "batching=off"), Vary: Vary("additions", "on"), Seeds: 3}
	assert.Contains(t, measured(t, s).Method(), "batching off")
}

func TestLossesMetricDetectsLostMessages(t *testing.T) {
	table := measured(t, Study{
		Scenario: scenario(t, "queue-unknown-receive"), Protocols: []lab.Protocol{lab.Raft}, Measure: []Measure{Losses}, Seeds: 3,
	})
	assert.Positive(t, table.At(lab.Raft, Losses).Value)
}

func TestViolationAbortsStudy(t *testing.T) {
	_, err := Run(t.Context(), Study{
		Scenario: scenario(t, "leader-crash"), Protocols: []lab.Protocol{lab.Alone}, Vary: Vary("latency", ms, 2*ms), Seeds: 3,
	}, 0, nil)
	var failure *Failure
	require.ErrorAs(t, err, &failure)
	assert.Equal(t, linearizability.VerdictViolation, failure.Result.Verdict)
	assert.ErrorContains(t, err, "latency=1ms, seed 1")
}

// Harsh settings can excuse late responses, but a protocol that never responds under normal
// settings must fail the liveness check.
func TestUnresponsiveProtocolFailsLivenessCheck(t *testing.T) {
	silent := wrapped(lab.Raft, "silent", func(env node.Env, _ func() bool) node.Env { return muteEnv{env} })
	_, err := Run(t.Context(), Study{
		Scenario: lab.Scenario{Duration: 4 * time.Second}, Protocols: []lab.Protocol{silent}, Vary: Vary("latency", ms), Seeds: 3,
	}, 0, nil)
	assert.ErrorContains(t, err, "Liveness")

	table := measured(t, Study{Scenario: lab.Scenario{Duration: 4 * time.Second}, Vary: Vary("loss", 1), Seeds: 3})
	assert.Contains(t, table.String(), "too slow to pass the liveness check")
	assert.NotContains(t, table.basis(), "passed their checks")
}

type muteEnv struct{ node.Env }

func (muteEnv) Send(node.ID, node.Message) {}

// wrapped returns a copy of p whose servers use the environment that wrap returns.
func wrapped(p lab.Protocol, name string, wrap func(env node.Env, leads func() bool) node.Env) lab.Protocol {
	server := p.Server
	p.Name = name
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		factory := server(servers, machine, settings)
		return func(env node.Env) (h node.Handler) {
			h = factory(wrap(env, func() bool {
				_, leads := h.(node.Leader).Leads()
				return leads
			}))
			return h
		}
	}
	return p
}

// slowFollower sends every message twice while its server is a follower. If messages cost CPU time,
// this makes the protocol slightly slower.
type slowFollower struct {
	node.Env
	leads func() bool
}

func (f slowFollower) Send(to node.ID, m node.Message) {
	f.Env.Send(to, m)
	if !f.leads() {
		f.Env.Send(to, m)
	}
}

func TestSlowerFollowersAreDetected(t *testing.T) {
	slow := wrapped(lab.Raft, "slow", func(env node.Env, leads func() bool) node.Env { return slowFollower{env, leads} })
	study := Study{
		Scenario: scenario(t, "steady", "cpu=200us", "duration=2s"), Protocols: []lab.Protocol{lab.Raft, slow},
		Measure: []Measure{Mean}, Seeds: 8, Margin: 0.02,
	}
	table := measured(t, study)
	assert.Equal(t, Different, table.Verdict(Mean), "%v", table)
	assert.InDelta(t, 1.1, table.At(slow, Mean).Value/table.At(lab.Raft, Mean).Value, 0.08, "the slowdown must be about 10 percent")
	assert.Contains(t, table.Sentence(), "for Raft (slow) vs. ")

	study.Margin = 0.5
	assert.Contains(t, measured(t, study).Sentence(), "are equivalent")
}

// A study may report a false difference with a probability of 5%, regardless of how many comparisons
// it makes. At that rate, more than 16 of 200 studies would do so with a probability of 2.4%.
func TestRaftIsNotDifferentFromItself(t *testing.T) {
	testflags.OnlySlow(t)
	const studies = 200
	reported := 0
	for i := range studies {
		plan, err := New(Study{
			Scenario:  withFaults(lab.Scenario{Duration: time.Second}, sim.Crash{Span: sim.Between(600*ms, time.Second), Target: sim.Leader}),
			Vary:      Vary("servers", 3, 5),
			Measure:   []Measure{p50, Percentile(95), Throughput, Leaderless},
			Protocols: []lab.Protocol{lab.Raft, lab.Raft},
			Seeds:     5, FirstSeed: uint64(1 + 10*i),
		})
		require.NoError(t, err)
		plan.seedOffset = 1_000_000
		require.NoError(t, plan.runAll(t.Context(), 0, nil))
		if slices.ContainsFunc(plan.Table().Rows, func(r Row) bool { return r.Differences[0].isCertain() }) {
			reported++
		}
	}
	t.Logf("%d of %d studies report a difference", reported, studies)
	assert.LessOrEqual(t, reported, 16)
}

func TestWorkersDoNotChangeResults(t *testing.T) {
	s := Study{Scenario: lab.Scenario{Duration: time.Second}, Vary: Vary("servers", 3, 5), Measure: []Measure{p50, Bytes}, Seeds: 3}
	one, err := Run(t.Context(), s, 1, nil)
	require.NoError(t, err)
	assert.Equal(t, string(one.CSV()), string(measured(t, s).CSV()))
}

func TestInterrupt(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	_, err := Run(ctx, Study{}, 1, func(int, int) { stop() })
	assert.ErrorIs(t, err, context.Canceled)
}

func TestVaryFuncReceivesCopyOfScenario(t *testing.T) {
	s := lab.Scenario{Clients: []lab.Load{{Rate: 100}}, Duration: time.Second}
	multiply := VaryFunc("factor", func(s *lab.Scenario, factor float64) { s.Clients[0].Rate *= factor }, 2, 3)
	rate := MeasureFunc("rate", "", func(r *lab.Result) float64 { return r.Scenario.Clients[0].Rate })
	table := measured(t, Study{Scenario: s, Vary: multiply, Measure: []Measure{rate}, Seeds: 3})
	assert.Equal(t, 300.0, table.At(lab.Raft, rate, 3).Value)
	assert.Equal(t, 100.0, s.Clients[0].Rate)
	assert.PanicsWithValue(t, "the study did not measure rate at [4]; it has rate, for factor = 2 and 3", func() { table.At(lab.Raft, rate, 4) })
}

func TestMethodTextListsProtocolOptions(t *testing.T) {
	s := Study{Scenario: scenario(t, "steady", "duration=1s", "pre-vote=off"), Vary: Vary("batching", true, false), Seeds: 3}
	assert.Contains(t, measured(t, s).Method(),
		"Raft and Paxos ran in a matched configuration, with CheckQuorum, back-off, pipelining, parallel writes and Raft's reorder buffer on, and with PreVote off, and with batching on in some runs.")
}

func TestSettingWithoutEffect(t *testing.T) {
	s := Study{Scenario: lab.Scenario{Duration: time.Second}, Protocols: []lab.Protocol{lab.Raft, lab.Alone}, Vary: Vary("reads", "log", "lease"), Seeds: 3}
	notes := strings.Join(measured(t, s).Notes(), "\n")
	assert.Contains(t, notes, "reads has no effect on "+lab.Alone.Family)
	assert.NotContains(t, notes, "on Raft")
}

func TestUserTextIsEscaped(t *testing.T) {
	named := VaryFunc("=x\x1b[2J", func(*lab.Scenario, string) {}, "@a,\"b\"", "../c")
	table := measured(t, Study{Scenario: lab.Scenario{Duration: 500 * ms}, Vary: named, Measure: []Measure{Throughput}, Seeds: 3})
	lines, err := csv.NewReader(strings.NewReader(string(table.CSV()))).ReadAll()
	require.NoError(t, err)
	assert.Equal(t, "'=x\x1b[2J", lines[0][0])
	assert.Equal(t, `'@a,"b"`, lines[1][0])
	assert.NotContains(t, table.String(), "\x1b")
	assert.Equal(t, "throughput-by-x-2J", table.FileName())
}

func TestPanels(t *testing.T) {
	s := Study{
		Scenario: lab.Scenario{Duration: 500 * ms}, Measure: []Measure{Throughput}, Seeds: 3,
		Vary: Vary("latency", "10ms", "100us", "1ms"), By: Vary("loss", "0", "1%"),
	}
	panels := measured(t, s).Panels()
	require.Len(t, panels, 2)
	assert.Equal(t, "loss=1%", panels[1].Heading)
	assert.Equal(t, Axis{Label: "network latency (ms)", Unit: "ms", Log: true, Min: 0.1, Max: 10, Ticks: []float64{0.1, 1, 10}}, panels[1].X)
	assert.Equal(t, panels[0].Y, panels[1].Y)
	assert.Equal(t, []string{"loss=0.01", "latency=100us"}, panels[1].Curves[0].Points[0].Settings)

	s.Protocols = []lab.Protocol{lab.Raft}
	panels = measured(t, s).Panels()
	require.Len(t, panels, 1)
	assert.Equal(t, "Raft, loss=1%", panels[0].Curves[1].Name, "the name must start with Raft, so that the curve has Raft's colour")
}

func TestInvalidRequests(t *testing.T) {
	for want, r := range map[string]Request{
		`vary: "sevrers" is not a setting; did you mean servers?`: {Vary: []string{"sevrers=3"}},
		`vary: servers: invalid value "0"`:                        {Vary: []string{"servers=0"}},
		`vary: latency: invalid value "5"; want a duration`:       {Vary: []string{"latency=5"}},
		`vary: loss has the value 0.07 twice`:                     {Vary: []string{"loss=7%,0.07"}},
		`vary: servers is varied twice`:                           {Vary: []string{"servers=3", "servers=5"}},
		`vary: servers is both varied and set`:                    {Vary: []string{"servers=3"}, Set: []string{"servers=5"}},
		`vary: cannot vary 3 settings`:                            {Vary: []string{"servers", "loss", "sync"}},
		`vary: lease: this scenario has no queue`:                 {Vary: []string{"lease"}},
		`measure: backlog requires a queue scenario`:              {Measure: []string{"backlog"}},
		`measure: invalid metric "p100"`:                          {Measure: []string{"p100"}},
		`measure: p50 is listed twice`:                            {Measure: []string{"p50", "p50.0"}},
		`protocol: mqtt supports only scenario`:                   {Protocol: []string{"mqtt"}},
		`seeds: 2 is too few`:                                     {Seeds: 2},
		`seeds: 1000000 seeds would require more than`:            {Seeds: 1_000_000},
		`margin: invalid value 10;`:                               {Margin: 10},
	} {
		r.Scenario = "steady"
		s, err := r.Study()
		if err == nil {
			_, err = New(s)
		}
		assert.ErrorContains(t, err, want)
	}
}

func FuzzRequest(f *testing.F) {
	f.Add("steady", "servers=3,5", "latency=uniform(1ms,2ms)", "p99.9")
	f.Add("queue-simple", "consumers=1,2", "lease=1s", "backlog")
	f.Add("swarm", "loss=1%,0", "servers=3", "gap")
	f.Add("steady", "faults=none|crash,start=1s,target=S1;pause,start=2s,target=S2", "leader=S3", "gap")
	f.Add("steady", "faults=slow-network,start=0s,latency=1ms|uniform(1ms,2ms),target=S1", "write-quorum=2", "p50")
	f.Add("steady", "leader=A,B", "regions=A+B/C:A-B=1ms:5ms", "mean")
	f.Add("duels", "latency=((,", "=", "pNaN")
	f.Fuzz(func(t *testing.T, scenario, vary, set, measure string) {
		s, err := Request{Scenario: scenario, Vary: []string{vary}, Set: []string{set}, Measure: []string{measure}}.Study()
		if err != nil {
			return
		}
		if plan, err := New(s); err == nil {
			_, err := json.Marshal(plan.Table().Panels())
			assert.NoError(t, err)
		}
	})
}

func TestNoteForAllProtocolsGivesPerProtocolRunCount(t *testing.T) {
	table := measured(t, Study{
		Scenario: scenario(t, "steady", "servers=3", "duration=2s", "rate=20"), Measure: []Measure{Availability}, Seeds: 3,
		Vary: Vary("faults", "none", "crash,start=1s,target=S1+S2"),
	})
	for _, notes := range [][]string{table.Checks(), table.evidenceNotes()} {
		assert.Regexp(t, `(?m)^For each protocol: .*\(3 of 6 runs\)$`, strings.Join(notes, "\n"))
	}
}

func TestPercentile100ErrorSuggestsAlternative(t *testing.T) {
	_, err := New(Study{Measure: []Measure{Percentile(100)}})
	require.ErrorContains(t, err, "MeasureFunc")
}
