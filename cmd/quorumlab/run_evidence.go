package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// evidenceFlag adds the --allow-no-evidence flag, which lets runs pass even if they tested nothing.
func evidenceFlag(c *cobra.Command, allow *bool) {
	c.Flags().BoolVar(allow, "allow-no-evidence", false, "pass even if no operation completed or a fault never took effect")
}

// evaluateRun returns the summary and verdict of a single run. An ok verdict is downgraded to
// unknown if the run alone does not provide enough evidence of correctness.
func evaluateRun(r *lab.Result) (lab.Summary, linearizability.Verdict) {
	s := r.Summary()
	if r.Verdict != linearizability.VerdictOK {
		return s, r.Verdict
	}
	if err := r.Scenario.Bites(r); err != nil {
		s.Evidence.AddNote(fmt.Sprintf("This seed does not exercise the scenario's intended behaviour: %v. Try another seed.", err))
	}
	s.Judgement = new(evidence.Judge(*s.Evidence, evidence.Options{Waiver: evidence.InCommand}))
	if s.Judgement.Passes() {
		return s, r.Verdict
	}
	s.Verdict = linearizability.VerdictUnknown.String()
	return s, linearizability.VerdictUnknown
}

// printJudgement prints a summary of what passing runs actually tested, or the reasons why they
// tested too little for a verdict. It does nothing if j is nil, which is the case for failing runs.
func printJudgement(w io.Writer, j *evidence.Judgement) {
	if j == nil {
		return
	}
	if j.Passes() {
		printField(w, "evidence", j.Summary)
	}
	for _, reason := range j.Missing {
		printField(w, "no verdict", reason)
	}
	for _, note := range j.Notes {
		printField(w, "note", note)
	}
}

// printEvidence prints a summary of what the runs of a sweep actually tested, and the number of
// seeds excluded from the sweep's failure rate.
func printEvidence(w io.Writer, s *lab.Sweep) {
	printJudgement(w, s.Judgement)
	if s.Idle > 0 && s.FailureRate().Runs > 0 {
		printField(w, "note", fmt.Sprintf("The failure rate excludes %s in which too few operations completed to test anything.", names.Count(s.Idle, "seed")))
	}
}
