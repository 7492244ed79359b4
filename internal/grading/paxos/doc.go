// Package paxos grades the exercise docs/exercises/paxos: its stages, and the rules of Paxos.
// The folder docs/exercises/grading/paxos/solution has a solution.
package paxos
