// Package liveness judges whether a service has answered its clients when it had to.
//
// It asks the three questions of TigerBeetle's simulator. From when has a core of servers been healthy (due.go)? Which
// operations were pending then (pending.go)? Is there an excuse for that (excuse.go)? [Run.Judge] puts them together.
//
// It simulates nothing. If only another run can tell, package lab makes that run, with a schedule from schedule.go.
package liveness

import (
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Run is a run that has ended, with the limits that apply to it.
type Run struct {
	Operations []workload.Operation
	KindOf     func(linearizability.Input) Kind
	Faults     sim.Schedule
	Hits       []sim.Hit
	Periods    []sim.Period
	Changes    []Members // each change that was asked for
	Length     time.Duration
	EndedCalm  bool // it has ended early, because every client was answered

	Service
	Limits
	Rules
}

// Kind is what an operation does. Operations of other kinds, such as acknowledgements, have the empty one.
type Kind string

// The kinds.
const (
	Read  Kind = "read"
	Write Kind = "write"
	Any   Kind = "operation" // selects all
)

// Members are those of a cluster after a change.
type Members struct {
	Servers []node.ID
	Needed  int // how many of them must be healthy
}

// Service says what the servers need, and how the clients behave.
type Service struct {
	Servers, Spares int
	Needed          int  // how many members must be healthy
	NeedsUnknown    bool // the service may need other servers than Needed says
	IsPrograms      bool // they have a monotonic clock, and can show by serving which servers they need
	ForgetsAtCrash  bool
	OwnClients      bool // they go on until their work is done, and may wait or be refused for their own reasons
	HasFinalReads   bool // the operations with Number zero; they need no answer
}

// Limits are the times that a service has.
type Limits struct {
	Duration  time.Duration // in which clients begin operations
	Settle    time.Duration // to recover from a fault
	Due       time.Duration // from when all operations need an answer; zero leaves that to the faults
	Timeout   time.Duration // after which a client gives up
	Try       time.Duration // after which it asks another server
	MayBeSlow bool          // the load or the network may ask too much of a correct protocol
}

// Rules say when and how service is required.
type Rules struct {
	WhileFaulty    Periods
	TrustsSchedule bool // the faults are over when the schedule says so, whatever the run shows
	ForbidsRefusal bool // refusing all reads or all writes is an outage
	NeedsLateCalls bool // say so if the clients stop too soon to show that service has resumed
}

// Periods says whether service is also required while faults go on, in each period with enough healthy servers.
type Periods uint8

// The choices.
const (
	EachPeriod       Periods = iota
	PeriodsUnlessDue         // only if service never becomes due for good
	NoPeriod
)

// SignificantCalls operations say something about a service. One or two may have been unlucky, or
// refused for a reason of their own.
const SignificantCalls = 3
