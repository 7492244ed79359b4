package grade

import (
	"maps"
	"strings"
	"testing"

	"quorumlab/internal/testing/testflags"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
)

// The test combines every set of exercises that a course may keep with each way of submitting a clone.
func TestTrimmedClonesAreGradedWithoutNotes(t *testing.T) {
	testflags.OnlySlow(t)
	repository := map[string]string{
		"raft/server.go":                               "package raft //product",
		"paxos/server.go":                              "package paxos //product",
		"internal/grading/orders/run.go":               "package orders //grader",
		"internal/grading/raft/rules.go":               "package raft //grader",
		"docs/exercises/grading/paxos/solution/a.go":   "package paxos //solution",
		"internal/released/testdata/0.3/data.tar.gz":   "",
		"internal/released/testdata/0.3/truncated.zip": "PK",
	}
	for kept := range 1 << len(exercises) {
		clone := maps.Clone(repository)
		for i, exercise := range exercises {
			name := exercisesDir + "/" + exercise + "/" + exercise + ".go"
			skeleton, err := quorumlab.Exercises.ReadFile(name)
			require.NoError(t, err)
			if kept&(1<<i) != 0 {
				clone[name] = string(skeleton)
			}
		}
		clone["docs/exercises/orders/orders.go"] = "package orders //mine"
		files := map[string]string{"zipped.zip": zipped(t, clone)}
		for name, text := range clone {
			files["plain/"+name] = text
			files["nested/lab-3/"+name] = text
			files["moved/"+strings.Replace(name, "docs/exercises/orders/", "lab3/", 1)] = text
		}
		want := map[string]string{"zipped": "orders mine", "plain": "orders mine", "nested": "orders mine", "moved": "orders mine"}
		require.Equal(t, want, graded(t, writeFiles(t, files)), "exercises %06b", kept)
	}
}

func TestAmbiguityInAnotherExerciseDoesNotMatter(t *testing.T) {
	dir := writeFiles(t, map[string]string{"anna/a/x.go": "package commit", "anna/b/x.go": "package commit // again", "anna/raft.go": "package raft"})
	for exercise, ambiguous := range map[string]bool{"raft": false, "commit": true, "": true} {
		all, err := readSubmissions(dir)
		require.NoError(t, err)
		all[0].keepOnly(exercise)
		assert.Equal(t, ambiguous, strings.Contains(all[0].problem, "multiple directories contain package commit"), exercise)
	}
}
