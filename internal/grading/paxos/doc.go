// Package paxos defines the stages and rules for grading the Paxos exercise in
// docs/exercises/paxos. A reference solution is in docs/exercises/grading/paxos/solution.
package paxos
