package evidence

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Options say how the rules apply to an entry point.
type Options struct {
	// Unit is what one run is called, such as "seed". If it is empty, the summary doesn't count the runs.
	Unit string
	// Waiver is what the user types to allow a pass without evidence: InGo or InCommand.
	Waiver string
	// OutageExpected means that clients need no answer: a script has expected none, or a study measures it.
	OutageExpected bool
	// Others has the evidence of the other protocols in the same test. It may include the judged one.
	Others []Evidence
	// Partial means that some protocols of the test have not run. A fault may be meant for one of those.
	Partial bool
	// MayMiss means that no fault has to do its job: the command line has left out seeds, or the user didn't write the test.
	MayMiss bool
	// Study means that the runs are measurements. A fault that misses gets a warning then.
	Study bool
}

// The option that allows a pass without evidence.
const (
	InGo      = "set AllowNoEvidence in the Scenario"
	InCommand = "add --allow-no-evidence"
)

// Judgement says whether runs without a violation pass.
type Judgement struct {
	// Summary says in a line what the runs did and checked.
	Summary string `json:"summary"`
	// Missing has the reasons why there is no verdict, each with what to type. It is empty for a pass.
	Missing []string `json:"missing,omitempty"`
	// Notes say what a pass doesn't show.
	Notes []string `json:"notes,omitempty"`
}

// Passes reports whether the evidence is enough.
func (j Judgement) Passes() bool { return len(j.Missing) == 0 }

// String returns the summary of a pass, or the reasons against it, and then the notes. Each has a line.
func (j Judgement) String() string {
	var lines []string
	if j.Passes() {
		lines = append(lines, j.Summary)
	}
	for _, reason := range j.Missing {
		lines = append(lines, "no verdict: "+reason)
	}
	for _, note := range j.Notes {
		lines = append(lines, "note: "+note)
	}
	return strings.Join(lines, "\n")
}

// Judge decides whether the runs of one protocol pass, given that no checker has objected.
func Judge(e Evidence, o Options) Judgement {
	j := Judgement{Summary: e.summary(o.Unit)}
	if reason := e.missingResponses(); reason != "" && !o.OutageExpected {
		j.Missing = append(j.Missing, reason)
	}
	for _, f := range e.Faults {
		e.judgeFault(&j, f, o)
	}
	e.judgeIgnored(&j, o)
	e.judgeExpectations(&j)
	for _, note := range slices.Sorted(maps.Keys(e.Notes)) {
		j.Notes = append(j.Notes, note+e.runCountSuffix(e.Notes[note]))
	}
	if e.Runs > 0 && e.Called == 0 && len(e.Invariants) == 0 && e.expectationsMet() == 0 {
		j.Notes = append(j.Notes, "There were no operations and no invariants to check.")
	}
	if e.Waived {
		j.Notes = append(j.Missing, j.Notes...)
		j.Missing = nil
	}
	if !j.Passes() && o.Waiver != "" {
		j.Missing[len(j.Missing)-1] += " To allow this, " + o.Waiver + "."
	}
	return j
}

// Idle reports whether clients got too few answers to test anything. Such a run says nothing about how often
// a protocol fails.
func (e Evidence) Idle() bool { return e.missingResponses() != "" }

// significantReads reads say something about a service. One or two may have been unlucky.
const significantReads = 3

// missingResponses returns why the clients' results show nothing, or an empty text.
func (e Evidence) missingResponses() string {
	const advice = " Check that the servers reply, or use milder faults."
	switch {
	case e.Called == 0 && e.NothingPublished:
		return "No message was published. Raise the producer's rate, or use milder faults: a producer begins when it and its consumers have reached the leader."
	case e.Called == 0 && e.OwnClients:
		return "No operation was answered, because the workload's clients recorded none. Return them in Findings.Operations."
	case e.Called == 0 && e.NothingCalled:
		return "No operation was answered, because the clients made none. Set a longer duration, or use milder faults."
	case e.Called > 0 && e.Answered == 0:
		return fmt.Sprintf("No operation was answered: %s timed out or got a refusal.", count(e.Called, "operation")) + advice
	case e.Writes > 0 && e.WritesConfirmed == 0:
		return fmt.Sprintf("No write was confirmed: %s timed out or got a refusal.", count(e.Writes, "write")) + advice
	case e.Reads >= significantReads && e.ReadsAnswered == 0:
		return fmt.Sprintf("No read was answered: %s timed out or got a refusal.", count(e.Reads, "read")) + advice
	}
	return ""
}

// judgeIgnored requires that some run has done each thing that the user wrote. A field may be meant for another
// protocol of the test.
func (e Evidence) judgeIgnored(j *Judgement, o Options) {
	for _, sentence := range slices.Sorted(maps.Keys(e.Ignored)) {
		applied := func(other Evidence) bool { return other.Ignored[sentence] < other.Runs }
		if applied(e) || o.Partial || o.MayMiss || o.Study || slices.ContainsFunc(o.Others, applied) {
			j.Notes = append(j.Notes, sentence+e.runCountSuffix(e.Ignored[sentence]))
		} else {
			j.Missing = append(j.Missing, sentence)
		}
	}
}

// runCountSuffix says how many of the runs a note is about, unless it is about all.
func (e Evidence) runCountSuffix(runs int) string {
	if runs >= e.Runs {
		return ""
	}
	return fmt.Sprintf(" (%d of %s)", runs, names.Count(e.Runs, "run"))
}
