package lab_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Users count events in their callbacks and inspect saved servers after a run, so performing an
// extra run would break their code.

// singleRuns lists the entry points that perform one checked run.
var singleRuns = map[string]func(lab.Scenario, lab.Protocol) *lab.Result{
	"Run": func(s lab.Scenario, p lab.Protocol) *lab.Result { return lab.Run(s, p, 1) },
	"Observe": func(s lab.Scenario, p lab.Protocol) *lab.Result {
		return lab.Observe(s, p, 1, func(*sim.World) {})
	},
	"RunWithOverview": func(s lab.Scenario, p lab.Protocol) *lab.Result {
		r, _ := lab.RunWithOverview(s, p, 1)
		return r
	},
}

// callLog counts the calls to each kind of callback. It also keeps the most recent server and
// state machine for each server ID.
type callLog struct {
	calls      map[string]int
	operations int
	servers    map[node.ID]node.Handler
	machines   map[node.ID]*countingMachine
	booting    node.ID
}

func newCallLog() *callLog {
	return &callLog{calls: map[string]int{}, servers: map[node.ID]node.Handler{}, machines: map[node.ID]*countingMachine{}}
}

type countingMachine struct {
	rsm.StateMachine
	applied int
}

func (m *countingMachine) Apply(command []byte) []byte {
	m.applied++
	return m.StateMachine.Apply(command)
}

func (l *callLog) Check(node.ID, node.Handler) error { return nil }

func (l *callLog) CheckAll() error {
	l.calls["CheckAll"]++
	return nil
}

func (l *callLog) protocol(p lab.Protocol) lab.Protocol {
	create := p.Server
	p.Server = func(ids []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		l.calls["Server"]++
		factory := create(ids, machine, settings)
		return func(env node.Env) node.Handler {
			l.calls["boot"]++
			l.booting = env.ID()
			l.servers[env.ID()] = factory(env)
			return l.servers[env.ID()]
		}
	}
	return p
}

func (l *callLog) scenario() lab.Scenario {
	original := lab.KeyValueWorkload(2, false)
	counted := original
	counted.Machine = func() rsm.StateMachine {
		l.calls["Machine"]++
		l.machines[l.booting] = &countingMachine{StateMachine: original.Machine()}
		return l.machines[l.booting]
	}
	counted.Client = func() lab.Operations {
		l.calls["Client"]++
		next := original.Client()
		return func(r *rand.Rand, number int) lab.Invocation {
			l.operations++
			return next(r, number)
		}
	}
	return lab.Scenario{
		Workload: counted,
		Clients:  []lab.Load{{Rate: 5}},
		Invariants: func() lab.Invariants {
			l.calls["Invariants"]++
			return l
		},
		Bites: func(*lab.Result) error {
			l.calls["Bites"]++
			return nil
		},
		Expect: []lab.Expectation{lab.Check("anything", func(*lab.CheckT, *lab.Result) { l.calls["Check"]++ })},
	}
}

var leaderOutage = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}}

// faultSources lists the ways to add the faults in leaderOutage to a scenario.
var faultSources = map[string]struct {
	add func(*callLog, lab.Scenario) (lab.Scenario, error)
	// inRun and inReport are the expected numbers of calls to the Faults or Vary function during
	// the run and for each report.
	inRun, inReport int
}{
	"Schedule": {add: func(_ *callLog, s lab.Scenario) (lab.Scenario, error) {
		s.Schedule = leaderOutage
		return s, nil
	}},
	"WithFaults": {add: func(_ *callLog, s lab.Scenario) (lab.Scenario, error) {
		return s.WithFaults(leaderOutage), nil
	}},
	"setting": {add: func(_ *callLog, s lab.Scenario) (lab.Scenario, error) {
		return s.With("faults=" + sim.FaultText(leaderOutage[0]))
	}},
	"ForStudy": {add: func(_ *callLog, s lab.Scenario) (lab.Scenario, error) {
		return s.WithFaults(leaderOutage).ForStudy()
	}},
	"Faults": {inRun: 2, inReport: 31, add: func(l *callLog, s lab.Scenario) (lab.Scenario, error) {
		s.Faults = func(*rand.Rand, int) sim.Schedule {
			l.calls["source"]++
			return leaderOutage
		}
		return s, nil
	}},
	"Vary": {inRun: 1, add: func(l *callLog, s lab.Scenario) (lab.Scenario, error) {
		s.Schedule = leaderOutage
		return lab.Scenario{Invariants: s.Invariants, Vary: func(uint64) lab.Scenario {
			l.calls["source"]++
			return s
		}}, nil
	}},
}

func TestSingleRunCallbackCounts(t *testing.T) {
	for entry, run := range singleRuns {
		for name, source := range faultSources {
			for _, p := range lab.Protocols() {
				t.Run(entry+"/"+name+"/"+p.Name, func(t *testing.T) {
					log := newCallLog()
					s, err := source.add(log, log.scenario())
					require.NoError(t, err)
					log.calls = map[string]int{"source": 0}
					r := run(s, log.protocol(p))
					require.NoError(t, r.Err)
					require.Empty(t, r.Violation)

					want := map[string]int{
						"Server": 1, "boot": 4, "Machine": 4, "Client": 2,
						"Invariants": 2, "CheckAll": 1, "Check": 1, "source": source.inRun,
					}
					assert.Equal(t, want, log.calls)
					assert.Len(t, r.Evidence().Faults, 1)
					assert.Equal(t, "ok", r.Summary().Verdict)
					want["Invariants"] += 10 // a report creates checkers only to list their invariants
					want["source"] += 2 * source.inReport
					assert.Equal(t, want, log.calls, "after Evidence and Summary")

					assert.Equal(t, 63, log.operations)
					last := r.Leaders[len(r.Leaders)-1]
					assert.Equal(t, last.Term, log.servers[last.Leader].(node.StatusReporter).Status().Term)
					assert.GreaterOrEqual(t, log.machines[last.Leader].applied, len(r.Operations))
				})
			}
		}
	}
}

func TestRunCallsHandlerOncePerMessage(t *testing.T) {
	for entry, run := range singleRuns {
		t.Run(entry, func(t *testing.T) {
			handled := map[string]int{}
			s := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
				lab.Producer{Queue: "orders", Rate: 5},
				lab.Consumer{Queue: "orders"}.Handle(func(job *lab.Job) {
					handled[job.Text]++
					job.Acknowledge()
				}),
			)
			s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(5*time.Second, 6*time.Second), Target: sim.Follower}}
			log := newCallLog()
			reference := s.Workload.Reference
			s.Workload.Reference = func() workload.Reference {
				log.calls["Reference"]++
				return reference()
			}
			driver := s.Workload.Driver
			s.Workload.Driver = func(ctx workload.Context) workload.Driver {
				log.calls["Driver"]++
				return driver(ctx)
			}
			r := run(s, log.protocol(lab.Raft))
			assert.Len(t, r.Evidence().Faults, 1)
			assert.Equal(t, "ok", r.Summary().Verdict)
			assert.Equal(t, map[string]int{"Server": 1, "boot": 4, "Reference": 1, "Driver": 4}, log.calls)
			assert.Len(t, handled, 57)
			for text, calls := range handled {
				assert.Equal(t, 1, calls, text)
			}
		})
	}
}

// Measure skips the checks, but must otherwise produce the same run as Run.
func TestMeasureMatchesCheckedRun(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	sent := 0
	r, err := lab.Measure(s, lab.Paxos, 3, func(w *sim.World) {
		w.Observe(sim.ObserverFunc(func(*sim.Event) { sent++ }), sim.Sent)
	})
	require.NoError(t, err)
	judged := lab.Run(s, lab.Paxos, 3)
	assert.Equal(t, judged.Fingerprint, r.Fingerprint)
	assert.Equal(t, judged.Operations, r.Operations)
	assert.Equal(t, r.Stats.MessagesSent, sent)
}
