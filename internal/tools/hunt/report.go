package hunt

import (
	"errors"
	"slices"
	"strings"

	"quorumlab/lab"
	"quorumlab/linearizability"
)

// Report is the output of "bugs --json".
type Report struct {
	Bugs  []BugRow   `json:"bugs"`
	Clean []CleanRow `json:"clean"` // results of the same seeds without any planted bug
}

// BugRow reports whether the checkers caught one planted bug. A bug may have to be caught by
// multiple checkers. The embedded Catch is then the result for the first checker, except that
// Caught is true only if all of them caught the bug.
type BugRow struct {
	Name   string `json:"name"`
	Breaks string `json:"breaks"`
	SeenIn string `json:"seenIn"`
	Wanted string `json:"wanted"` // checkers that must catch the bug; empty if any checker will do
	Catch
	All   []Catch `json:"all"`             // one result per required checker
	Error string  `json:"error,omitempty"` // why the bug could not be planted or tested

	wanted []lab.Class // the required checker for each element of All
}

// WantedAt returns the name of the checker required for All[i], or "" if any checker will do.
func (r BugRow) WantedAt(i int) string {
	if i >= len(r.wanted) {
		return ""
	}
	return Wanted(r.wanted[i : i+1])
}

// CleanRow is the result of running one scenario and protocol without any planted bug.
type CleanRow struct {
	Scenario   string   `json:"scenario"`
	Protocol   string   `json:"protocol"`
	Set        []string `json:"set"`
	Seeds      int      `json:"seeds"`
	OK         int      `json:"ok"`
	FailedSeed []uint64 `json:"failedSeeds"`
}

// Verdict returns ok if every bug was caught and there were no false alarms. The error lists the
// bugs that could not be planted.
func (r *Report) Verdict() (linearizability.Verdict, error) {
	verdict := linearizability.VerdictOK
	var failed []error
	for _, row := range r.Bugs {
		if row.Error != "" {
			first, _, _ := strings.Cut(row.Error, "\n")
			failed = append(failed, errors.New(first))
		}
		if !row.Caught || slices.ContainsFunc(row.All, func(c Catch) bool { return !c.CleanOK }) {
			verdict = linearizability.VerdictViolation
		}
	}
	if slices.ContainsFunc(r.Clean, func(c CleanRow) bool { return c.OK < c.Seeds }) {
		verdict = linearizability.VerdictViolation
	}
	return verdict, errors.Join(failed...)
}

// Wanted formats the list of checkers that must catch a bug.
func Wanted(caughtBy []lab.Class) string {
	var words []string
	for _, class := range caughtBy {
		words = append(words, strings.TrimSuffix(class.String(), ": "))
	}
	return strings.Join(words, "; ")
}
