package lab

import (
	"math/rand/v2"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/worlds/picture"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Scenario describes a run: a cluster, its clients, and the faults. Everything random in it
// comes from the seed of the run. A field that is left out has a default, see [Scenario.WithDefaults].
type Scenario struct {
	Name  string
	Title string // what one sees, in a line
	Story string // what to watch, for a student

	Servers  int        // that the cluster begins with
	Spares   int        // machines that become members only by a change of the membership
	World    sim.Config // the seed is the run's; without any time, it is a data centre
	Workload Workload
	Clients  []Load
	// Roam has clients send each operation to a random server instead of the one that answered
	// last. So they also ask servers that wrongly believe that they lead.
	Roam     bool
	Settings Settings
	// Transfers is the mean time between requests to hand over leadership; zero is never.
	Transfers time.Duration
	// TransfersUntil is when these requests end. Zero means at the end of the run.
	TransfersUntil time.Duration
	// Changes says how the membership changes; the zero value is never.
	Changes Changes

	// Schedule lists the faults that every run has. An empty list that is not nil means that there are none.
	// In a test, each must do its job in some seed: a fault of the leader has to hit a leader, and a filter a message.
	Schedule sim.Schedule
	// Faults draws further faults for a run, given the number of servers.
	Faults func(r *rand.Rand, servers int) sim.Schedule
	// Expect lists what each run has to show, beyond correct answers and a service that recovers.
	Expect []Expectation
	// Duration is the time in which clients start operations. Zero means 12 s, or long enough to outlast
	// the faults and expectations. If it is too short to show that the service recovers, a longer run checks that.
	Duration time.Duration
	// Bites returns an error if the run did not exercise what the scenario is for.
	Bites func(r *Result) error
	// Promises lists, for each protocol, the situations that a test, or a batch of EnoughRuns, must reach.
	// See sim.World.Marks.
	Promises map[string][]string
	// Settle is the time to recover after the last fault has ended or a quorum was healed. Every
	// operation that starts later must be answered. Zero means DefaultSettle, or more if elections are slow.
	Settle time.Duration
	// Timeout is how long a client tries an operation. After that, the outcome is unknown. Zero means
	// two seconds, or more if the cluster is slow or an expectation allows more.
	// A Workload with a Driver has its own clients, which don't use it.
	Timeout time.Duration
	// Due, if it is not zero, is the time from which every operation must be answered, even
	// while faults go on.
	Due time.Duration
	// SafetyOnly means that the service need not recover.
	SafetyOnly bool
	// AllowNoEvidence lets a test pass although no operation was answered, no write was confirmed,
	// one of its faults never did its job, a field had no effect, or nothing put an expectation to the test.
	// See [Result.Evidence].
	AllowNoEvidence bool

	// Vary, if set, returns the scenario of a run from its seed. The cluster, the clients, the
	// faults and all times then come from that scenario. What to test, such as Invariants, comes from this one.
	// The Schedule and Expect of both add up.
	Vary func(seed uint64) Scenario
	// Config is the configuration that the scenario was made from, or nil. It can be printed as JSON.
	Config any
	// Flags is added to the command line that repeats this scenario. It is a space and a flag, or empty.
	//
	// Deprecated: use RepeatedBy.
	Flags string

	// The fields from here on say what to test in this situation. The arguments of Run replace Server,
	// Protocols and Seeds.

	// Server makes the implementation under test: any handler that answers rsm.Request
	// with rsm.Reply. Its cluster is S1, S2 and so on, up to the number of Servers.
	Server node.Factory
	// Guarantees is what that implementation promises. Without a Server, the fields that are set here
	// apply to each protocol, in addition to its own.
	Guarantees Guarantees
	// Invariants, if it is not nil, checks the state of that implementation's servers. Without a Server,
	// it checks each protocol, in addition to the protocol's own invariants.
	Invariants func() Invariants
	// Protocols are further implementations to test. Without them and Server, a test runs Raft and Paxos.
	Protocols []Protocol
	// Seeds is how many seeds to run.
	Seeds int
	// Set has settings by their names, and means the same as [Scenario.With].
	Set map[string]string

	edits  edits     // what the With methods have changed
	origin *Scenario // the named scenario that this one was copied from, or nil
	provenance
	extras
	harness
}

// provenance says where a scenario came from. Only resolve reads it, and translates it into values of the plan.
type provenance struct {
	invalid         error             // why it can't run, or nil
	swarm           *swarmKind        // how Vary draws a configuration whose fields can be fixed, or nil
	varied          bool              // Vary has returned it
	ignored         string            // a note about a field that this Vary leaves without effect
	initialDuration time.Duration     // what its constructor has put into Duration
	isSwarm         bool              // we have drawn its faults, and not the user; many of them hit nothing
	fixedFields     map[string]string // of that swarm, by the user's settings
	slowedByUser    bool              // it is a swarm whose settings may make any cluster slow
	alwaysEqual     bool              // it has equal terms in scripts and in version 1 too
	stretches       bool              // its times grow if elections are slow
	runsOn          string            // the only protocol that suits it
	interactive     bool              // its clients act only when the user asks
	builtInClients  bool              // see channel.Offer
	showsPolling    bool              // its consumers poll as their roles say, although they are built in
	neverCrashes    bool              // its machines have no code for a restart
	inSyncEdits     appliers          // those of a run of insync-swarm
}

// extras are the values of our own scenarios for which users have no field. They go into the plan as they are.
type extras struct {
	verbs         picture.Verbs // what a sim.Action can make the clients do
	neverGivesUp  bool          // clients in closed loops never give up
	maxPause      time.Duration // of a client that finds no leader; zero means that all pauses are equally long
	ignoresDisks  bool          // no answer waits for a sync, so timeouts don't allow for one
	slowWorkLasts bool          // see sim.World.LetSlowWorkOutlastFaults
	calm          calm
}

// purpose is the entry point that runs a scenario. docs/reference/terms.md lists what depends on it.
type purpose uint8

const (
	forRun purpose = iota
	forTest
	forStudy
	forScript
)

// harness says how a run is checked and reported.
type harness struct {
	purpose       purpose
	command       string                    // what to type to repeat the run; empty is the command's own run
	control       *control                  // correct code that runs the same scenario, or nil
	chosenChecker linearizability.Checker   // see WithChecker
	needsLeases   bool                      // the failure of a replay shows only if leases are ordered, see mqjudge.Case
	countExplored func(evidence.Operations) // gets those of an exploration, or is nil
	endings
}

// endings say what may end a run early. They go into the plan as they are.
type endings struct {
	outsideOnly bool   // no invariant does; only what clients see is checked
	only        string // the one invariant that does; empty is all
	limited     bool   // see plan_limits.go
	guard       *guard // limits of real time and memory, or nil

	// giveUpAt, if it is not zero, ends a run without a verdict if no check has noticed anything by then.
	giveUpAt time.Duration
	// giveUpAfter, if it is not zero, ends a run without a verdict after so many calls of servers.
	giveUpAfter int
	// expected is the failure that shrinking looks for in a run of programs, or zero. See Protocol.Programs.
	expected Class
}

// EnoughRuns is the number of runs in which a scenario reaches all its promised situations.
const EnoughRuns = 50

// Missed returns the promised situations that a batch of runs has not marked.
func (s Scenario) Missed(protocol string, marks map[string]int) []string {
	var missed []string
	for _, mark := range s.Promises[protocol] {
		if marks[mark] == 0 {
			missed = append(missed, mark)
		}
	}
	return missed
}

// DefaultSettle is much longer than an election.
const DefaultSettle = 3 * time.Second

// Replayed returns the scenario for a replay file. Its results show the command that replays the
// file, with the same Flags.
func (s Scenario) Replayed(path string) Scenario {
	s.limited = true
	s.command = shell.Quorumlab("replay", shell.File(path)) + s.Flags
	return s
}

// RepeatedBy returns the scenario with another command line that repeats its run.
func (s Scenario) RepeatedBy(command string) Scenario {
	s.command = command
	return s
}

// texts returns faults as links have them.
func texts(faults sim.Schedule) []string {
	var all []string
	for _, f := range faults {
		all = append(all, sim.FaultText(f))
	}
	return all
}
