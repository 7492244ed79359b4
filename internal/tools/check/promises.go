package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
)

// checkPromise checks the history against one of the models in package promise, such as an
// eventually consistent set or unique IDs.
func (j *job) checkPromise() (*Result, error) {
	if j.hasInitial() && j.model != eventualSetModel && j.model != eventualCounterModel {
		return nil, fmt.Errorf("--initial: the %s model has no initial state; remove the flag", j.model.name)
	}
	return j.runPromise(func() (consistency.Report, error) { return j.reportOn(j.model) })
}

// runPromise applies the initial state to the file, runs check, and converts its report to a
// Result.
func (j *job) runPromise(check func() (consistency.Report, error)) (*Result, error) {
	operations, unknown, err := j.file.Count()
	if err != nil {
		return nil, j.fileError(err)
	}
	if err := j.addInitialToFile(); err != nil {
		return nil, err
	}
	r := j.newResult(operations, unknown)
	defer j.Working(fmt.Sprintf("checking %d operations", operations))()
	start := time.Now()
	report, err := check()
	if err != nil {
		return nil, j.fileError(err)
	}
	r.Seconds = time.Since(start).Seconds()
	if !j.file.HasAnswer() {
		return r.noResponse(), nil
	}
	j.setPromise(r, report)
	return r, nil
}

// addInitialToFile applies the initial state to the parsed history file, as the checkers for weak
// guarantees in package consistency require. Calls after the first have no effect.
func (j *job) addInitialToFile() error {
	if j.fileHasInitial {
		return nil
	}
	j.fileHasInitial = true
	states, source, err := j.initialStates()
	if err != nil {
		return err
	}
	var converted []historyfile.Initial
	for _, state := range states {
		converted = append(converted, historyfile.Initial(state))
	}
	if err := j.file.AddInitial(converted, j.model != eventualCounterModel && j.model != counterModel); err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	return nil
}

// reportOn checks the history against m, which must be one of the models in package promise, such
// as an eventually consistent set or unique IDs.
func (j *job) reportOn(m *model) (consistency.Report, error) {
	switch m {
	case eventualSetModel:
		h, err := j.file.Sets()
		return consistency.EventualSet(h), err
	case eventualCounterModel:
		h, err := j.file.Counters()
		return consistency.EventualCounter(h), err
	case uniqueIDsModel:
		h, err := j.file.Requests("generate")
		return consistency.UniqueIDs(h), err
	case echoModel:
		h, err := j.file.Requests("echo")
		return consistency.Echo(h), err
	}
	h, err := j.file.Logs()
	report := consistency.Kafka(h)
	endsWithPoll := len(h) > 0 && h[len(h)-1].Polled
	if report.Verdict == linearizability.VerdictOK && report.Unexamined != "" && endsWithPoll && !j.file.HasMarks() {
		report.Verdict = linearizability.VerdictUnknown
		report.Unexamined += ", and history.txt does not identify the final polls; check history.edn instead"
	}
	return report, err
}

// setPromise copies the verdict, anomalies and statistics from report to r.
func (j *job) setPromise(r *Result, report consistency.Report) {
	r.setVerdict(report.Verdict, report.Unexamined, "")
	r.setUnexamined(report.Unexamined)
	var kinds []string
	for _, a := range report.Anomalies {
		shown := Anomaly{Name: a.Name, Count: a.Count, Edges: []string{}, Reasons: []string{a.Text}, Text: a.Text}
		for _, i := range slices.Compact(slices.Sorted(slices.Values(a.Operations))) {
			line, record := j.file.Record(i)
			shown.Lines = append(shown.Lines, line)
			if len(r.Anomalies) == 0 {
				r.Core = append(r.Core, record)
			}
		}
		r.Anomalies, kinds = append(r.Anomalies, shown), append(kinds, fmt.Sprint(a.Count, " ", a.Name))
		r.details += fmt.Sprintf("%s: %s\n", a.Name, a.Text)
	}
	if len(kinds) > 0 {
		r.summary = strings.Join(kinds, ", ")
		r.setExplanation(report.Anomalies[0].Text, Explanation{})
	}
	var counts []string
	for _, c := range report.Counts {
		if r.Counts == nil {
			r.Counts = make(map[string]int)
		}
		r.Counts[c.Name], counts = c.Number, append(counts, fmt.Sprint(c.Name, " ", c.Number))
	}
	if len(counts) > 0 {
		r.details += strings.Join(counts, ", ") + "\n"
	}
	if len(report.StableLatencies) > 0 && j.file.Unit.Ticks > 0 {
		r.setLatencies(report.StableLatencies, j.file.Unit)
	}
}

// setLatencies computes quantiles of the time that elements of an eventually consistent set took to
// appear in every read, which Jepsen calls stable latencies. The latencies must be sorted.
func (r *Result) setLatencies(latencies []int64, unit historyfile.Unit) {
	r.StableLatencies, r.LatencyUnit = make(map[string]float64), unit.Name
	var texts []string
	for i, quantile := range []float64{0, 0.5, 0.95, 0.99, 1} {
		latency := float64(latencies[min(int(quantile*float64(len(latencies))), len(latencies)-1)]) / unit.Ticks
		r.StableLatencies[fmt.Sprint(quantile)] = latency
		texts = append(texts, []string{"min", "median", "95 %", "99 %", "max"}[i]+" "+strconv.FormatFloat(math.Round(latency*1e3)/1e3, 'f', -1, 64))
	}
	r.details += fmt.Sprintf("stable latencies in %s: %s\n", cmp.Or(unit.Name, "the file's time unit"), strings.Join(texts, ", "))
}

// compareWeaker checks the history against the weaker model that has the same operations, if there
// is such a model, and adds the verdict to r.
func (j *job) compareWeaker(r *Result) {
	var weaker *model
	for m, linearizable := range stronger {
		if linearizable == j.model {
			weaker = m
		}
	}
	if weaker == nil {
		return
	}
	dropped := j.file.Dropped
	// Restore Dropped, because converting the file for the weaker model may lose more information.
	defer func() { j.file.Dropped = dropped }()
	if j.model != logModel && j.addInitialToFile() != nil {
		return
	}
	report, err := j.reportOn(weaker)
	if err != nil || j.file.Dropped != dropped {
		return
	}
	r.Weaker = &Weaker{"--model " + weaker.name, report.Verdict.String()}
	switch report.Verdict {
	case linearizability.VerdictOK:
		r.summary = strings.TrimSuffix(fmt.Sprintf("the weaker %s model holds; %s", weaker.name, r.summary), "; ")
		holds := qualify(weaker.promise, report.Unexamined)
		r.advice = fmt.Sprintf("The history is %s. If that is all the service guarantees, use %s\n", holds, r.Weaker.Flag)
	case linearizability.VerdictViolation:
		r.advice = fmt.Sprintf("The history violates the weaker guarantee of %s:\n", r.Weaker.Flag)
		for _, a := range report.Anomalies {
			r.advice += fmt.Sprintf("  %s: %s\n", a.Name, a.Text)
		}
	default:
		r.advice = fmt.Sprintf("There is no verdict for the weaker guarantee of %s: %s.\n", r.Weaker.Flag, report.Unexamined)
	}
}

// checkSet checks the linearizability of a set history in which each read returns the whole set.
func (j *job) checkSet() (*Result, error) {
	var anomalies []consistency.Anomaly
	r, err := j.runPromise(func() (consistency.Report, error) {
		h, err := j.file.Sets()
		report := consistency.LinearizableSet(h)
		anomalies = report.Anomalies
		return report, err
	})
	if err != nil || r.Outcome != linearizability.VerdictViolation {
		return r, err
	}
	j.compareWeaker(r)
	if j.Out == "" {
		return r, nil
	}
	// The diagram shows only the operations on the element involved in the first anomaly.
	if objects, err := j.file.ObjectsOfElement(anomalies[0].Element); err == nil {
		if report, err := j.check(objects.History); err == nil {
			report.Names, report.Times = objects.Names, j.file.Times()
			r.report = report
			r.because = report.Explain()
			r.history = objects.History
			j.addAnnotations(r.history)
		}
	}
	return r, nil
}

// checkConsumers checks properties that the log model does not represent: the order of records
// within a poll or transaction, and consumer positions if the file records them. An anomaly changes
// the verdict to unknown.
func (j *job) checkConsumers(r *Result, objects *historyfile.Objects) {
	consumes := func(op linearizability.Operation) bool { return op.Input == linearizability.Consume{} }
	if !objects.Split && !slices.ContainsFunc(objects.History, consumes) {
		return
	}
	h, err := j.file.Logs()
	if err != nil {
		r.withhold("the order of records within polls was not checked: " + err.Error())
		return
	}
	for _, a := range consistency.Kafka(h).Anomalies {
		asked := len(h[a.Operations[len(a.Operations)-1]].From) > 0 && strings.Contains(a.Name, "poll")
		if objects.Split || asked || strings.HasPrefix(a.Name, "int-") {
			r.withhold("this model does not track consumer positions, but --model kafka finds the anomaly " + a.Name)
			r.details = a.Text + "\n"
			return
		}
	}
}
