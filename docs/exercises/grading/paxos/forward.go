// Package paxos provides the grader for the Paxos exercise in docs/exercises/paxos. The solution
// subdirectory contains a reference solution, and [quorumlab/internal/grading/paxos] contains the
// grader's implementation.
package paxos

import (
	"quorumlab/docs/exercises/grading/cluster"
	"quorumlab/internal/grading/paxos"
)

// Exercise defines the stages of the Paxos exercise and the rules that they check. The exercise's
// TestGrade reads this variable when it runs, so a teacher can change the grading by modifying or
// replacing Exercise beforehand, for example in an init function.
var Exercise *cluster.Exercise = paxos.Exercise
