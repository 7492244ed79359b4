// Package narrator describes the events of a run in plain English. It is shared by the player,
// failure reports and the grader.
//
// A [Marker] identifies the significant events in any run, such as faults, crashes, elections and
// commits. [Tell] explains a failure: it starts from the violation and works backwards through the
// run's causal record. Both are protocol-independent, and rely only on what servers and messages
// report about themselves; see [quorumlab/node.StatusReporter].
//
// Each method whose name begins with "explain" adds one event to the timeline, and then explains
// the events on which it depends, at a greater distance from the violation:
//
//	steps.go      a handler call depends on the message that triggered it
//	entries.go    a log entry depends on the calls that stored, committed, replaced or lost it
//	conflict.go   a disagreement between replicas depends on two conflicting decisions
//	elections.go  a leader depends on the votes that elected it
//	state.go      a server's state depends on its last restart and snapshot
//	requests.go   a response depends on the request and on the responder's state
//	campaigns.go  a wait depends on failed elections
//	votes.go      an election depends on each voter's reason for withholding its vote
//	traffic.go    a wait also depends on overloaded machines and lost messages
//
// If the timeline is too long, the most distant events are omitted.
package narrator
