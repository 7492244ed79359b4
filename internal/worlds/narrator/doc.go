// Package narrator tells a run in words. The player, the reports of failures and the grader share it.
//
// A [Marker] finds the moments that matter in any run: faults, crashes, elections and commits. A [Narrator] follows a
// run that fails, and chooses the few moments that led to the failure. Both know only what servers and messages tell
// about themselves, see [quorumlab/node.StatusReporter].
package narrator
