package lab

import (
	"fmt"
	"testing"

	"quorumlab/internal/testflags"
)

// logEarlierFailures says how sure one can be that earlier failures of a test are fixed.
func (f *findings) logEarlierFailures(t *testing.T, test string, s Scenario, p Protocol) {
	t.Helper()
	passed, err := f.earlierFailures(test, s, p)
	if err != nil {
		t.Logf("earlier failures are not known: %v", err)
	}
	for _, o := range passed {
		if testing.Verbose() || t.Failed() {
			t.Log(o.Progress())
		} else { // go test shows no log of a test that passes
			fmt.Printf("%s: %s\n", t.Name(), o.Progress())
		}
	}
}

// earlierFailures returns the earlier failures of a test that did not happen again. A single seed, or faults that the
// user has chosen, say nothing about how often a test fails.
func (f *findings) earlierFailures(test string, s Scenario, p Protocol) ([]OpenFailure, error) {
	if testflags.Schedule != "" || testflags.Given("seed") && testflags.Seeds == 0 || f.runs == 0 || f.givenUp.Load() {
		return nil, nil
	}
	return swept{
		runs:  OpenFailure{Test: test, Scenario: s.Name, Protocol: p.Name, Commit: commit()},
		kinds: f.kinds, first: f.first, last: f.last, count: f.runs,
	}.since()
}
