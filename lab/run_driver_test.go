package lab

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// cannedService is a plug-in driver whose machines are idle and whose findings are fixed.
type cannedService struct {
	found      workload.Findings
	busy       bool
	invariants Invariants
}

func (c cannedService) Client(int, Load) node.Factory        { return c.Server }
func (c cannedService) Server(node.Env) node.Handler         { return workload.Idle{} }
func (c cannedService) Invariants() Invariants               { return c.invariants }
func (c cannedService) Done() bool                           { return !c.busy }
func (c cannedService) Check(workload.End) workload.Findings { return c.found }

func (c cannedService) scenario() Scenario {
	return Scenario{Workload: Workload{Driver: func(workload.Context) workload.Driver { return c }}}
}

func TestPlugInVerdicts(t *testing.T) {
	complete := workload.Findings{Complete: true}
	both := workload.Findings{Complete: true, Violations: []workload.Violation{{Invariant: "Deep", Inside: true}, {Invariant: "Seen"}}}
	broken := constantChecker{&node.Violation{Invariant: "Own"}}
	const ok, unknown, violation = linearizability.VerdictOK, linearizability.VerdictUnknown, linearizability.VerdictViolation
	for name, c := range map[string]struct {
		service cannedService
		edit    func(*Scenario)
		verdict linearizability.Verdict
		failure Class
	}{
		"complete":                {cannedService{found: complete}, nil, ok, Class{}},
		"nothing checked":         {cannedService{}, nil, unknown, Class{}},
		"first of two violations": {cannedService{found: both}, nil, violation, Class{Inside, "Deep"}},
		"history checks only":     {cannedService{found: both}, func(s *Scenario) { s.outsideOnly = true }, violation, Class{Outside, "Seen"}},
		"unnamed violation":       {cannedService{found: workload.Findings{Violations: make([]workload.Violation, 1)}}, nil, violation, Class{Outside, "Unnamed Invariant"}},
		"broken invariant":        {cannedService{found: complete, invariants: broken}, nil, violation, Class{Inside, "Own"}},
		"never done":              {cannedService{found: complete, busy: true}, nil, violation, Class{Live, undrained}},
		"never done, safety only": {cannedService{found: complete, busy: true}, func(s *Scenario) { s.SafetyOnly = true }, ok, Class{}},
		"faults never end": {cannedService{busy: true}, func(s *Scenario) { *s = s.WithFaults(sim.Schedule{sim.Crash{Target: sim.All}}) },
			unknown, Class{}},
	} {
		s := c.service.scenario()
		s.Servers, s.Duration = 3, time.Second
		if c.edit != nil {
			c.edit(&s)
		}
		r := Run(s, Protocol{Name: "canned"}, 1)
		assert.Equal(t, c.verdict, r.Verdict, name)
		assert.Equal(t, c.failure, r.Failure, name)
	}
}

func TestDriverProvidesServers(t *testing.T) {
	answered := Operation{Operation: linearizability.Operation{Outcome: linearizability.OutcomeOK}}
	service := cannedService{found: workload.Findings{Complete: true, Operations: []Operation{answered}}}
	s := service.scenario()
	Test(t, s.WithSeeds(2))

	s.Server = service.Server
	_, err := s.completed()
	assert.ErrorContains(t, err, "remove the Server field")
}

// If a plug-in's clients issue no operations, the evidence must show that the run was idle.
func TestPlugInWithoutOperationsIsIdle(t *testing.T) {
	var found findings
	found.add(Run(cannedService{found: workload.Findings{Complete: true}}.scenario(), Protocol{}, 1))
	assert.True(t, found.evidence.Idle())
}

// panickingCheck is a driver whose Check method panics.
type panickingCheck struct{ cannedService }

func (panickingCheck) Check(workload.End) workload.Findings { panic("index out of range") }

func TestDriverErrorsAreReported(t *testing.T) {
	for want, d := range map[string]workload.Driver{"index out of range": panickingCheck{}, "Workload.Driver returned nil": nil} {
		s := Scenario{Workload: Workload{Driver: func(workload.Context) workload.Driver { return d }}}
		err := s.Guarded(time.Minute, func(s Scenario) { Run(s, Protocol{}, 1) })
		assert.ErrorContains(t, err, "the workload's driver failed: "+want)
	}
}

// A plug-in's run lists only the invariants that its driver declares, plus the drain check, so
// that the player does not claim checks that were never performed.
func TestPlugInListsOnlyDeclaredInvariants(t *testing.T) {
	s := cannedService{}.scenario()
	s.Workload.Promises = []node.Invariant{{Name: "Mine"}}
	var names []string
	for _, i := range Run(s, Protocol{}, 1).CheckedInvariants() {
		names = append(names, i.Name)
	}
	assert.Equal(t, []string{"Mine", undrained}, names)
}

// The recorder must produce a valid history even if a machine's operations overlap or never
// complete. It does so by assigning overlapping operations to different client numbers.
func TestRecorderHandlesOverlappingOperations(t *testing.T) {
	var now time.Duration
	r := workload.NewRecorder(workload.Context{Now: func() time.Duration { now++; return now }})
	write := func(machine int) *Operation { return r.Call(machine, 0, linearizability.Write{Value: "a"}) }
	first, second := write(1), write(1)
	r.Return(first, linearizability.OutcomeOK, nil)
	write(1) // never completes
	r.Return(second, linearizability.OutcomeOK, nil)
	r.Return(write(1), linearizability.OutcomeOK, nil)
	r.Return(write(2), linearizability.OutcomeFailed, nil)

	var clients []int
	for _, o := range r.Operations() {
		clients = append(clients, o.Client)
		assert.Greater(t, o.Ended, o.Called)
	}
	assert.Equal(t, []int{1, 1001, 1, 1001, 2}, clients)
	report, err := linearizability.Check(linearizability.KeyValue(), history(r.Operations()), time.Minute)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, report.Verdict)
}

func TestLoadGeneratesNextClientCall(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	listed := Load{Sessions: 1, Calls: []Call{{At: 5, Number: 7}}}
	call, ok := listed.Next(r, 0, 0)
	assert.True(t, ok)
	assert.Equal(t, listed.Calls[0], call)
	for _, over := range []Load{listed, {}, {Sessions: 1, Calls: []Call{}}} {
		_, ok = over.Next(r, 0, 1)
		assert.False(t, ok, over)
	}
	for _, load := range []Load{{Rate: 100}, {Sessions: 1, Think: 10 * time.Millisecond}} {
		call = Call{}
		for made := range 1000 {
			call, _ = load.Next(r, call.At, made)
		}
		assert.Equal(t, 1000, call.Number)
		assert.InDelta(t, 10, call.At.Seconds(), 1)
	}
}
