package evidence

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// Expectation counts the runs that met a user-defined expectation, and the runs that did not test
// it.
type Expectation struct {
	Claim    string `json:"claim"`
	Met      int    `json:"met"`
	Untested int    `json:"untested,omitempty"`
	// Why explains why a run did not test the expectation, and suggests a fix.
	Why string `json:"why,omitempty"`
}

// These patterns match the stored descriptions of built-in expectations. They are strict enough to
// leave the wording of a user's lab.Check alone.
var (
	responseClaim = regexp.MustCompile(`^(no )?answers ((?:within|from) .+ (?:and \S+ m?s|from \S+ m?s on))$`)
	effectClaim   = regexp.MustCompile(`^(the effect ".*" (?:exactly|at least|at most) once for each message) of (.+)$`)
)

// ExpectationLabel converts the description that identifies an expectation to its display form.
// Replays and saved results are matched by the stored description, so it cannot be reworded.
func ExpectationLabel(claim string) string {
	claim = responseClaim.ReplaceAllString(claim, "${1}responses $2")
	return effectClaim.ReplaceAllString(claim, "$1 in the $2 queue")
}

// WhyUnchecked returns a message that explains why the expectation was not checked.
func (e Expectation) WhyUnchecked() string {
	return fmt.Sprintf("The expectation %q was not checked. %s", ExpectationLabel(e.Claim), e.Why)
}

// AddExpectation merges x's counts into the entry with the same claim, creating the entry if
// necessary.
func (e *Evidence) AddExpectation(x Expectation) {
	i, known := slices.BinarySearchFunc(e.Expectations, x, func(a, b Expectation) int { return cmp.Compare(a.Claim, b.Claim) })
	if !known {
		e.Expectations = slices.Insert(e.Expectations, i, Expectation{Claim: x.Claim})
	}
	sum := &e.Expectations[i]
	sum.Met += x.Met
	sum.Untested += x.Untested
	sum.Why = max(sum.Why, x.Why) // keep either message; using max makes the choice independent of the merge order
}

// judgeExpectations requires each expectation to have been tested in at least one run.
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
