package check

import (
	"encoding/json"
	"strings"

	"quorumlab/linearizability"
)

// Result is the result of check, as --json prints it. Fields are added over time and never
// renamed.
type Result struct {
	Verdict    string  `json:"verdict"` // "ok", "violation" or "unknown"
	Model      string  `json:"model"`
	Judge      string  `json:"judge"` // "monitor" or "porcupine"; "search" if it is for sequential consistency
	Operations int     `json:"operations"`
	Unknown    int     `json:"unknown"` // operations of unknown outcome
	Seconds    float64 `json:"seconds"`
	// Core are the operations that prove the violation, as in the file. For a counter or a log,
	// answers may be lower than in the file, as if the omitted operations had not happened.
	Core []json.RawMessage `json:"core"`
	// Explanation says which answer is wrong. It may be missing.
	Explanation *Explanation `json:"explanation,omitempty"`
	// Consistency is the level that transactions were checked against, and Anomalies are
	// those that they show.
	Consistency string    `json:"consistency,omitempty"`
	Anomalies   []Anomaly `json:"anomalies,omitempty"`
	// Hint is a flag with which the history would be correct.
	Hint string `json:"hint,omitempty"`

	Outcome linearizability.Verdict `json:"-"` // Verdict as a value
	Text    string                  `json:"-"` // the verdict and its reasons, for people
	Unit    string                  `json:"-"` // what Operations counts
	Written []string                `json:"-"` // paths in the folder Out; the first is the best to read

	report   linearizability.Report      // of a model with a specification
	recorded linearizability.History     // as in the file, without an initial state
	because  linearizability.Explanation // of a violation, if there is one
}

// Explanation explains a violation. Wrong and Because are as in Core.
type Explanation struct {
	Text    string            `json:"text"`
	Wrong   json.RawMessage   `json:"wrong"`
	Instead []json.RawMessage `json:"instead"`
	Because []json.RawMessage `json:"because"`
}

// Anomaly is a transactions.Anomaly in the output of --json.
type Anomaly struct {
	Name string `json:"name"`
	Also string `json:"also,omitempty"`
	// Lines are those of the transactions, or 0 for the initial state. In a cycle, each
	// comes before the next one.
	Lines   []int    `json:"lines"`
	Edges   []string `json:"edges"`
	Reasons []string `json:"reasons"`
	Text    string   `json:"text"`
}

func (j *job) newResult(operations, unknown int) *Result {
	return &Result{
		Model: j.model.name, Judge: linearizability.JudgeMonitor.String(),
		Operations: operations, Unknown: unknown, Unit: "operations", Core: []json.RawMessage{},
	}
}

func (r *Result) setVerdict(v linearizability.Verdict, text string) {
	r.Outcome, r.Verdict, r.Text = v, v.String(), text
}

func (r *Result) setCore(core linearizability.History) error {
	lines, err := linearizability.Lines(core)
	r.Core = append(r.Core, lines...)
	return err
}

// setReport sets the verdict with its reasons.
func (r *Result) setReport(report linearizability.Report) error {
	r.report, r.Judge = report, report.Judge.String()
	r.setVerdict(report.Verdict, report.String())
	if err := r.setCore(report.Core); err != nil {
		return err
	}
	e := report.Explain()
	if r.Model == logModel.name && e.Wrong.Outcome != 0 {
		e = e.InLog(r.recorded)
	}
	r.because = e
	text := e.String()
	if text == "" {
		return nil
	}
	lines, err := linearizability.Lines(append(linearizability.History{e.Wrong}, e.Because...))
	if err != nil {
		return err
	}
	shown := Explanation{Wrong: lines[0], Because: lines[1:]}
	for _, answer := range e.Instead {
		shown.Instead = append(shown.Instead, json.RawMessage(answer))
	}
	r.setExplanation(text, shown)
	return nil
}

// setExplanation adds an explanation, whose text comes below the verdict.
func (r *Result) setExplanation(text string, e Explanation) {
	r.Explanation = e.withText(text)
	verdict, rest, _ := strings.Cut(r.Text, "\n")
	r.Text = verdict + "\n" + text + "\n" + rest
}

// withText completes an explanation. Its lists are never null in JSON.
func (e Explanation) withText(text string) *Explanation {
	return &Explanation{text, e.Wrong, append([]json.RawMessage{}, e.Instead...), append([]json.RawMessage{}, e.Because...)}
}
