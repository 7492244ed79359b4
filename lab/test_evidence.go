package lab

import (
	"fmt"
	"slices"
	"testing"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// judge ends a test. Each protocol whose runs have passed must have enough evidence. The protocols are judged
// together, because one schedule may have a filter for each.
func (s Scenario) judge(t *testing.T, all []*findings, replay *Replay) {
	t.Helper()
	options := evidence.Options{Unit: "seed", Waiver: evidence.InGo, Partial: len(all) < len(s.Protocols)}
	for _, f := range all {
		options.Others = append(options.Others, f.evidence)
		options.Partial = options.Partial || f.failed || f.runs == 0
	}
	for _, f := range all {
		if f.failed || f.runs == 0 {
			continue
		}
		// A shrunk run is kept to show that a bug stays fixed. Without the bug it may have no answer at all.
		f.evidence.Waived = f.evidence.Waived || replay != nil
		options.MayMiss = f.runs < s.Seeds || testflags.Given("seed") && !testflags.Given("seeds")
		j := evidence.Judge(f.evidence, options)
		required := f.runs >= EnoughRuns || !options.MayMiss && !f.evidence.Waived
		judgePromises(&j, s.userPromises()[f.evidence.Protocol], f.marks, required)
		reportJudgement(t, f.evidence.Protocol+": ", j)
	}
}

// reportJudgement fails a test without enough evidence, and otherwise logs what it did.
func reportJudgement(t testing.TB, prefix string, j evidence.Judgement) {
	t.Helper()
	if j.Passes() {
		t.Logf("%s%v", prefix, j)
	} else {
		t.Errorf("%s%v", prefix, j)
	}
}

// validatePromises returns an error if no protocol of a test has the user's Promises.
func (s Scenario) validatePromises() error {
	promises := s.userPromises()
	if len(promises) == 0 || slices.ContainsFunc(s.Protocols, func(p Protocol) bool { return promises[p.Name] != nil }) {
		return nil
	}
	return fmt.Errorf("the Promises are for %q, which this test does not run; use the name %q", sortedKeys(promises)[0], s.Protocols[0].Name)
}

// withRareMessages returns the protocol with the types of messages that it sends under other faults than those
// of the scenario. A filter for one of those misses by chance, and is not misspelled.
func (p Protocol) withRareMessages(s Scenario, seed uint64) Protocol {
	if s.Vary != nil || p.rareMessages != nil || p.Programs != nil {
		return p
	}
	if slices.ContainsFunc(s.draft(seed).faultsOf(seed), func(f sim.Fault) bool { return typesOf(f) != "" }) {
		p.rareMessages = p.WithMessages(s).Messages
	}
	return p
}
