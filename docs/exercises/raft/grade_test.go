package raft

import (
	"testing"

	"quorumlab/docs/exercises/grading"
	grader "quorumlab/docs/exercises/grading/raft"
)

// TestGrade grades your solution. Run it with: go test ./docs/exercises/raft -grade
func TestGrade(t *testing.T) { grading.Test(t, grader.Exercise.Parts(New)) }
