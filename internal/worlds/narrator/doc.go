// Package narrator describes the events of a run in plain English. It is shared by the player,
// failure reports and the grader.
//
// A [Marker] identifies the significant events in any run, such as faults, crashes, elections and
// commits. A [Narrator] observes a failing run and builds a timeline of the few events that led to
// the failure. Both are protocol-independent, and rely only on what servers and messages report
// about themselves; see [quorumlab/node.StatusReporter].
package narrator
