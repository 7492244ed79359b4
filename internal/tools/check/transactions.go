package check

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
	"quorumlab/transactions"
)

func (j *job) checkTransactions() (*Result, error) {
	level, err := transactions.ParseLevel(j.Consistency)
	if err != nil {
		return nil, fmt.Errorf("--consistency: %w", err)
	}
	h, err := j.file.Transactions(j.model.name)
	if err != nil {
		return nil, j.fileError(err)
	}
	read := &histories.File{Transactions: h.History, Lines: h.Lines}
	r := j.newResult(len(read.Transactions), 0)
	r.Unit, r.Promise = "transaction", level.String()
	completed := false
	for i := range read.Transactions {
		completed = completed || read.Transactions[i].Outcome == linearizability.OutcomeOK
		if read.Transactions[i].Outcome == linearizability.OutcomeUnknown {
			r.Unknown++
		}
	}
	states, source, err := j.initialStates()
	if err != nil {
		return nil, err
	}
	done := j.Working(fmt.Sprintf("checking %d transactions", r.Operations))
	start := time.Now()
	report, err := j.checkLevel(*read, states, level, j.Timeout)
	done()
	if err != nil && len(states) > 0 {
		err = fmt.Errorf("%s: %w", source, read.AtLine(err))
	}
	if err != nil {
		return nil, j.fileError(read.AtLine(err))
	}
	report.Lines, report.Names = append(read.Lines, 0), h.Names
	j.useFileTerms(&report, h)
	r.setVerdict(report.Verdict, report.Reason(), report.Details())
	r.setUnexamined(report.Unexamined)
	r.Seconds = time.Since(start).Seconds()
	r.Promise = report.Level.String()
	r.transactions = &report
	if j.model != bankModel {
		r.Consistency = level.String()
	}
	if !completed {
		return r.noResponse(), nil
	}
	if j.model == bankModel && len(states) == 0 && r.Outcome != linearizability.VerdictUnknown {
		r.Notes = append(r.Notes, "The reads were compared only with each other. To check them against a known total, add --initial TOTAL")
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
	if j.model != bankModel && r.Outcome == linearizability.VerdictViolation && j.Consistency == linearizable {
		j.compareLevels(r, *read, states)
	}
	return r, nil
}

// useFileTerms rewrites the descriptions of process and real-time edges to use the file's own
// client names and time format.
func (j *job) useFileTerms(report *transactions.Report, read *historyfile.Transactions) {
	if len(report.Anomalies) == 0 {
		return
	}
	terms := linearizability.Report{Times: j.file.Times()}
	for _, a := range report.Anomalies {
		for i, kind := range a.Edges {
			next := (i + 1) % len(a.Edges)
			if max(a.Transactions[i], a.Transactions[next]) >= len(read.History) {
				continue // the edge involves the initial state
			}
			from, to := &read.History[a.Transactions[i]], &read.History[a.Transactions[next]]
			if name := read.Names[from.Client]; kind == "process" && name != "" {
				a.Reasons[i] = fmt.Sprintf("client %s called T%d after T%d", name, next+1, i+1)
			} else if kind == "realtime" {
				a.Reasons[i] = fmt.Sprintf("T%d returned at %s, before T%d was called at %s", i+1, terms.Time(from.Return), next+1, terms.Time(to.Call))
			}
		}
	}
}

// checkLevel checks a transaction history against an isolation level, starting from the given
// initial states, if any.
func (j *job) checkLevel(read histories.File, states []histories.Initial, level transactions.Level, timeout time.Duration) (transactions.Report, error) {
	if j.model == bankModel {
		total, err := histories.Total(states)
		if err != nil {
			return transactions.Report{}, err
		}
		return transactions.CheckBank(read.Transactions, total)
	}
	read.Transactions = slices.Clip(read.Transactions)
	if err := read.BeginTransactions(states); err != nil {
		return transactions.Report{}, err
	}
	return transactions.Check(read.Transactions, level, timeout)
}
