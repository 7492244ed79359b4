package lab

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// heldAt returns the names of the properties that are known to hold at a time.
func heldAt(checks runrecord.Checks, at time.Duration) (names []string) {
	for _, p := range checks.Properties {
		if at < p.HeldUntil {
			names = append(names, p.Name)
		}
	}
	return names
}

func violatedIn(checks runrecord.Checks) (names []string) {
	for _, v := range checks.Violations {
		names = append(names, v.Name)
	}
	return names
}

func TestChecksOfPassingRunsAllHold(t *testing.T) {
	for _, name := range []string{"steady", "leader-crash", "queue-steady"} {
		s, err := ByName(name)
		require.NoError(t, err)
		r := Run(s, Raft, 1)
		assert.Len(t, heldAt(r.Checks(), r.Length), len(r.CheckedInvariants()), name)
		assert.Empty(t, r.Checks().Violations, name)
	}
}

func TestChecksOfUncheckedRunClaimNothing(t *testing.T) {
	r, err := Measure(Scenario{Duration: time.Second, Clients: []Load{{Rate: 20}}}, Raft, 1, func(*sim.World) {})
	require.NoError(t, err)
	assert.Empty(t, heldAt(r.Checks(), 0))
}

// A run may continue after a violation, but its invariant checker is no longer reliable.
func TestChecksStopAtViolationThatIsSetAside(t *testing.T) {
	const restart = 600 * time.Millisecond
	wiped := Scenario{
		Duration: time.Second, Clients: []Load{{Rate: 20}}, Set: map[string]string{"leader": "S1"},
		Schedule: sim.Schedule{sim.Wipe{Span: sim.Between(500*time.Millisecond, restart), Target: "S2"}},
	}
	tolerant := wiped
	tolerant.wanted = linearizable
	for name, s := range map[string]Scenario{"WantViolation": tolerant, "Only": wiped.Only("Log Matching")} {
		r := Run(s, Raft, 1)
		require.NoError(t, r.Err, name)
		require.Greater(t, r.Length, restart, name)
		checks := r.Checks()
		assert.Contains(t, heldAt(checks, restart-1), "Log Matching", name)
		assert.NotContains(t, heldAt(checks, restart), "Log Matching", name)
		assert.Equal(t, name == "WantViolation", len(checks.Violations) > 0, name)
		assert.False(t, checks.Stopped, name)
		assert.NotContains(t, r.Evidence().Invariants, "Log Matching", name)
	}
}

func TestChecksOfDriver(t *testing.T) {
	two := []workload.Violation{{Invariant: "First", Detail: "one", At: 300 * time.Millisecond}, {Invariant: "Second", Detail: "two"}}
	for name, c := range map[string]struct {
		service        cannedService
		held, violated []string
	}{
		"complete":   {cannedService{found: workload.Findings{Complete: true}}, []string{"First", "Second", undrained}, nil},
		"incomplete": {cannedService{}, []string{undrained}, nil},
		"never done": {cannedService{found: workload.Findings{Complete: true}, busy: true}, []string{"First", "Second"}, []string{undrained}},
		"violations": {cannedService{found: workload.Findings{Complete: true, Violations: two}}, []string{undrained}, []string{"First", "Second"}},
		"skipped": {
			cannedService{found: workload.Findings{Complete: true}, invariants: constantChecker{&node.Violation{Invariant: "Own"}}},
			nil, []string{"Own"},
		},
	} {
		s := c.service.scenario()
		s.Servers, s.Duration = 3, time.Second
		s.Workload.Promises = []node.Invariant{{Name: "First"}, {Name: "Second"}}
		r := Run(s, Protocol{Name: "canned"}, 1)
		checks := r.Checks()
		assert.Equal(t, c.held, heldAt(checks, 0), name)
		assert.Equal(t, c.violated, violatedIn(checks), name)
		if name == "violations" {
			assert.Equal(t, []runrecord.Violation{
				{Name: "First", At: two[0].At, Headline: "First: one.", IsReported: true},
				{Name: "Second", At: r.Length, Headline: "Second: two."},
			}, checks.Violations)
		}
	}
}

func TestBypassedInvariantsExist(t *testing.T) {
	assert.Contains(t, Raft.invariantNames(), readsWaitInvariant)
	assert.Subset(t, Paxos.invariantNames(), []string{readsWaitInvariant, freshReadsInvariant})
	r := Run(Scenario{Duration: time.Second, Clients: []Load{{Rate: 20}}, Set: map[string]string{"reads": "lease"}}, Paxos, 1)
	assert.NotContains(t, heldAt(r.Checks(), 0), readsWaitInvariant)
	assert.Contains(t, heldAt(r.Checks(), 0), freshReadsInvariant)
}

func TestLeaderAnnotationCoversItsPeriod(t *testing.T) {
	const crash = time.Second
	r := Run(Scenario{
		Duration: 2 * time.Second, Clients: []Load{{Rate: 50}},
		Schedule: sim.Schedule{sim.Crash{Span: sim.Between(crash, 2*crash), Target: sim.Leader}},
	}, Raft, 1)
	require.Len(t, r.Leaders, 2)
	leaders := r.Annotations()[1:]
	assert.Contains(t, leaders[0].Description, " to 1.000 s")
	assert.NotContains(t, leaders[1].Description, " to ")
	for i, end := range []time.Duration{crash, r.Length} {
		isMisplaced := func(o Operation) bool {
			isCovered := leaders[i].Start <= o.Call && o.Call <= leaders[i].End
			return isCovered != (r.Leaders[i].At <= o.Called && o.Called <= end)
		}
		assert.False(t, slices.ContainsFunc(r.Operations, isMisplaced), leaders[i])
	}
}

// The player keeps showing the original run, in which no client reads from a follower.
func TestViolationOfFollowUpRunIsNoCross(t *testing.T) {
	stale := raftExcept(func(env node.Env, own rsm.StateMachine, from node.ID, m node.Message) bool {
		request, ok := m.(rsm.Request)
		isStale := ok && request.ReadOnly && env.Now() > time.Second
		if isStale {
			env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.OK, Result: own.Read(request.Command)})
		}
		return isStale
	})
	s, err := Scenario{Name: "cut", Schedule: parsed(t, "partition,start=2s,end=4s,side=follower"), Duration: 5 * time.Second}.completed()
	require.NoError(t, err)
	tape := NewTape(s, stale, 0)
	tape.Record(math.MaxInt64, math.MaxInt)
	require.NotNil(t, tape.Result().extent.followUp)

	checks := tape.Result().Checks()
	assert.Empty(t, checks.Violations)
	assert.NotContains(t, heldAt(checks, 0), linearizable)
	i := slices.IndexFunc(checks.Properties, func(p runrecord.Property) bool { return p.Name == linearizable })
	assert.Regexp(t, `^A follow-up run, .* Linearizability: C\d+ received`, checks.Properties[i].Doubt)
}

func TestTimelineShowsRedirectToRespondingServer(t *testing.T) {
	s, err := ByName("sandbox-reads")
	require.NoError(t, err)
	s, err = s.With("reads=local", "faults=request,at=250ms,from=C1,to=S1;request,at=345ms,from=C1;partition,start=380ms,side=S3;"+
		"request,at=407ms,from=C1,to=S3;request,at=600ms,from=C1,to=S3")
	require.NoError(t, err)
	assert.Regexp(t, `(?s)C1 sends write.* to S3\..*S3 redirects C1 to S1\..*response ok from S1`, Run(s, Raft, 1).Account())
}
