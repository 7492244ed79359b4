// Package raft grades the exercise docs/exercises/raft: its stages, and the rules of the Raft
// paper. The folder docs/exercises/grading/raft/solution has a solution.
package raft
