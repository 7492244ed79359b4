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
	// Failing describes the untested runs in which the service was failing. Results from releases
	// before 0.14 do not record them.
	Failing Failing `json:"failing,omitzero"`
}

// Failing counts the runs that did not test an expectation although the service was failing during its
// span, and describes the run with the lowest seed.
type Failing struct {
	Runs int    `json:"runs"`
	Seed uint64 `json:"seed"`
	// Failure is a clause that describes what failed.
	Failure string `json:"failure"`
	// Why explains why the run did not test the expectation, and suggests a fix.
	Why string `json:"why"`
}

// add merges other into f. The result does not depend on the order of the calls.
func (f *Failing) add(other Failing) {
	runs := f.Runs + other.Runs
	order := cmp.Or(cmp.Compare(other.Seed, f.Seed), cmp.Compare(other.Failure, f.Failure), cmp.Compare(other.Why, f.Why))
	switch {
	case other.Runs == 0:
	case f.Runs == 0, order < 0:
		*f = other
	}
	f.Runs = runs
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
	label, f := ExpectationLabel(e.Claim), e.Failing
	if f.Runs == 0 {
		return fmt.Sprintf("The expectation %q was not checked. %s", label, e.Why)
	}
	where := fmt.Sprintf("seed %d", f.Seed)
	if f.Runs > 1 {
		where = fmt.Sprintf("%d runs, including seed %d", f.Runs, f.Seed)
	}
	const text = "The expectation %q was not checked in %s, where the service was failing: %s. %s " +
		"If the failure is acceptable, start the span after the recovery."
	return fmt.Sprintf(text, label, where, f.Failure, f.Why)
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
	sum.Failing.add(x.Failing)
}

// judgeExpectations requires each expectation to have been tested in at least one run, and in every
// run in which the service was failing.
func (e Evidence) judgeExpectations(j *Judgement) {
	for _, x := range e.Expectations {
		if x.Met == 0 || x.Failing.Runs > 0 {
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
