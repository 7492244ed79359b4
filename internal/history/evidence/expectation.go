package evidence

import (
	"cmp"
	"fmt"
	"slices"
)

// Expectation counts the runs that have not broken an expectation of the user's.
type Expectation struct {
	Claim    string `json:"claim"`
	Met      int    `json:"met"`
	Untested int    `json:"untested,omitempty"`
	// Why says why a run has not tested it, and what to type.
	Why string `json:"why,omitempty"`
}

// WhyUnchecked returns the reason for no verdict.
func (e Expectation) WhyUnchecked() string {
	return fmt.Sprintf("The expectation %q was not checked. %s", e.Claim, e.Why)
}

// AddExpectation adds an expectation's counts to those with the same claim.
func (e *Evidence) AddExpectation(x Expectation) {
	i, known := slices.BinarySearchFunc(e.Expectations, x, func(a, b Expectation) int { return cmp.Compare(a.Claim, b.Claim) })
	if !known {
		e.Expectations = slices.Insert(e.Expectations, i, Expectation{Claim: x.Claim})
	}
	sum := &e.Expectations[i]
	sum.Met += x.Met
	sum.Untested += x.Untested
	sum.Why = max(sum.Why, x.Why) // any choice will do that doesn't depend on the order
}

// judgeExpectations requires that some run has put each expectation to the test.
func (e Evidence) judgeExpectations(j *Judgement) {
	for _, x := range e.Expectations {
		if x.Met == 0 {
			j.Missing = append(j.Missing, x.WhyUnchecked())
		} else if x.Untested > 0 {
			j.Notes = append(j.Notes, fmt.Sprintf("%s (%d of %s)", x.WhyUnchecked(), x.Untested, count(x.Met+x.Untested, "run")))
		}
	}
}

func (e Evidence) expectationsMet() (n int) {
	for _, x := range e.Expectations {
		n += min(x.Met, 1)
	}
	return n
}
