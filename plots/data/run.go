// Package data has the data for pictures of a run. It does not depend on plotting libraries, so that
// packages that only run protocols can use it.
package data

import (
	"fmt"
	"time"
)

// Run is the data of one run. All times count from its start.
type Run struct {
	// Name identifies the run in a picture: "Raft", "Paxos".
	Name string
	// Length is the duration of the run. The time axis ends there, or at the end of the last
	// operation if that is later. It is needed to show an outage at the end of the run.
	Length time.Duration
	// Operations may be in any order.
	Operations []Operation
	// Faults may be in any order and may overlap.
	Faults []Band
	// LeaderChanges has the times at which a server became leader.
	LeaderChanges []time.Duration
	// FirstLeader is when the first leader existed. Pictures of latency leave out the operations that were
	// called earlier, and say so. Zero leaves out none.
	FirstLeader time.Duration
	// Messages has the messages of a queue, each from its publish to its acknowledgement, or to its delivery
	// if it needs no acknowledgement. A dead letter has Failed. If there are messages, pictures of latency
	// show them instead of the operations. They also leave out those that waited behind the early ones.
	Messages []Operation
}

// Operation is a request as its client sees it.
type Operation struct {
	// Call is when the client sent the request.
	Call time.Duration
	// Latency is the time until the answer, or until the client gave up if the outcome is Unknown.
	Latency time.Duration
	Outcome Outcome
}

// Outcome is the result of an operation as its client knows it.
type Outcome uint8

const (
	// Unknown means that there was no answer. The operation may have happened, or may still happen.
	// It is the zero value, so that a missing outcome never counts as a success.
	Unknown Outcome = iota
	// OK means that the operation happened and was answered.
	OK
	// Failed means that the operation did not happen and never will.
	Failed
)

func (o Outcome) String() string {
	switch o {
	case Unknown:
		return "unknown"
	case OK:
		return "ok"
	case Failed:
		return "failed"
	}
	return fmt.Sprintf("Outcome(%d)", uint8(o))
}

// Band is the period of a fault.
type Band struct {
	// Start and End limit the fault. If it never ended, End may be any time after the run. If End is
	// not after Start, the fault is a single moment, such as a crash.
	Start, End time.Duration
	// Label is a short name, such as "partition n1 | n2 n3".
	Label string
	// Broken means that this is no fault, but the span of a broken expectation.
	Broken bool
}
