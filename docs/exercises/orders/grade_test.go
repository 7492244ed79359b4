package orders

import (
	"embed"
	"testing"

	"quorumlab/docs/exercises/grading"
	grader "quorumlab/docs/exercises/grading/orders"
)

//go:embed *.go
var gradedSource embed.FS

// TestGrade grades your solution. Run it with: go test ./docs/exercises/orders -grade
func TestGrade(t *testing.T) { grading.Test(t, grader.Parts(t, gradedSource, Produce, Consume)) }
