// Package raft defines the stages and rules for grading the Raft exercise in docs/exercises/raft. A
// reference solution is in docs/exercises/grading/raft/solution.
package raft
