package paxos

import (
	"testing"

	"quorumlab/docs/exercises/grading"
	grader "quorumlab/docs/exercises/grading/paxos"
)

// TestGrade grades your solution. Run it with: go test ./docs/exercises/paxos -grade
func TestGrade(t *testing.T) { grading.Test(t, grader.Exercise.Parts(New)) }
