// Package witness describes the operations on a history slide, and the order that explains them.
// Package linearizability selects the operations, and package slide draws them.
package witness

import "io"

// Request specifies how to draw a checked history.
type Request struct {
	// Unchecked is the number of operations that the run performed in addition to the history.
	// UncheckedCompleted is the number of those operations that completed.
	Unchecked, UncheckedCompleted int
	// InferredExpiries reports whether an Expire with an unknown outcome stands for a lease timer,
	// rather than for a client's request.
	InferredExpiries bool
	// Porcupine reports whether the user selected Porcupine as the only checker.
	Porcupine bool
	// Names overrides the report's client names. Clients with the same name share a row.
	Names map[int]string
	// Reword, if non-nil, rewrites a name such as "client 2" in the terms of a run.
	Reword func(string) string
	Events []Event

	Source      string // in the top right corner, such as "Raft, seed 1"
	Remark      string // below the operations
	Description string // stored in the SVG file, but not drawn
}

// Event is a fault or a leader change.
type Event struct {
	Label      string
	Start, End Time
	IsLeader   bool
}

// Time is the time of an [Event].
type Time struct {
	Before int64 // the event precedes the calls and responses with this timestamp
	Rank   int64 // orders events that have the same value of Before
}

// Figure is the content of a history slide.
type Figure struct {
	Title, Subtitle string
	Remarks         []string
	Checker         string // the checker that produced the order
	Violation       bool
	Sequential      bool // whether the order ignores real time

	// Operations begins with the Ordered operations that have a position, in that order.
	Operations []Operation
	Ordered    int
	Strips     []Strip

	// WritePage writes Porcupine's interactive page. It is nil if Porcupine cannot show the verdict.
	WritePage func(io.Writer) error
}

// Operation is one bar.
type Operation struct {
	Client, Label string
	Call, Return  int64
	Point         int64 // when an ordered operation could take effect
	ReadOnly      bool
	Open          bool // whether there is no response
	Failed        bool // whether the client was told that the operation had no effect
	Wrong         bool // whether the operation cannot extend the order
}

// Strip shows the successive states of one key or queue.
type Strip struct {
	Name   string
	States []State
}

// State is the state of an object once the first After operations have taken effect.
type State struct {
	After int
	Lines []string
}
