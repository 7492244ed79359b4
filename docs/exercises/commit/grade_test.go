package commit

import (
	"testing"

	"quorumlab/docs/exercises/grading"
)

// TestGrade grades your solution. Run it with: go test ./docs/exercises/commit -grade
func TestGrade(t *testing.T) {
	grading.Test(t, append(parts(Index), grading.Part{
		Name: "real", Points: 20, Unlimited: true, Needs: []string{"majority", "no-less", "no-more", "figure-8"},
		Asks: "The real Raft passes the conformance suite with this rule.",
		Try: func() error {
			return withOverlay("test", "./scenarios/conformance", "-count=1", "-run", "TestOurProtocolsConform/raft")
		},
	}))
}

// parts returns the parts that run in this process, which excludes the part that rebuilds package
// raft.
func parts(rule func(Leader) uint64) []grading.Part {
	rule = repeated(rule)
	return []grading.Part{
		{Name: "majority", Points: 20, Asks: "Entries that a majority stores are committed, if all entries are of the leader's term.",
			Try: func() error { return tooLittle(rule, true) }},
		{Name: "no-less", Points: 15, Needs: []string{"majority"}, Asks: "Entries of earlier terms are committed together with one of the leader's own.",
			Try: func() error { return tooLittle(rule, false) }},
		{Name: "no-more", Points: 15, Needs: []string{"majority"}, Asks: "The commit index never goes back, and never passes what a majority stores.",
			Try: func() error { return tooMuch(rule) }},
		{Name: "figure-8", Points: 30, Needs: []string{"majority"}, Asks: "Committed entries stay committed, in every order of elections and messages.",
			Try: func() error {
				if _, err := search(rule, 3, 4, 2, 9); err != nil {
					return err
				}
				return tooEarly(rule)
			}},
	}
}
