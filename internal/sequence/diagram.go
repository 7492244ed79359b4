package sequence

import (
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/internal/worlds/hosts"
	"quorumlab/node"
)

// Diagram describes a sequence diagram with one panel for each run.
type Diagram struct {
	Title       string        // if empty, the title describes the episode
	From        time.Duration // episodes that end before this time are skipped
	Seed        uint64
	Description string // not drawn; stored in SVG files
	Runs        []*Run
}

// Run is a recorded run, together with the facts that only the test harness knows.
type Run struct {
	*causal.History
	Name       string // of the protocol
	Hosts      hosts.Names
	Spares     int         // number of servers, at the end of Servers, that are not initially members
	Operations []Operation // in order of invocation
	Violation  *Violation  // nil if the run passed

	// QueueMessages lists the messages that producers published, if the service is a queue.
	QueueMessages []QueueMessage

	// DescribeCommand returns a short description of a state machine command. It may be nil.
	DescribeCommand func(command []byte) string
}

// Operation is an operation that a client invoked.
type Operation struct {
	Client        node.ID
	Called, Ended time.Duration
	Write         bool
	Completed     bool   // whether the client received a response
	Result        string // short description of the response
}

// Violation describes the failure of a run.
type Violation struct {
	Summary    string // names the violated property, and describes what went wrong
	At         time.Duration
	InLastCall bool        // whether the last handler call up to At violated the property
	Operations []Operation // that the violation names
}

// File is a file of a rendered diagram.
type File struct {
	Name  string // such as "sequence.svg" or "sequence-2.png"
	Write func(path string) error
}

// Render draws a diagram, and returns no files if there is nothing to show. It is nil until package
// report sets it, so that a test that draws nothing does not compile any fonts.
var Render func(Diagram) []File
