package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Stage says what a stage of an exercise runs and checks.
type Stage struct {
	Name    string
	Points  int
	Asks    string // what is asked, in one sentence
	Seeds   int    // of runs with random delays
	Steered int    // steps of steered runs, for each seed

	Clients   Clients
	Leader    bool // there must be a leader, and it must stay
	MayLag    bool // servers need not learn what they have missed
	Restarts  bool // in steered runs
	Snapshots int  // entries between snapshots; zero is none
	Faults    []Fault
	Plots     []Plot
	Outage    Plot         // unless it is nil, some runs have this long outage; see outage.go
	Simple    Plot         // unless it is nil, runs with only these faults earn half of the points
	Judge     func() Judge // makes a checker for each run
	// Steps, unless it is nil, makes a watcher that finds the first wrong step of a failing run.
	Steps func(progress bool) Watcher

	only         Plot               // replaces Faults and Plots, unless it is nil
	ownSnapshots steer.SnapshotSize // of the server that is graded, if more than Snapshots
}

// Watcher checks each step of the servers of one run.
type Watcher interface{ steps.Watcher }

// Clients says what clients do in a stage.
type Clients int

const (
	NoClients  Clients = iota
	Unanswered         // they send commands, but need no answer
	Answered           // they need the right answers
	Roaming            // the same, and they often ask another server
)

// Plot draws faults that belong together. They reveal mistakes that single faults rarely
// do.
type Plot func(r *rand.Rand) sim.Schedule

// Fault draws a fault that begins at some time.
type Fault func(r *rand.Rand, span sim.Span) sim.Fault

// Settle is the time for an election after the last fault, with a few split votes.
const Settle = time.Second

const runEnd = 3 * time.Second

// scenario is what a stage runs. The cluster's size depends on the seed.
func (e *Exercise) scenario(s *Stage) lab.Scenario {
	return lab.Scenario{Name: e.Name + "-" + s.Name, Title: "Build " + e.Protocol + ": " + s.Name, Vary: func(seed uint64) lab.Scenario {
		r := rand.New(rand.NewPCG(seed, 1))
		run := lab.Scenario{
			Servers:  3,
			Duration: runEnd, Settle: Settle,
			Workload: workload(s.Clients == Unanswered), Clients: []lab.Load{},
			Settings: lab.Settings{SnapshotEvery: s.Snapshots},
			World: sim.Config{
				Network: sim.Network{Latency: sim.LogNormal(ms(1), 0.5)},
				Disk:    sim.DiskTiming{Sync: sim.LogNormal(ms(1), 0.5)},
			},
			Faults: func(r *rand.Rand, _ int) sim.Schedule { return s.randomSchedule(r) },
		}
		if seed%outageEvery == 0 && s.only == nil {
			run.Faults = longOutage
		}
		if seed%outageEvery == outageEvery/2 && s.only == nil && s.Outage != nil {
			run.Faults = func(r *rand.Rand, _ int) sim.Schedule { return s.Outage(r) }
		}
		if r.IntN(3) == 0 {
			run.Servers = 5
		}
		if s.Clients != NoClients {
			run.Roam = s.Clients == Roaming || r.IntN(2) == 0
			for range 1 + r.IntN(3) {
				run.Clients = append(run.Clients, lab.Load{Sessions: 1, Think: ms(40 + r.IntN(120))})
			}
		}
		return run
	}}
}

// randomSchedule draws one to four faults.
func (s *Stage) randomSchedule(r *rand.Rand) (schedule sim.Schedule) {
	if s.only != nil {
		return s.only(r)
	}
	if len(s.Plots) > 0 && r.IntN(3) == 0 {
		return s.Plots[r.IntN(len(s.Plots))](r)
	}
	for range 1 + r.IntN(4) {
		start := ms(r.IntN(1200))
		end := min(start+ms(50+r.IntN(800)), FaultsEnd)
		schedule = append(schedule, s.Faults[r.IntN(len(s.Faults))](r, sim.Between(max(start, ms(1)), end)))
	}
	return schedule
}

// watching says which rules for single steps a run checks.
type watching int

const (
	noSteps watching = iota
	safeSteps
	allSteps
)

// blamable returns the rules for steps that can explain why a guarantee is broken.
func blamable(guarantee string) watching {
	if slices.Contains([]string{LeaderLasts, LeaderIsElected, ServiceResumes, LeftBehind, majoritySuffices, steps.ValueIsChosen, messagesWithoutEnd}, guarantee) {
		return allSteps
	}
	return safeSteps
}

// protocol describes a student's server.
func (e *Exercise) protocol(s *Stage, newServer Maker, w watching) lab.Protocol {
	checkers := new(sync.Map)
	return lab.Protocol{
		Name: "student", Family: "Your " + e.Protocol, Title: "what you have written",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
			c := newChecker(s, w)
			boot := c.factory(newServer, servers, machine, settings.SnapshotEvery)
			return func(env node.Env) node.Handler {
				h := boot(env)
				checkers.Store(h, c)
				return h
			}
		},
		Invariants: func() lab.Invariants { return &runChecker{byServer: checkers} },
		Guarantees: lab.Guarantees{SafetyOnly: s.Clients < Answered},
	}
}

// runChecker finds the checker that was made with the servers of its run. A report repeats a run
// many times at once, all with one protocol.
type runChecker struct {
	byServer *sync.Map
	*checker
}

// JudgesRecovery keeps package lab from repeating each run for longer, which would double the time of grading.
// A stage's runs go on after Settle, and its steered runs check that every server catches up.
func (*runChecker) JudgesRecovery() {}

// Check implements lab.Invariants.
func (r *runChecker) Check(id node.ID, h node.Handler) error {
	if r.checker == nil {
		c, _ := r.byServer.Load(h)
		r.checker = c.(*checker)
	}
	return r.checker.Check(id, h)
}

// CheckAll implements lab.Invariants.
func (r *runChecker) CheckAll() error {
	if r.checker == nil {
		return Broken(ServiceResumes, "every server calls Exit whenever it starts")
	}
	return r.checker.CheckAll()
}

// failure is the rule that a run breaks, and how.
type failure struct{ rule, description string }

// verdict returns what a run breaks, or nil.
func (s *Stage) verdict(r *lab.Result) *failure {
	if f := s.majoritySuffices(r); f != nil {
		return f
	}
	switch {
	case r.Failure.Invariant == "Nobody Asks": // the clients of this seed have thought for too long
		return nil
	case r.Failure.Invariant == LeftBehind && s.MayLag:
		return nil
	}
	if r.Verdict != linearizability.VerdictOK {
		return &failure{r.Failure.Invariant, cmp.Or(r.Violation, "no verdict")}
	}
	if s.Leader {
		return leaderStays(r)
	}
	return nil
}

// leaderStays checks that there is a leader after the faults, and that it stays.
func leaderStays(r *lab.Result) *failure {
	var last time.Duration
	for _, f := range r.Faults {
		_, end := f.Window()
		last = max(last, end)
	}
	if len(r.Leaders) == 0 {
		return &failure{LeaderIsElected, fmt.Sprintf("no server has become leader within %v", r.Length)}
	}
	newest := r.Leaders[len(r.Leaders)-1]
	if newest.At > last+Settle {
		return &failure{LeaderLasts, fmt.Sprintf("%s becomes leader at %v, though the network and all servers have worked since %v", sim.Name(newest.Leader), newest.At.Round(time.Millisecond), last)}
	}
	return nil
}
