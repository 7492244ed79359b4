// Package evidence decides whether runs without a violation have tested anything.
//
// A checker accepts an empty history, and a cluster survives a fault that hits nothing. So each run
// records its [Evidence], and tests, scripts, runs, sweeps and studies pass only if [Judge] accepts the sum.
package evidence

import (
	"cmp"
	"slices"
)

// Evidence is what some runs of one protocol did and checked. Its JSON is in files of results, so fields
// are never renamed.
type Evidence struct {
	Protocol string `json:"protocol,omitempty"`
	Runs     int    `json:"runs"`
	// Waived means that the user allows a pass without evidence.
	Waived bool `json:"waived,omitempty"`

	Operations
	// OwnClients means that the workload has its own clients. They must record some operation.
	OwnClients bool `json:"ownClients,omitempty"`
	// NothingPublished means that these are the clients of a queue or log, and that in some run they sent no message.
	NothingPublished bool `json:"nothingPublished,omitempty"`
	// NothingCalled means that some run ended before its clients had made an operation.
	NothingCalled bool `json:"nothingCalled,omitempty"`

	// Hits counts what faults did, by a constant such as LeaderCrashed, or else by the kind of fault.
	Hits map[string]int `json:"hits,omitempty"`
	// HitRuns counts the runs in which each of those happened.
	HitRuns map[string]int `json:"hitRuns,omitempty"`
	// Faults are sorted by name. Those that a swarm has drawn are only in Hits.
	Faults []Fault `json:"faults,omitempty"`

	// Linearizable counts answered operations by the checkers that accepted them, such as "Porcupine".
	Linearizable map[string]int `json:"linearizable,omitempty"`
	// Invariants are the sorted names of those that were checked.
	Invariants []string `json:"invariants,omitempty"`
	// Expectations are sorted by their claims.
	Expectations []Expectation `json:"expectations,omitempty"`
	// Resumed counts the runs in which service was due after the last fault, and clients got it.
	Resumed int `json:"resumed"`
	// Notes has sentences about what a pass doesn't show, each with its number of runs.
	Notes map[string]int `json:"notes,omitempty"`
	// Ignored has sentences about what the user has written and the runs have not done, counted in the same way.
	Ignored map[string]int `json:"ignored,omitempty"`
}

// Operations counts what clients did. A refusal is not an answer.
type Operations struct {
	Called   int `json:"called"`
	Answered int `json:"answered"`

	Writes          int `json:"writes"`
	WritesConfirmed int `json:"writesConfirmed"`
	// WritesRead counts the confirmed writes whose key was read afterwards.
	WritesRead int `json:"writesRead"`

	// Reads includes those at the end of a run, unlike Called.
	Reads         int `json:"reads"`
	ReadsAnswered int `json:"readsAnswered"`
}

// Keys of [Evidence.Hits].
const (
	LeaderCrashed = "leader-crashed"
	ServerCrashed = "server-crashed" // one that was not the leader
)

// Fault is what one fault did. Faults that differ between seeds are counted together, by their kind.
type Fault struct {
	Name string `json:"name"`
	// Listed means that the user has listed it, so it must do its job in some run.
	Listed bool `json:"listed,omitempty"`
	// Planned is how often it was in a schedule. Each time it has hit, was prevented, was impossible, or missed.
	Planned int `json:"planned"`
	Hit     int `json:"hit"`
	// Prevented counts the transfers and changes that have failed because of another fault. The user may expect that.
	Prevented  int `json:"prevented,omitempty"`
	Impossible int `json:"impossible,omitempty"`
	// Miss says why it has missed, and what to type.
	Miss string `json:"miss,omitempty"`
	// Machines counts the hits by machine.
	Machines map[string]int `json:"machines,omitempty"`
	// Obstacle is what made it impossible. Why explains that, and says what to type.
	Obstacle Obstacle `json:"obstacle,omitempty"`
	Why      string   `json:"why,omitempty"`
	// Specific means that the fault names something that only some protocols have, such as a message type.
	Specific bool `json:"specific,omitempty"`
	// UnknownTypes counts how often the servers didn't know a type of message that it names.
	UnknownTypes map[string]int `json:"unknownTypes,omitempty"`
}

// Obstacle is what keeps a fault from hitting anything.
type Obstacle string

// The obstacles.
const (
	InSchedule   Obstacle = "schedule"   // the fault would hit no protocol
	InProtocol   Obstacle = "protocol"   // this protocol lacks what the fault is aimed at
	InGuarantees Obstacle = "guarantees" // the protocol doesn't promise to survive it, so it was left out
	// InNamedScenario is any of these, for a fault that the user hasn't written.
	InNamedScenario Obstacle = "named-scenario"
)

// Add adds the evidence of other runs. The sum doesn't depend on their order.
func (e *Evidence) Add(other Evidence) {
	e.Protocol = cmp.Or(e.Protocol, other.Protocol)
	e.Runs += other.Runs
	e.Waived = e.Waived || other.Waived
	e.Operations.Add(other.Operations)
	e.OwnClients = e.OwnClients || other.OwnClients
	e.NothingPublished = e.NothingPublished || other.NothingPublished
	e.NothingCalled = e.NothingCalled || other.NothingCalled
	e.Hits = addCounts(e.Hits, other.Hits)
	e.HitRuns = addCounts(e.HitRuns, other.HitRuns)
	for _, f := range other.Faults {
		e.AddFault(f)
	}
	e.Linearizable = addCounts(e.Linearizable, other.Linearizable)
	for _, name := range other.Invariants {
		e.AddInvariant(name)
	}
	for _, x := range other.Expectations {
		e.AddExpectation(x)
	}
	e.Resumed += other.Resumed
	e.Notes = addCounts(e.Notes, other.Notes)
	e.Ignored = addCounts(e.Ignored, other.Ignored)
}

// Add adds other operations.
func (o *Operations) Add(other Operations) {
	o.Called += other.Called
	o.Answered += other.Answered
	o.Writes += other.Writes
	o.WritesConfirmed += other.WritesConfirmed
	o.WritesRead += other.WritesRead
	o.Reads += other.Reads
	o.ReadsAnswered += other.ReadsAnswered
}

// AddFault adds a fault's counts to those with the same name.
func (e *Evidence) AddFault(f Fault) {
	i, known := slices.BinarySearchFunc(e.Faults, f, func(a, b Fault) int { return cmp.Compare(a.Name, b.Name) })
	if !known {
		e.Faults = slices.Insert(e.Faults, i, Fault{Name: f.Name})
	}
	sum := &e.Faults[i]
	sum.Planned += f.Planned
	sum.Listed = sum.Listed || f.Listed
	sum.Hit += f.Hit
	sum.Prevented += f.Prevented
	sum.Miss = max(sum.Miss, f.Miss) // any choice will do that doesn't depend on the order
	sum.Impossible += f.Impossible
	sum.Machines = addCounts(sum.Machines, f.Machines)
	sum.UnknownTypes = addCounts(sum.UnknownTypes, f.UnknownTypes)
	sum.Specific = sum.Specific || f.Specific
	if f.Why > sum.Why {
		sum.Obstacle = f.Obstacle
		sum.Why = f.Why
	}
}

// AddInvariant records that an invariant was checked.
func (e *Evidence) AddInvariant(name string) {
	if i, known := slices.BinarySearch(e.Invariants, name); !known {
		e.Invariants = slices.Insert(e.Invariants, i, name)
	}
}

// AddHit counts what a fault did in the one run that the evidence is about.
func (e *Evidence) AddHit(what string, times int) {
	if e.Hits[what] == 0 {
		e.HitRuns = addCount(e.HitRuns, what, min(times, 1))
	}
	e.Hits = addCount(e.Hits, what, times)
}

// AddLinearizable records that a checker has accepted a history with some answered operations. If several
// checkers have, name them in one call.
func (e *Evidence) AddLinearizable(checker string, operations int) {
	e.Linearizable = addCount(e.Linearizable, checker, operations)
}

// AddNote records a sentence about one run. Equal sentences are counted together, so it should not contain
// anything that differs between seeds.
func (e *Evidence) AddNote(sentence string) { e.Notes = addCount(e.Notes, sentence, 1) }

// AddIgnored is AddNote for a sentence which means that the run didn't do what the user wrote. It says what to change.
func (e *Evidence) AddIgnored(sentence string) {
	if e.Ignored[sentence] == 0 {
		e.Ignored = addCount(e.Ignored, sentence, 1)
	}
}

func addCounts(sum, other map[string]int) map[string]int {
	for key, n := range other {
		sum = addCount(sum, key, n)
	}
	return sum
}

func addCount(sum map[string]int, key string, n int) map[string]int {
	if n == 0 {
		return sum
	}
	if sum == nil {
		sum = make(map[string]int)
	}
	sum[key] += n
	return sum
}

// UnfinishedClients is the note of a run that has no verdict, because its clients were not done.
const UnfinishedClients = "The clients could not finish, so it is unknown whether something was lost. Let the faults end, and check that the servers answer."
