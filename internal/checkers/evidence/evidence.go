// Package evidence decides whether a set of runs with no violations actually tested anything.
//
// A checker accepts an empty history, and any cluster survives a fault that never takes effect. To
// rule out such vacuous passes, each run records its [Evidence]. Tests, scripts, runs, sweeps and
// studies pass only if [Judge] accepts the combined evidence.
package evidence

import (
	"cmp"
	"slices"
)

// Evidence summarises what one or more runs of a protocol exercised and checked. It is stored as
// JSON in result files, so its JSON field names must never change.
type Evidence struct {
	Protocol string `json:"protocol,omitempty"`
	Runs     int    `json:"runs"`
	// Waived reports whether the user allows the runs to pass without sufficient evidence.
	Waived bool `json:"waived,omitempty"`

	Operations
	// OwnClients reports whether the workload uses custom clients, which must record at least one
	// operation.
	OwnClients bool `json:"ownClients,omitempty"`
	// NothingPublished reports whether the clients of a queue or log published no messages in at
	// least one run.
	NothingPublished bool `json:"nothingPublished,omitempty"`
	// NothingCalled reports whether at least one run ended before its clients issued any operation.
	NothingCalled bool `json:"nothingCalled,omitempty"`

	// Hits counts how often faults took effect. Each key is either a constant such as LeaderCrashed
	// or a fault kind.
	Hits map[string]int `json:"hits,omitempty"`
	// HitRuns counts, for each key in Hits, the runs in which such a fault took effect.
	HitRuns map[string]int `json:"hitRuns,omitempty"`
	// Faults holds per-fault statistics, sorted by name. Faults from a swarm (a randomly generated
	// test configuration) are counted only in Hits.
	Faults []Fault `json:"faults,omitempty"`

	// Linearizable counts the completed operations that were verified to be linearizable, keyed by
	// checker name, such as "Porcupine".
	Linearizable map[string]int `json:"linearizable,omitempty"`
	// Invariants lists the names of the invariants that were checked, in sorted order.
	Invariants []string `json:"invariants,omitempty"`
	// Expectations holds statistics for the user's expectations, sorted by claim.
	Expectations []Expectation `json:"expectations,omitempty"`
	// Resumed counts the runs in which the cluster was required to be available after the last
	// fault, and did serve its clients.
	Resumed int `json:"resumed"`
	// Notes maps each caveat about a passing result to the number of runs to which it applies.
	Notes map[string]int `json:"notes,omitempty"`
	// Ignored maps each message about user configuration that had no effect to the number of runs
	// to which it applies.
	Ignored map[string]int `json:"ignored,omitempty"`
	// NoAutomaticFaults reports whether the scenario disabled the faults that a test injects into consumer
	// handlers.
	NoAutomaticFaults bool `json:"noAutomaticFaults,omitempty"`
	// Searches counts the runs by how many automatic faults they had. It is zero unless the test chose
	// some runs for those faults.
	Searches Searches `json:"searches,omitzero"`
	// IdleHandlers maps each message about a consumer handler that never ran to the number of runs to which
	// it applies. Many handlers run only after a fault, so a message matters only if it applies to all runs.
	IdleHandlers map[string]int `json:"idleHandlers,omitempty"`
	// GiveUp is one example of a failing message that the consumer handlers gave up on.
	GiveUp GiveUp `json:"giveUp,omitzero"`
	// Discard is one example of a failing message that a queue dropped at its explicit delivery limit.
	Discard GiveUp `json:"discard,omitzero"`
}

// Operations counts client operations. A rejected operation does not count as answered.
type Operations struct {
	Called   int `json:"called"`
	Answered int `json:"answered"`

	Writes          int `json:"writes"`
	WritesConfirmed int `json:"writesConfirmed"`
	// WritesRead counts the acknowledged writes whose key was subsequently read, or whose message
	// was delivered. Another write may have replaced the value before the read.
	WritesRead int `json:"writesRead"`

	// Reads counts all reads. Unlike Called, it includes the final reads at the end of a run.
	Reads         int `json:"reads"`
	ReadsAnswered int `json:"readsAnswered"`
}

// Keys of [Evidence.Hits].
const (
	LeaderCrashed = "leader-crashed"
	ServerCrashed = "server-crashed" // a server other than the leader crashed
)

// Fault holds the statistics for one fault. Faults whose parameters vary between seeds are
// aggregated by kind.
type Fault struct {
	Name string `json:"name"`
	// Listed reports whether the user specified the fault explicitly, in which case it must take
	// effect in at least one run.
	Listed bool `json:"listed,omitempty"`
	// Planned is the number of times that the fault was scheduled. Each time, the fault either took
	// effect, was prevented, was impossible or had no effect.
	Planned int `json:"planned"`
	Hit     int `json:"hit"`
	// Prevented counts the leadership transfers and membership changes that failed because of
	// another fault, which may be what the user intended.
	Prevented  int `json:"prevented,omitempty"`
	Impossible int `json:"impossible,omitempty"`
	// CutShort reports whether a violation stopped a run while the fault could still take effect. It is
	// set only in a test that wants a violation.
	CutShort bool `json:"cutShort,omitempty"`
	// Experiment is the outcome of repeating runs without the fault, or nil if none was repeated.
	Experiment *Experiment `json:"experiment,omitempty"`
	// Miss explains why the fault had no effect, and suggests a fix.
	Miss string `json:"miss,omitempty"`
	// Machines counts how often the fault took effect on each machine.
	Machines map[string]int `json:"machines,omitempty"`
	// Obstacle classifies the reason that the fault could not be injected. Why describes that
	// reason to the user and suggests a fix.
	Obstacle Obstacle `json:"obstacle,omitempty"`
	Why      string   `json:"why,omitempty"`
	// Specific reports whether the fault targets something that only some protocols have, such as a
	// particular message type.
	Specific bool `json:"specific,omitempty"`
	// KindAndSpan identifies the kind and time span of a listed, protocol-specific fault. Within the evidence
	// of one protocol, faults can correspond only if their values are equal.
	KindAndSpan string `json:"kindAndSpan,omitempty"`
	// UnknownTypes counts, for each message type that the fault targets, how often the servers did
	// not recognise that type.
	UnknownTypes map[string]int `json:"unknownTypes,omitempty"`
}

// Obstacle is a reason why a fault cannot take effect.
type Obstacle string

// Reasons why a fault cannot take effect.
const (
	InSchedule   Obstacle = "schedule"   // the fault cannot affect any protocol as scheduled
	InProtocol   Obstacle = "protocol"   // this protocol does not have the fault's target
	InGuarantees Obstacle = "guarantees" // the fault was skipped because the protocol is not designed to tolerate it
	// InNamedScenario is used instead of the more specific reasons if the fault that cannot take
	// effect comes from a built-in scenario rather than from the user.
	InNamedScenario Obstacle = "named-scenario"
)

// Add merges the evidence from other runs into e. The result does not depend on the order of the
// merges.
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
	e.NoAutomaticFaults = e.NoAutomaticFaults || other.NoAutomaticFaults
	e.Searches.Add(other.Searches)
	e.IdleHandlers = addCounts(e.IdleHandlers, other.IdleHandlers)
	e.GiveUp.Add(other.GiveUp)
	e.Discard.Add(other.Discard)
}

// Add adds the counts in other to o.
func (o *Operations) Add(other Operations) {
	o.Called += other.Called
	o.Answered += other.Answered
	o.Writes += other.Writes
	o.WritesConfirmed += other.WritesConfirmed
	o.WritesRead += other.WritesRead
	o.Reads += other.Reads
	o.ReadsAnswered += other.ReadsAnswered
}

// AddFault merges f's counts into the entry with the same name, creating the entry if necessary.
func (e *Evidence) AddFault(f Fault) {
	i, known := slices.BinarySearchFunc(e.Faults, f, func(a, b Fault) int { return cmp.Compare(a.Name, b.Name) })
	if !known {
		e.Faults = slices.Insert(e.Faults, i, Fault{Name: f.Name})
	}
	sum := &e.Faults[i]
	sum.Planned += f.Planned
	sum.Listed = sum.Listed || f.Listed
	sum.Hit += f.Hit
	sum.Experiment = sum.Experiment.plus(f.Experiment)
	sum.Prevented += f.Prevented
	sum.CutShort = sum.CutShort || f.CutShort
	sum.Miss = max(sum.Miss, f.Miss) // keep either message; using max makes the choice independent of the merge order
	sum.Impossible += f.Impossible
	sum.Machines = addCounts(sum.Machines, f.Machines)
	sum.UnknownTypes = addCounts(sum.UnknownTypes, f.UnknownTypes)
	sum.Specific = sum.Specific || f.Specific
	sum.KindAndSpan = max(sum.KindAndSpan, f.KindAndSpan) // in a script, the span varies between seeds
	if f.Why > sum.Why {
		sum.Obstacle = f.Obstacle
		sum.Why = f.Why
	}
}

// AddInvariant records that the named invariant was checked.
func (e *Evidence) AddInvariant(name string) {
	if i, known := slices.BinarySearch(e.Invariants, name); !known {
		e.Invariants = slices.Insert(e.Invariants, i, name)
	}
}

// AddHit records that a fault took effect the given number of times. It must be called only on the
// evidence of a single run.
func (e *Evidence) AddHit(what string, times int) {
	if e.Hits[what] == 0 {
		e.HitRuns = addCount(e.HitRuns, what, min(times, 1))
	}
	e.Hits = addCount(e.Hits, what, times)
}

// AddLinearizable records that a checker accepted a history with the given number of completed
// operations. If multiple checkers accepted the same history, name them all in one call to avoid
// double counting.
func (e *Evidence) AddLinearizable(checker string, operations int) {
	e.Linearizable = addCount(e.Linearizable, checker, operations)
}

// AddNote records a caveat about one run. Identical notes are aggregated across runs, so the
// sentence should not contain details that vary between seeds.
func (e *Evidence) AddNote(sentence string) { e.Notes = addCount(e.Notes, sentence, 1) }

// AddIgnored is like AddNote, but records that the run ignored part of the user's configuration.
// The sentence should suggest a fix.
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

// SafetyOnly is the note for a run whose liveness checks are disabled.
const SafetyOnly = "Liveness was not checked, because SafetyOnly is set."

// UnfinishedClients is the note for a run that has no verdict because its clients did not finish.
const UnfinishedClients = "The clients did not finish, so data loss could not be checked. Make sure that the faults end and that the servers respond."
