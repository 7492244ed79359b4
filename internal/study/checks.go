package study

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// checkerOf lets Porcupine check the first seed of each point, and then one in each DefaultSeeds.
func checkerOf(seedIndex int) linearizability.Checker {
	if seedIndex%DefaultSeeds == 0 {
		return linearizability.CheckerBoth
	}
	return linearizability.CheckerFast
}

// takesChecker reports whether the checker of a drawn scenario can be chosen. Other workloads have their own checks.
func takesChecker(s lab.Scenario) bool {
	return s.Workload.Driver == nil || s.Workload.Name == lab.Messaging{}.Workload().Name
}

func isEndless(f sim.Fault) bool {
	_, end := f.Window()
	return end == 0
}

// isUndecided reports whether a run was only too large to be made or checked. That says nothing about the
// other points of the study, unlike a violation, an invalid scenario, or checkers that disagree.
func isUndecided(r *lab.Result) bool {
	return r.Verdict == linearizability.VerdictUnknown && r.Length > 0 && !errors.Is(r.Err, linearizability.ErrCertificate)
}

// judged is what the runs of one protocol have shown.
type judged struct {
	Protocol string `json:"protocol"`
	evidence.Judgement
	// faultsMiss means that a fault can't hit the protocol, so that its numbers are not those of the scenario.
	faultsMiss bool
	runs       int // with a verdict
}

// checkEvidence judges each protocol. It returns nil before the last run, and for files that have no evidence.
func (p *Plan) checkEvidence() (all []judged) {
	sums := make([]evidence.Evidence, len(p.names))
	for i, o := range p.outcomes {
		if o == nil || o.Evidence.Runs == 0 && o.NoVerdict == "" {
			return nil
		}
		sums[i%len(sums)].Add(o.Evidence)
	}
	for i, sum := range sums {
		options := evidence.Options{Unit: "run", Waiver: p.study.waiver(), Others: sums, OutageExpected: true, Study: true}
		ofFaults := sum
		ofFaults.Expectations = nil
		faultsMiss := !evidence.Judge(ofFaults, options).Passes()
		options.OutageExpected = sum.Idle() && p.servesWithoutFaults(p.study.Protocols[i])
		all = append(all, judged{p.names[i], evidence.Judge(sum, options), faultsMiss, sum.Runs})
	}
	return all
}

func (s Study) waiver() string {
	if s.isCommand {
		return evidence.InCommand
	}
	return evidence.InGo
}

// servesWithoutFaults reports whether a protocol serves its clients without faults, in the default world. If it
// does, then an outage in all runs of a study is a measurement.
func (p *Plan) servesWithoutFaults(protocol lab.Protocol) bool {
	s := scenarioForSeed(p.study.Scenario, p.study.FirstSeed)
	s.Schedule = nil
	s.Faults = nil
	s.Expect = nil
	s.World = sim.Config{}
	s.Settings = lab.Settings{}
	r := lab.Run(s, protocol, p.study.FirstSeed)
	return r.Err == nil && !r.Evidence().Idle()
}

// NoVerdict lists the reasons why the study as a whole doesn't pass. The numbers that it has are valid anyway.
func (t *Table) NoVerdict() (reasons []string) {
	for position, at := range t.plan.withoutGroups().positions {
		for protocol := range t.Protocols {
			bySeed := t.outcomesAt(position, protocol)
			if i := slices.IndexFunc(bySeed, func(o *outcome) bool { return o.NoVerdict != "" }); i >= 0 {
				reasons = append(reasons, bySeed[i].NoVerdict+".")
			}
			if missed := t.missedFaults(position, protocol); len(missed) > 0 && t.judged[protocol].Passes() {
				where := t.plan.withoutGroups().describe(at)
				reasons = append(reasons, fmt.Sprintf("%s with %s: no verdict: %s", t.Protocols[protocol], where, strings.Join(missed, " ")))
			}
		}
	}
	for _, j := range t.judged {
		for _, reason := range j.Missing {
			reasons = append(reasons, fmt.Sprintf("%s: no verdict: %s", j.Protocol, reason))
		}
	}
	return reasons
}

// Checks says what the runs of each protocol did and checked. Notes that all protocols have come last, once.
func (t *Table) Checks() (lines []string) {
	var shared []string
	for i, j := range t.judged {
		if !j.Passes() || j.runs == 0 {
			continue
		}
		sentences := []string{fmt.Sprintf("%s, %s.", j.Protocol, strings.TrimSuffix(j.Summary, "."))}
		for _, note := range j.Notes {
			if !t.allHaveNote(note) {
				sentences = append(sentences, note)
			} else if i == 0 {
				shared = append(shared, note)
			}
		}
		lines = append(lines, strings.Join(sentences, " "))
	}
	return append(lines, shared...)
}

// evidenceNotes returns only the notes of Checks, such as that a fault has hit nothing.
func (t *Table) evidenceNotes() (notes []string) {
	for i, j := range t.judged {
		for _, note := range j.Notes {
			if !t.allHaveNote(note) && j.Passes() {
				notes = append(notes, j.Protocol+": "+note)
			} else if i == 0 && j.Passes() {
				notes = append(notes, note)
			}
		}
	}
	return notes
}

func (t *Table) allHaveNote(note string) bool {
	return !slices.ContainsFunc(t.judged, func(j judged) bool { return !j.Passes() || !slices.Contains(j.Notes, note) })
}
