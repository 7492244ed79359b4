package check

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkObjects checks a history of operations on objects such as registers, counters and queues.
func (j *job) checkObjects() (*Result, error) {
	objects, err := j.file.Objects()
	if err != nil {
		return nil, j.fileError(err)
	}
	if j.model.hasRegisters() && hasAppend(slices.Values(objects.History)) {
		j.model = textModel
	}
	read := &histories.File{History: objects.History, Lines: objects.Lines, Names: maps.Clone(objects.Names)}
	if j.model == textModel {
		read.ToText()
	}
	r := j.newResult(len(read.History), 0)
	for _, op := range read.History {
		j.initialClient = max(j.initialClient, op.Client+1)
	}
	if err := j.addInitial(read); err != nil {
		return nil, err
	}
	j.addZeroValue(r, read)
	for _, op := range read.History {
		if op.Outcome == linearizability.OutcomeUnknown {
			r.Unknown++
		}
	}
	if objects.Split {
		r.Operations, r.Unknown, _ = j.file.Count() // Count cannot fail, because the file has already been parsed.
	}
	j.addAnnotations(read.History)
	defer j.Working(fmt.Sprintf("checking %d operations", r.Operations))()
	start := time.Now()
	switch {
	case j.model == totalQueueModel:
		err = j.checkTotalQueue(r, read)
	case isOldQueueRun(slices.Values(read.History)):
		err = j.checkOldQueueRun(r, read, objects)
	default:
		err = j.checkOrder(r, read, objects)
	}
	r.Seconds = time.Since(start).Seconds()
	switch {
	case errors.Is(err, linearizability.ErrCertificate): // an internal checker error, not a problem with the file
		return nil, err
	case err != nil:
		return nil, j.fileError(read.AtLine(err))
	case !slices.ContainsFunc(objects.History, isCompleted):
		return r.noResponse(), nil
	case j.Model == "" && j.model == counterModel && hasOnlyIncompleteReads(objects.History):
		r.withhold("no read received a response, so the history could be of either a counter or a set")
	case r.Outcome == linearizability.VerdictOK && j.model != totalQueueModel:
		j.checkRest(r, read, objects)
	case r.Outcome == linearizability.VerdictViolation && j.model != totalQueueModel:
		j.checkAlternatives(r, read, objects)
	case r.Outcome == linearizability.VerdictUnknown:
		j.compareWeaker(r)
	}
	return r, nil
}

// hasOnlyIncompleteReads reports whether h contains reads, but no operation that returned a value.
func hasOnlyIncompleteReads(h linearizability.History) bool {
	return slices.ContainsFunc(h, func(op linearizability.Operation) bool { return op.Input == linearizability.Read{} }) &&
		!slices.ContainsFunc(h, func(op linearizability.Operation) bool { return isCompleted(op) && op.Output != nil })
}

// addAnnotations appends the annotations from the history file to those from the --annotations
// flag. It warns if none of the flag's annotations overlaps the history.
func (j *job) addAnnotations(h linearizability.History) {
	if len(j.annotations) > 0 && !slices.ContainsFunc(j.annotations, overlaps(h)) {
		j.Note("--annotations: no annotation falls within the history's time range; do both files use the same time unit?")
	}
	j.annotations = append(j.annotations, j.file.Annotations...)
}

// check checks h for linearizability or sequential consistency, as selected by the options.
func (j *job) check(h linearizability.History) (linearizability.Report, error) {
	check := consistencies[j.Consistency]
	if j.Consistency == linearizable {
		check = j.Checker.Check
	}
	if j.model != versionedModel {
		return check(j.model.spec().WithInitialClient(j.initialClient), h, j.Timeout)
	}
	missingKey := consistency.PutWrongVersion
	if slices.ContainsFunc(h, func(op linearizability.Operation) bool { return op.Output == consistency.PutNoKey }) {
		missingKey = consistency.PutNoKey
	}
	return check(consistency.VersionedKV(missingKey), h, j.Timeout)
}

// verdict checks a modified copy of the history and returns only the verdict.
func (j *job) verdict(h linearizability.History) linearizability.Verdict {
	report, _ := j.check(h) // On error, the verdict is unknown.
	return report.Verdict
}

// checkOrder checks the history and stores the result in r. It explains a violation using the
// file's own client names and time format.
func (j *job) checkOrder(r *Result, read *histories.File, objects *historyfile.Objects) error {
	report, err := j.check(read.History)
	if err != nil {
		return err
	}
	report.Names = read.Names
	r.history = read.History
	if report.Verdict != linearizability.VerdictViolation {
		if j.model == counterModel && j.Out != "" {
			report, _, _ = report.WithIncrements(linearizability.Explanation{}, nil, objects.Increments())
		}
		return r.setReport(report, linearizability.Explanation{})
	}
	report.Times = j.file.Times()
	e := report.Explain()
	if j.model == logModel && e.Wrong.Outcome != 0 {
		e = e.InLog(read.History)
	}
	if j.model == counterModel {
		report, e, r.history = report.WithIncrements(e, read.History, objects.Increments())
	}
	incomplete := func(op linearizability.Operation) bool { return op.Outcome == linearizability.OutcomeUnknown }
	if !report.Renumbered && slices.ContainsFunc(report.Core, incomplete) {
		r.Notes = append(r.Notes, "An operation shown as \"open\" had not yet received a response when the violation occurred.")
	}
	if objects.Split {
		r.Notes = append(r.Notes, "An operation on multiple values is shown as a separate operation for each value.")
	}
	if j.model != logModel && j.hasInitial() {
		r.Notes = append(r.Notes, "The first line counts the operations that set the initial state, but the total below does not.")
	}
	if j.model == logModel && j.hasInitial() {
		r.Notes = append(r.Notes, "The offsets above are relative to the initial offset.")
	}
	if err := r.setReport(report, e); err != nil || !report.Renumbered {
		return err
	}
	r.showOriginals()
	return nil
}

// showOriginals makes the text report show the operations that prove a violation exactly as they
// appear in the file. For a counter or log, the checker renumbers their responses as if the other
// operations had never happened. The JSON output keeps the renumbered operations, because they must
// form a violation on their own.
func (r *Result) showOriginals() {
	inCore := make(map[[2]int64]bool)
	for _, op := range r.report.Core {
		inCore[[2]int64{int64(op.Client), op.Call}] = true
	}
	core := slices.DeleteFunc(slices.Clone(r.history), func(op linearizability.Operation) bool {
		return op.Key != r.report.Key || !inCore[[2]int64{int64(op.Client), op.Call}]
	})
	slices.SortStableFunc(core, func(a, b linearizability.Operation) int { return cmp.Compare(a.Call, b.Call) })
	r.report.Core = core
	r.report.Renumbered = false
	r.report.Order = nil
	r.setVerdict(r.Outcome, "no ordering of the operations explains the responses below", r.report.Details())
	if r.report.Key != "" {
		r.summary = fmt.Sprintf("key %q: %s", r.report.Key, r.summary)
	}
	if r.because.OfCore { // The explanation refers to the renumbered responses, so drop it.
		r.because, r.Explanation = linearizability.Explanation{}, nil
	}
}

// checkRest runs additional checks on a history that satisfies its model. They cover information in
// the file that the model does not represent, such as consumer positions and the order of messages
// in a queue drain.
func (j *job) checkRest(r *Result, read *histories.File, objects *historyfile.Objects) {
	switch {
	case objects.Split && j.Consistency != linearizable:
		r.withhold("the order of a client's multi-value operations cannot be checked; remove --consistency")
	case j.model == logModel:
		j.checkConsumers(r, objects)
	case objects.Weakened != "":
		r.withhold(objects.Weakened)
	default:
		checkDrains(r, read, objects.Drains)
	}
}

// checkAlternatives looks for other interpretations of the file under which an invalid history
// would be valid, and adds hints about them to r.
func (j *job) checkAlternatives(r *Result, read *histories.File, objects *historyfile.Objects) {
	if len(objects.Doubtful) > 0 {
		h := slices.Clone(read.History)
		for _, i := range objects.Doubtful {
			h[i].Outcome, h[i].Output = linearizability.OutcomeUnknown, nil
		}
		if j.verdict(h) != linearizability.VerdictViolation {
			r.withhold("the page does not distinguish an empty response from a timeout; save Porcupine's operations as JSON instead")
			r.details = "If all of them are empty responses, the history contains a violation.\n"
			return
		}
	}
	if j.model == leasedQueueModel {
		suggestExpiries(r, read.History)
	}
	if !j.hasInitial() {
		j.suggestFlag(r, read)
	}
	j.compareWeaker(r)
}
