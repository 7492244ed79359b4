package check

import (
	"fmt"
	"time"

	"quorumlab/internal/shell"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
	"quorumlab/transactions"
)

func (j *job) checkTransactions() (*Result, error) {
	level, err := transactions.ParseLevel(j.Consistency)
	if err != nil {
		return nil, fmt.Errorf("--consistency: %w", err)
	}
	read, err := j.readHistory()
	if err != nil {
		return nil, err
	}
	r := j.newResult(len(read.Transactions), 0)
	r.Unit = "transactions"
	for i := range read.Transactions {
		if read.Transactions[i].Outcome == linearizability.OutcomeUnknown {
			r.Unknown++
		}
	}
	states, source, err := j.initialStates(read)
	if err != nil {
		return nil, err
	}
	done := j.Working(fmt.Sprintf("checking %d transactions", r.Operations))
	start := time.Now()
	report, err := j.checkLevel(read, states, level)
	done()
	if err != nil && len(states) > 0 {
		err = fmt.Errorf("%s: %w", source, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.path, read.AtLine(err))
	}
	report.Lines = append(read.Lines, 0)
	r.setVerdict(report.Verdict, report.String())
	r.Seconds = time.Since(start).Seconds()
	if j.model != bankModel {
		r.Consistency = level.String()
	}
	for _, a := range report.Anomalies {
		shown := Anomaly{Name: a.Name, Also: a.Also, Lines: []int{}, Edges: append([]string{}, a.Edges...), Reasons: a.Reasons, Text: report.Describe(a)}
		for _, t := range a.Transactions {
			shown.Lines = append(shown.Lines, report.Lines[t])
		}
		r.Anomalies = append(r.Anomalies, shown)
	}
	if len(report.Anomalies) > 0 {
		r.Explanation = Explanation{}.withText(r.Anomalies[0].Text)
	}
	if j.model == rwRegisterModel && r.Outcome == linearizability.VerdictViolation && len(states) == 0 {
		j.suggestInitial(r, *read, level)
	}
	if j.Out == "" || r.Outcome != linearizability.VerdictViolation {
		return r, nil
	}
	return r, j.writeCycles(r, report)
}

// checkLevel checks a history with an initial state, which may be empty.
func (j *job) checkLevel(read *histories.File, states []histories.Initial, level transactions.Level) (transactions.Report, error) {
	if j.model == bankModel {
		total, err := histories.Total(states)
		if err != nil {
			return transactions.Report{}, err
		}
		return transactions.CheckBank(read.Transactions, total)
	}
	if err := read.BeginTransactions(states); err != nil {
		return transactions.Report{}, err
	}
	return transactions.Check(read.Transactions, level, j.Timeout)
}

// suggestInitial adds a hint if the history is correct with an initial state.
func (j *job) suggestInitial(r *Result, read histories.File, level transactions.Level) {
	states, text := read.UnwrittenValues()
	if len(states) == 0 {
		return
	}
	if report, err := j.checkLevel(&read, states, level); err == nil && report.Verdict == linearizability.VerdictOK {
		r.Hint = fmt.Sprintf("It would be correct if the store held these values before. In that case, add %s", shell.Line("--initial", text))
		r.Text += "\n" + r.Hint + "\n"
	}
}
