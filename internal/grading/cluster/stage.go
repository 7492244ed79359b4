package cluster

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Stage specifies one scored stage of an [Exercise]: the runs to perform and the rules to check.
type Stage struct {
	Name    string
	Points  int
	Asks    string // one-sentence description of the task
	Seeds   int    // number of simulated runs with random delays
	Steered int    // steps that package steer may take for each of the Seeds

	Clients   Clients
	Leader    bool // whether the cluster must elect and keep a stable leader
	MayLag    bool // whether lagging servers are allowed not to catch up
	Restarts  bool // whether steered runs restart servers
	Snapshots int  // log entries between snapshots; zero disables snapshots
	Faults    []Fault
	Plots     []Plot
	Outage    Plot         // optional schedule that stops one server for a long time; see outage.go
	Simple    Plot         // optional easier fault schedule; passing it earns half the points
	Judge     func() Judge // creates a checker for each run
	// Steps, if non-nil, creates a Watcher that finds the first incorrect step in a failing run.
	Steps func(progress bool) Watcher

	only Plot // if non-nil, overrides Faults and Plots
	// ownSnapshots is the measured snapshot threshold of the student's server. It is zero unless
	// that threshold exceeds Snapshots.
	ownSnapshots steer.SnapshotSize
}

// Watcher compares each step of each server in a run with the rules of the paper.
type Watcher interface{ steps.Watcher }

// Clients specifies the client workload of a [Stage].
type Clients int

const (
	NoClients  Clients = iota
	Unanswered         // clients send commands but do not require responses
	Answered           // clients require correct responses
	Roaming            // like Answered, but clients often switch servers
)

// Plot generates a random schedule of related faults. Such schedules expose bugs that independent
// faults rarely trigger.
type Plot func(r *rand.Rand) sim.Schedule

// Fault generates one random fault for the given time span.
type Fault func(r *rand.Rand, span sim.Span) sim.Fault

// Settle is the time allowed for electing a leader after the last fault, including a few split
// votes.
const Settle = time.Second

const runEnd = 3 * time.Second

// scenario returns the scenario for a stage. Each seed determines the cluster size, the clients and
// the faults.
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

// randomSchedule generates the faults for one run, using either one of the stage's plots or one to
// four independent faults.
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

// watching specifies which of the paper's rules a run checks after each handler call: none, only
// the safety rules, or all of them.
type watching int

const (
	noSteps watching = iota
	safeSteps
	allSteps
)

// blamable selects which of the paper's rules to check at each step when looking for the cause of a
// violated guarantee. Liveness rules are included only if the guarantee concerns liveness.
func blamable(guarantee string) watching {
	if slices.Contains([]string{LeaderLasts, LeaderIsElected, ServiceResumes, LeftBehind, majoritySuffices, steps.ValueIsChosen, messagesWithoutEnd}, guarantee) {
		return allSteps
	}
	return safeSteps
}

// protocol returns a lab.Protocol that runs the student's server with the stage's checks. Concurrent
// runs use the same Protocol, so each run creates a separate checker.
func (e *Exercise) protocol(s *Stage, newServer Maker, w watching) lab.Protocol {
	newRun := func() *runChecker { return &runChecker{stage: s, newServer: newServer, watching: w} }
	return lab.Protocol{
		Name: "student", Family: "Your " + e.Protocol, Title: "your solution",
		// Only runs without invariants call Server. Their servers are instrumented too, so that they
		// behave as in a checked run.
		Server: func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
			return newRun().CheckedServers(servers, machine, settings)
		},
		Invariants: func() lab.Invariants { return newRun() },
		Guarantees: lab.Guarantees{SafetyOnly: s.Clients < Answered},
	}
}

// runChecker creates and checks the servers of one simulated run. It implements lab.Invariants.
type runChecker struct {
	stage     *Stage
	newServer Maker
	watching  watching
	*checker  // nil until CheckedServers is called, because lab also creates Invariants only to inspect them
}

// CheckedServers returns a factory for servers that report to r. Package lab calls it instead of
// the protocol's Server function.
func (r *runChecker) CheckedServers(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
	r.checker = newChecker(r.stage, r.watching)
	return r.factory(r.newServer, servers, machine, settings.SnapshotEvery)
}

// JudgesRecovery tells package lab that the grader checks recovery from faults itself. Otherwise
// lab would repeat each run with a longer duration, doubling the grading time. A stage's runs
// already continue well past their last fault, and package steer checks that every server catches
// up.
func (*runChecker) JudgesRecovery() {}

// CheckAll implements lab.Invariants.
func (r *runChecker) CheckAll() error {
	if len(r.servers) == 0 {
		return Broken(ServiceResumes, "every server calls Exit as soon as it starts")
	}
	return r.checker.CheckAll()
}

// failure contains the name of a violated rule and a description of the violation.
type failure struct{ rule, description string }

// verdict returns the violation found in a run, or nil if the run passed.
func (s *Stage) verdict(r *lab.Result) *failure {
	if f := s.majoritySuffices(r); f != nil {
		return f
	}
	switch {
	// With this seed, the clients were idle for too long, which is not the server's fault.
	case r.Failure.Invariant == "Nobody Asks":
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

// leaderStays checks that a leader was elected, and that leadership does not change once the
// cluster has had time to settle after the last fault.
func leaderStays(r *lab.Result) *failure {
	var last time.Duration
	for _, f := range r.Faults {
		_, end := f.Window()
		last = max(last, end)
	}
	if len(r.Leaders) == 0 {
		return &failure{LeaderIsElected, fmt.Sprintf("no leader was elected within %v", r.Length)}
	}
	newest := r.Leaders[len(r.Leaders)-1]
	if newest.At > last+Settle {
		return &failure{LeaderLasts, fmt.Sprintf("%s becomes leader at %v, although there have been no faults since %v", sim.Name(newest.Leader), newest.At.Round(time.Millisecond), last)}
	}
	return nil
}
