package lab

import (
	"slices"
	"time"

	"quorumlab/lab/internal/swarm"
	"quorumlab/sim"
)

// Replay describes a run completely, except for the code: every fault, client and operation. Each
// of them can be edited or removed. [Result.Freeze] makes a Replay of a run, and [Shrink] removes
// what the failure doesn't need.
//
// Files have it as JSON. [ReadReplay] checks them strictly.
type Replay struct {
	Scenario string
	Protocol string
	Bug      string // the planted bug, or empty
	Seed     uint64
	// Config is the configuration of a swarm's run. The fields below take precedence, and
	// Schedule has its faults.
	Config   swarm.Configuration
	Servers  int
	Clients  []Load
	Duration time.Duration // when clients stop making operations
	Schedule sim.Schedule
	// OutsideOnly switches the protocol's invariants off. The run goes on until clients see what
	// is wrong.
	OutsideOnly bool
	// Only names the single invariant to check. Empty means all.
	Only string
	// Switches says how the goroutines of programs are interrupted.
	Switches Switches
	// These describe the failure of the run. The fingerprint tells whether a replay is the same
	// run.
	Failure     Class
	Violation   string
	Fingerprint string

	set    []string // the settings that Scenario.With has changed; a swarm has them in Config
	branch *branch  // where the run begins to differ from the one described above, or nil

	queueProbes []time.Duration // see queueProber
	choices     []sim.Choice    // the servers of the listed faults' roles; never in the files of releases before 0.7
	timeout     time.Duration   // of clients, if an expectation has raised it; likewise
	version     version         // version1 or latestVersion; see plan_legacy.go

	mirrors      bool // see Mirror
	mayBeSlow    bool // as in the original run, whose load shrinking may have removed
	slowWorkEnds bool // with its fault; never in the files of releases before 0.5
	finalReads   bool // the run ends with reads of what is unread, because they have shown its failure
	newSessions  bool // clients open them after a crash; never in the files of releases before 0.5

	shufflesServers bool // see clientRules; never in the files of releases before 0.7
}

// follow gives a run the machines, the faults and the length of a replay.
func (d *draft) follow(f *Replay) {
	d.replayed = true
	d.Servers = f.Servers
	d.Clients = f.Clients
	d.Duration = f.Duration
	d.Faults = always(f.Schedule)
	d.times = d.clientTimes()
	d.switches = f.Switches
	d.branch = f.branch
	d.mirrors = f.mirrors
	d.queueProbes = f.queueProbes
	d.expectations = f.expectationsAmong(d.expectations)
	d.readsAtEnd = f.finalReads
	d.slowWorkLasts = !f.slowWorkEnds
	d.reusesSessions = !f.newSessions
	d.shufflesServers = f.shufflesServers
}

// expectationsAmong returns those that a replay checks. The replay of a failure may have been shrunk, and then still
// suits only the expectation that it broke. If that one has been edited since, all count.
func (r Replay) expectationsAmong(all []Expectation) []Expectation {
	if r.Failure == (Class{}) {
		return all
	}
	broken := slices.DeleteFunc(slices.Clone(all), func(x Expectation) bool { return x.class() != r.Failure })
	if len(broken) == 0 && r.Failure.Judge == Expected {
		return all
	}
	return broken
}

// withoutReplay returns a written scenario that has the values of its replay in its fields, where edits
// can change them.
func (s Scenario) withoutReplay() Scenario {
	f := s.edits.replay
	if f == nil {
		return s
	}
	s.edits.replay = nil
	s.Schedule = nil
	values := &Scenario{Servers: f.Servers, Clients: f.Clients, Duration: f.Duration, Faults: always(f.Schedule)}
	for _, field := range []string{"Servers", "Clients", "Duration", "Faults"} {
		s.assign(field, values, nil)
	}
	return s
}

// control is correct code that runs the candidates of a shrinking search. If it fails a run too,
// the run says nothing about the code under test.
type control struct {
	name   string
	passes func(Replay) (bool, error) // reports whether the control passes a run; an error ends the search
}

// withoutBug names the control that is the program under test without its planted bug.
const withoutBug = "the program without the bug"

// WithControl sets the control for a program with a planted bug: the same program without the
// bug. By default the control is our Raft, or our Paxos for Raft, if it can run the scenario.
func (s Scenario) WithControl(passes func(Replay) (bool, error)) Scenario {
	s.control = &control{withoutBug, passes}
	return s
}

// branch makes a run differ from another one from a moment on. Everything random is drawn from another
// seed, and some of the faults don't happen.
type branch struct {
	At      sim.Duration `json:"at"`
	Seed    uint64       `json:"seed"`
	Without []int        `json:"without,omitempty"` // indexes in the schedule; faults that have begun happen anyway
}

// faults splits a schedule into the faults that begin before the branch and those that happen later.
func (b *branch) faults(schedule sim.Schedule) (before, later sim.Schedule) {
	for i, f := range schedule {
		start, _ := f.Window()
		switch {
		case start < time.Duration(b.At):
			before = append(before, f)
		case !slices.Contains(b.Without, i):
			later = append(later, f)
		}
	}
	return before, later
}
