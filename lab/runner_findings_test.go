package lab

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/peek"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The failure to report is chosen by kind, with safety before liveness, and then by lowest seed.
// The order in which the runs finish must not matter.
func TestFindingsRankFailures(t *testing.T) {
	failed := func(seed uint64, judge Judge) *Result {
		return &Result{Seed: seed, Verdict: linearizability.VerdictViolation, Failure: Class{Judge: judge, Invariant: "X"}}
	}
	ok := &Result{Seed: 1, Verdict: linearizability.VerdictOK}
	for _, test := range []struct {
		name string
		all  []*Result
		want uint64
	}{
		{"lowest seed", []*Result{failed(5, Outside), failed(3, Outside), failed(7, Outside)}, 3},
		{"safety before liveness", []*Result{failed(2, Live), failed(9, Outside), failed(3, Live)}, 9},
		{"invariant violations count as safety", []*Result{failed(9, Outside), failed(8, Inside), failed(2, Live)}, 8},
		{"safety failure after many liveness failures", []*Result{failed(9, Live), failed(8, Live), failed(7, Live), failed(6, Live), failed(5, Live), failed(4, Live), failed(1, Outside)}, 1},
		{"only liveness failures", []*Result{failed(4, Live), ok, failed(3, Live)}, 3},
	} {
		var found findings
		for _, r := range test.all {
			found.add(r)
		}
		assert.Equal(t, test.want, found.failures[0].Seed, test.name)
		assert.Equal(t, len(test.all), found.runs)
		assert.LessOrEqual(t, len(found.failures), triedSeeds)
		assert.Zero(t, found.evidence.Answered)
	}
}

// If clients send requests but none succeeds, the evidence must show that the runs were idle.
func TestRunsWithoutResponsesAreIdle(t *testing.T) {
	asked := func(outcome linearizability.Outcome) *Result {
		return &Result{Verdict: linearizability.VerdictOK, Operations: []Operation{{Operation: linearizability.Operation{Outcome: outcome}}}}
	}
	for _, test := range []struct {
		name string
		all  []*Result
		want bool
	}{
		{"no requests", []*Result{{Verdict: linearizability.VerdictOK}}, false},
		{"no responses", []*Result{asked(linearizability.OutcomeUnknown), asked(linearizability.OutcomeFailed)}, true},
		{"one response", []*Result{asked(linearizability.OutcomeUnknown), asked(linearizability.OutcomeOK)}, false},
	} {
		var found findings
		for _, r := range test.all {
			found.add(r)
		}
		assert.Equal(t, test.want, found.evidence.Idle(), test.name)
	}
}

// mute is a server that never responds.
type mute struct {
	name  string
	asked int
	since time.Duration
	log   []rsm.Request
	peer  *mute
}

func (m *mute) Start()                        {}
func (m *mute) Receive(node.ID, node.Message) { m.asked++ }
func (m *mute) Timeout(node.Timer)            {}
func (m *mute) Synced(node.Sync, error)       {}

// With SafetyOnly, a service that never responds passes. This also applies to scenarios that the
// swarm generates, and to replays.
func TestSafetyOnlySkipsLivenessCheck(t *testing.T) {
	for _, faults := range []func(*rand.Rand, int) sim.Schedule{nil, func(*rand.Rand, int) sim.Schedule { return nil }} {
		for _, safety := range []bool{false, true} {
			s, err := Scenario{
				Server: func(node.Env) node.Handler { return &mute{} },
				Faults: faults, SafetyOnly: safety, Set: map[string]string{"duration": "1s"},
			}.completed()
			require.NoError(t, err)
			want := linearizability.VerdictViolation
			if safety {
				want = linearizability.VerdictOK
			}
			r := Run(s, s.Protocols[0], 1)
			assert.Equal(t, want, r.Verdict, r.Violation)
			assert.Equal(t, want, r.Freeze().Run(s, s.Protocols[0]).Verdict)
		}
	}
}

// If a fault ends after the scenario's duration, Test must extend the run to check that the
// service recovers.
func TestRunIsExtendedAfterLateFaults(t *testing.T) {
	s, err := Scenario{
		Server: func(env node.Env) node.Handler { return mq.NewAlone(env, rsm.NewKeyValue()) }, Servers: 1, Duration: time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			return sim.Schedule{sim.Pause{Span: sim.Between(time.Second, 2*time.Second+time.Duration(r.Int64N(1000))), Target: "S1"}}
		},
	}.completed()
	require.NoError(t, err)
	require.NoError(t, s.validateFaults(Raft, 7))
	require.ErrorContains(t, s.WithFaults(parsed(t, "pause,start=1s,end=2s,target=S2")).validateFaults(Raft, 7), "S2")
	r := Run(s, s.Protocols[0], 7)
	assert.Equal(t, 1, r.Evidence().Resumed)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	_, end := r.Faults[0].Window()
	assert.Equal(t, end+DefaultSettle+3*time.Second, r.recovery.plan.Duration)
}

// Test must reject a scenario with missing or unusable fields, and apply the valid fields to the
// swarm.
func TestScenarioRejectsUnusableFields(t *testing.T) {
	own := KeyValueWorkload(1, false)
	server := func(node.Env) node.Handler { return &mute{} }
	without := func(change func(w *Workload)) Workload { w := own; change(&w); return w }
	for want, s := range map[string]Scenario{
		"no Server":  {Protocols: []Protocol{{Name: "empty"}}},
		"no Client":  {Server: server, Workload: without(func(w *Workload) { w.Client = nil })},
		"no Model":   {Server: server, Workload: without(func(w *Workload) { w.Model, w.Machine = linearizability.Model{}, nil })},
		"no Machine": {Protocols: []Protocol{Raft}, Workload: without(func(w *Workload) { w.Machine = nil })},
		"Spares":     {Server: server, Spares: 1},
		"World":      {Server: server, World: localNetwork()},
		`"crahs"`:    {Server: server, Set: map[string]string{"crahs": "off"}},
	} {
		_, err := s.completed()
		assert.ErrorContains(t, err, want)
	}
	s, err := Scenario{Server: server, Workload: without(func(w *Workload) { w.Machine = nil; w.Name = "mine" }), Duration: 3 * time.Second, Settle: 4 * time.Second}.completed()
	require.NoError(t, err)
	drawn := s.shownFor(1)
	assert.Equal(t, "mine", drawn.Workload.Name)
	assert.Equal(t, 4*time.Second, drawn.Settle)
	assert.Equal(t, 3*time.Second+drawn.Settle+patience, drawn.Duration)
}

// If checking the history requires a search, the swarm reduces the client workload, except for
// fields that the user has set.
func TestSwarmReducesLoadForCustomModel(t *testing.T) {
	own := KeyValueWorkload(1, false)
	own.Model = linearizability.Own("mine", 0, func(state int, _ string) (int, string) { return state, "" }, nil)
	server := func(node.Env) node.Handler { return &mute{} }
	for clients, set := range map[int]map[string]string{3: nil, 7: {"clients": "7"}} {
		s, err := Scenario{Server: server, Workload: own, Set: set}.completed()
		require.NoError(t, err)
		for seed := range uint64(5) {
			config := s.shownFor(seed).Config.(Swarm)
			assert.Equal(t, clients, config.Clients)
			assert.Len(t, s.shownFor(seed).Clients, clients)
			assert.Zero(t, config.OpenRate)
			assert.Equal(t, sim.Duration(20*time.Millisecond), config.Think)
		}
	}
}

// A server without a String method is described by listing its fields on one line, omitting
// pointers. A description that is too long is truncated.
func TestServerStateDescription(t *testing.T) {
	m := &mute{name: "a", asked: 3, since: time.Second, log: make([]rsm.Request, 900), peer: &mute{}}
	assert.Equal(t, `name="a" asked=3 since=1s len(log)=900`, peek.State(m))
	assert.Len(t, []rune(peek.State(talkative{m})), peek.StateRunes)
}

// talkative is a server whose String method returns 5,000 characters.
type talkative struct{ *mute }

func (talkative) String() string { return string(make([]rune, 5000)) }

// Test skips the remaining seeds only after multiple runs have both failed and sent more than
// floodMessages messages.
func TestRepeatedMessageStormsStopTest(t *testing.T) {
	if testflags.Given("seeds") || testflags.Results != "" {
		t.Skip("-seeds and -results force all seeds to run")
	}
	var f findings
	add := func(verdict linearizability.Verdict, messages int) {
		r := &Result{Verdict: verdict}
		r.Stats.MessagesSent = messages
		f.add(r)
	}
	for range reportedSeeds {
		add(linearizability.VerdictOK, 10*floodMessages)
		add(linearizability.VerdictViolation, floodMessages)
	}
	for range reportedSeeds {
		assert.False(t, f.floodedOften())
		add(linearizability.VerdictViolation, floodMessages+1)
	}
	assert.True(t, f.floodedOften())
}

func TestRunnerStopsIfCheckerRepeatedlyGivesUp(t *testing.T) {
	var f findings
	for range reportedSeeds {
		assert.False(t, f.floodedOften())
		f.add(&Result{historyCheck: historyCheck{gaveUp: true}})
	}
	assert.True(t, f.floodedOften())
}

func TestRejectedOperationIsNotCountedAsCompleted(t *testing.T) {
	var f findings
	f.add(&Result{Verdict: linearizability.VerdictOK, Operations: []Operation{{Operation: linearizability.Operation{Outcome: linearizability.OutcomeFailed}}}})
	assert.False(t, f.evidence.Answered > 0)
}

// The -schedule flag accepts a replay's JSON as well as a file name.
func TestScheduleFlagAcceptsInlineJSON(t *testing.T) {
	s, p := misbehavingScenario(t, func(*unruly, node.ID, rsm.Request) {})
	f := Run(s, p, 3).Freeze()
	replay, err := s.applySchedule(oneLine(f))
	require.NoError(t, err)
	assert.Equal(t, f.Schedule, replay.Schedule)
	_, err = s.applySchedule(`{"schedule": 3`)
	assert.Error(t, err)
}
