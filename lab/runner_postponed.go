package lab

import (
	"slices"
	"testing"

	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/names"
)

// If the order in which the replicas applied the writes does not explain a history, that history is
// almost always a violation. The proof can take exponential time, whereas another seed, or a single
// copy of the state machine, often shows the same bug immediately. A test therefore searches such
// a history only briefly at first, and repeats the seed with a full search after the other seeds.
// It does the same if the servers record no order, because a few hard histories would otherwise delay
// the report of an easy violation. The limit counts steps, so the same seeds are postponed every time.

// mustRepeat reports whether a search that b has cut short could change the failure in r. An
// expectation may have failed only because it saw the unknown verdict, and a safety violation would
// take priority over a liveness violation.
func (b *briefSearch) mustRepeat(r *Result) bool {
	if b == nil || !b.gaveUp.Load() {
		return false
	}
	return r.Violation == "" || r.Failure.Judge == Expected || r.Failure.Judge == Live
}

// mayPostpone reports whether the test may postpone its main seeds. With -results, every seed needs
// its final verdict, in order, and so does a single run that the user has selected.
func (pt *protocolTest) mayPostpone() bool {
	w := pt.scenario.Workload
	needsSearch := w.Client != nil && w.Driver == nil && w.Model.Searched()
	return needsSearch && pt.search == nil && !pt.selectsOneRun() && testflags.Results == ""
}

// postpone handles a seed whose brief search gave up, and reports whether the test can continue.
//
// A bug in the machine fails the test without the seed's verdict only if the protocol is built in. A
// custom server may be correct although it uses the machine differently, or applies writes in an order
// that means nothing.
func (pt *protocolTest) postpone(t T, seed uint64) bool {
	t.Helper()
	w := pt.scenario.Workload
	isChecked := usesDefaultModel(w) // before the first run
	if isChecked || !pt.protocol.isBuiltIn() || !pt.machine.isFaulty(w) {
		pt.postponed = append(pt.postponed, seed)
		return true
	}
	pt.machine.report(t, w)
	pt.blamesMachine = true
	resultpage.For(t).Failf(t, resultpage.NoVerdict,
		"seed %d: no verdict: the order in which the replicas applied the writes does not explain the responses", seed)
	return false
}

// testPostponed repeats the seeds of s that were postponed, now with a full search. Once the test
// has failed, it skips them unless -seeds specifies how many to run.
func (pt *protocolTest) testPostponed(t *testing.T, s series) {
	t.Helper()
	needsAll := testflags.Given("seeds") && !testflags.FailFast()
	if len(pt.postponed) > 0 && pt.whyStopped() == "" && (needsAll || !t.Failed()) {
		s.seeds = slices.Values(slices.Clone(pt.postponed))
		s.searchesBriefly = false
		s.isEnough = func(o seedOutcome) bool {
			pt.postponed = pt.postponed[1:]
			return o.fails() && !needsAll
		}
		pt.testSeries(t, s)
	}
	if len(pt.postponed) > 0 && pt.whyStopped() == "" {
		t.Logf("Skipped %s that would be slow to check. Pass -seeds N to check every seed.", names.Count(len(pt.postponed), "seed"))
	}
}
