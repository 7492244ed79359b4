// Package raft provides the grader for the Raft exercise in docs/exercises/raft. The solution
// subdirectory contains a reference solution, and [quorumlab/internal/grading/raft] contains the
// grader's implementation.
package raft

import (
	"quorumlab/docs/exercises/grading/cluster"
	"quorumlab/internal/grading/raft"
)

// Exercise defines the stages of the Raft exercise and the rules that they check. The exercise's
// TestGrade reads this variable when it runs, so a teacher can change the grading by modifying or
// replacing Exercise beforehand, for example in an init function.
var Exercise *cluster.Exercise = raft.Exercise
