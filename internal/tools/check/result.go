package check

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// Result is the result of check, as --json prints it. Fields are added over time and never
// renamed.
type Result struct {
	Verdict string `json:"verdict"` // "ok", "violation" or "unknown"
	Model   string `json:"model"`
	// Promise is what was checked, such as "linearizable".
	Promise    string  `json:"promise"`
	Judge      string  `json:"judge"` // "monitor" or "porcupine"; "search" if it is for sequential consistency
	Operations int     `json:"operations"`
	Unknown    int     `json:"unknown"` // operations of unknown outcome
	Seconds    float64 `json:"seconds"`
	// Agreed means that the fast checker and Porcupine both gave the verdict. OverBudget means that
	// Porcupine was asked too, and ran out of steps.
	Agreed     bool `json:"agreed,omitempty"`
	OverBudget bool `json:"over_budget,omitempty"`
	// Core are the operations that prove the violation, as in the file. For a counter or a log,
	// answers may be lower than in the file, as if the omitted operations had not happened.
	Core []json.RawMessage `json:"core"`
	// Explanation says which answer is wrong. It may be missing.
	Explanation *Explanation `json:"explanation,omitempty"`
	// Consistency is the level that transactions were checked against. Anomalies are those
	// of transactions, or of a workload of Jepsen.
	Consistency string    `json:"consistency,omitempty"`
	Anomalies   []Anomaly `json:"anomalies,omitempty"`
	// Hint is a flag with which the history would be correct.
	Hint string `json:"hint,omitempty"`
	// Reason says why the verdict is unknown.
	Reason string `json:"reason,omitempty"`
	// Unexamined says what the history doesn't show, although the verdict is ok.
	Unexamined string `json:"unexamined,omitempty"`
	// Weaker is the verdict on another promise that the file may be meant for.
	Weaker *Weaker `json:"weaker,omitempty"`
	// Counts describe the history of a workload, and Notes the file.
	Counts map[string]int `json:"counts,omitempty"`
	Notes  []string       `json:"notes,omitempty"`
	// StableLatencies says how long the elements of an eventual set took to be in every read, by
	// quantile as in Jepsen. LatencyUnit is "ms", or missing for the unit of the file.
	StableLatencies map[string]float64 `json:"stable_latencies,omitempty"`
	LatencyUnit     string             `json:"latency_unit,omitempty"`

	Outcome linearizability.Verdict `json:"-"` // Verdict as a value
	Text    string                  `json:"-"` // the verdict and its reasons, for people
	Unit    string                  `json:"-"` // what Operations counts, in the singular
	Written []string                `json:"-"` // paths in the folder Out; the first is the best to read

	// Text is made of the summary, which ends its first line, the explanation, the details, and
	// the advice.
	summary, details, advice string

	report       linearizability.Report      // of a model with a specification
	history      linearizability.History     // of the report
	because      linearizability.Explanation // of a violation, if there is one
	transactions *transactions.Report
}

// Weaker is the verdict on a weaker promise, after a violation of the one that was checked.
type Weaker struct {
	Flag    string `json:"flag"` // that checks it
	Verdict string `json:"verdict"`
}

// Explanation explains a violation. Its operations are written as in Core.
type Explanation struct {
	Text    string            `json:"text"`
	Wrong   json.RawMessage   `json:"wrong"`
	Instead []json.RawMessage `json:"instead"`
	Because []json.RawMessage `json:"because"`
	// Failed is an operation that accounts for the wrong answer, although it was reported as failed.
	Failed json.RawMessage `json:"failed,omitempty"`
}

// Anomaly is a transactions.Anomaly or a promise.Anomaly in the output of --json.
type Anomaly struct {
	Name  string `json:"name"`
	Also  string `json:"also,omitempty"`
	Count int    `json:"count,omitempty"`
	// Lines are those of the transactions, or 0 for the initial state. In a cycle, each
	// comes before the next one.
	Lines   []int    `json:"lines"`
	Edges   []string `json:"edges"`
	Reasons []string `json:"reasons"`
	Text    string   `json:"text"`
}

func (j *job) newResult(operations, unknown int) *Result {
	return &Result{
		Model: j.model.name, Promise: cmp.Or(j.model.promise, adjectives[j.Consistency]), Judge: linearizability.JudgeMonitor.String(),
		Operations: operations, Unknown: unknown, Unit: "operation", Core: []json.RawMessage{},
	}
}

// adjectives are the promises of --consistency.
var adjectives = map[string]string{linearizable: "linearizable", "sequential": "sequentially consistent"}

// setVerdict sets the verdict with its reason in one line, and the lines below.
func (r *Result) setVerdict(v linearizability.Verdict, summary, details string) {
	r.Outcome, r.Verdict = v, v.String()
	r.summary, r.details = summary, details
}

// unexaminedPrefix comes before what an ok leaves open.
const unexaminedPrefix = "as far as clients looked; "

// setUnexamined says what an ok leaves open, if anything.
func (r *Result) setUnexamined(text string) {
	if r.Outcome == linearizability.VerdictOK && text != "" {
		r.summary, r.Unexamined = unexaminedPrefix+text, text
	}
}

// withhold makes the verdict unknown, because something in the file was not examined.
func (r *Result) withhold(reason string) {
	rest := "Apart from that, no violation was found.\n"
	if r.Outcome == linearizability.VerdictViolation {
		rest = "Without it, the history would be a violation.\n"
	}
	if r.Outcome != linearizability.VerdictUnknown {
		r.setVerdict(linearizability.VerdictUnknown, reason, rest)
		r.Core = r.Core[:0]
		r.Explanation = nil
		r.Anomalies = nil
		r.Weaker = nil
		r.Hint = ""
		r.Unexamined = ""
		r.advice = ""
	}
}

// noResponse is the result if there is nothing to check.
func (r *Result) noResponse() *Result {
	r.setVerdict(linearizability.VerdictUnknown, "no operation was answered", "")
	return r
}

// complete puts the text together. Its first line always says which promise was checked.
func (r *Result) complete() {
	var text strings.Builder
	qualifier := map[linearizability.Verdict]string{linearizability.VerdictViolation: "not ", linearizability.VerdictUnknown: "can't tell whether "}[r.Outcome]
	fmt.Fprintf(&text, "%s: %s%s (%s)", r.Verdict, qualifier, r.Promise, r.Model)
	if r.summary != "" {
		text.WriteString(": " + r.summary)
	}
	text.WriteString("\n")
	if r.Explanation != nil && len(r.Anomalies) == 0 {
		text.WriteString(r.Explanation.Text + "\n")
	}
	text.WriteString(r.details)
	for _, note := range r.Notes {
		text.WriteString(note + "\n")
	}
	text.WriteString(r.advice)
	if r.Hint != "" {
		text.WriteString(r.Hint + "\n")
	}
	r.Text = printable(text.String())
	if r.Outcome == linearizability.VerdictUnknown {
		r.Reason = r.summary
	}
}

// printable replaces characters that would control a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func (r *Result) setCore(core linearizability.History) error {
	lines, err := linearizability.Lines(core)
	r.Core = append(r.Core, lines...)
	return err
}

// setReport sets the verdict with its reasons.
func (r *Result) setReport(report linearizability.Report, e linearizability.Explanation) error {
	r.report = report
	r.because = e
	r.Judge = report.Judge.String()
	r.Agreed, r.OverBudget = report.Agreed, report.OverBudget
	r.setVerdict(report.Verdict, report.Summary(), report.Details())
	if err := r.setCore(report.Core); err != nil {
		return err
	}
	text := e.String()
	if text == "" {
		return nil
	}
	named := append(linearizability.History{e.Wrong}, e.Because...)
	if e.Failed.Outcome != 0 {
		named = append(named, e.Failed)
	}
	lines, err := linearizability.Lines(named)
	if err != nil {
		return err
	}
	shown := Explanation{Wrong: lines[0], Because: lines[1 : 1+len(e.Because)]}
	if e.Failed.Outcome != 0 {
		shown.Failed = lines[len(lines)-1]
	}
	for _, answer := range e.Instead {
		shown.Instead = append(shown.Instead, json.RawMessage(answer))
	}
	r.setExplanation(text, shown)
	return nil
}

// setExplanation adds an explanation, whose text comes below the verdict.
func (r *Result) setExplanation(text string, e Explanation) {
	r.Explanation = e.withText(text)
}

// withText completes an explanation. Its lists are never null in JSON.
func (e Explanation) withText(text string) *Explanation {
	e.Text = text
	e.Instead = append([]json.RawMessage{}, e.Instead...)
	e.Because = append([]json.RawMessage{}, e.Because...)
	return &e
}
