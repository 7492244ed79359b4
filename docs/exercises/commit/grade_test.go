package commit

import (
	"testing"

	"quorumlab/docs/exercises/grading"
)

// TestGrade grades your solution. Run it with: go test ./docs/exercises/commit -grade
func TestGrade(t *testing.T) {
	grading.Test(t, append(parts(Index), grading.Part{
		Name: "real", Points: 20, Unlimited: true, Needs: []string{"majority", "no-less", "no-more", "figure-8"},
		Asks: "Quorumlab's Raft passes the conformance suite when it uses your rule.",
		Try: func() error {
			return withOverlay("test", "./scenarios/conformance", "-count=1", "-run", "TestOurProtocolsConform/raft")
		},
	}))
}

// parts returns the parts of the exercise that run in this process. It omits the part that
// rebuilds package raft.
func parts(rule func(Leader) uint64) []grading.Part {
	rule = repeated(rule)
	return []grading.Part{
		{Name: "majority", Points: 20, Asks: "If all entries are from the current term, those stored on a majority are committed.",
			Try: func() error { return tooLittle(rule, true) }},
		{Name: "no-less", Points: 15, Needs: []string{"majority"}, Asks: "Entries from earlier terms are committed along with an entry from the current term.",
			Try: func() error { return tooLittle(rule, false) }},
		{Name: "no-more", Points: 15, Needs: []string{"majority"}, Asks: "The commit index never decreases, and only covers entries stored on a majority.",
			Try: func() error { return tooMuch(rule) }},
		{Name: "figure-8", Points: 30, Needs: []string{"majority"}, Asks: "Committed entries are never lost, in any interleaving of elections and messages.",
			Try: func() error {
				if _, err := search(rule, 3, 4, 2, 9); err != nil {
					return err
				}
				return tooEarly(rule)
			}},
	}
}
