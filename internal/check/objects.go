package check

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/shell"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkObjects checks a history of operations on objects. It reads the file unless it has been read.
func (j *job) checkObjects(read *histories.File) (r *Result, err error) {
	if read == nil {
		if read, err = j.readHistory(); err != nil {
			return nil, err
		}
	}
	if j.model.hasRegisters() && hasAppend(slices.Values(read.History)) {
		j.model = textModel
	}
	if j.model == textModel {
		read.ToText()
	}
	r = j.newResult(len(read.History), 0)
	r.recorded = read.History
	if err := j.addInitial(read); err != nil {
		return nil, err
	}
	for _, op := range read.History {
		if op.Outcome == linearizability.OutcomeUnknown {
			r.Unknown++
		}
	}
	j.annotations = append(j.annotations, read.Annotations...)
	if len(j.annotations) > 0 && !slices.ContainsFunc(j.annotations, overlaps(read.History)) {
		j.Note("--annotations: none is in the time range of the history; do both use the same unit?")
	}
	done := j.Working(fmt.Sprintf("checking %d operations", r.Operations))
	start := time.Now()
	if j.model == totalQueueModel {
		err = r.checkTotalQueue(read.History)
	} else {
		err = j.checkOrder(r, read)
	}
	r.Seconds = time.Since(start).Seconds()
	if err == nil && r.Outcome == linearizability.VerdictViolation && j.Initial == "" && len(read.Initial) == 0 {
		j.suggestFlag(r, read)
	}
	done()
	switch {
	case errors.Is(err, linearizability.ErrCertificate): // not a fault of the file
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%s: %w", j.path, read.AtLine(err))
	case j.Out == "" || r.Outcome != linearizability.VerdictViolation:
		return r, nil
	}
	return r, j.writeCore(r, read.History)
}

// checkOrder checks whether a history is linearizable, or sequentially consistent.
func (j *job) checkOrder(r *Result, read *histories.File) error {
	report, err := consistencies[j.Consistency](j.model.spec(), read.History, j.Timeout)
	if err != nil {
		return err
	}
	report.Names = read.Names
	if err := r.setReport(report); err != nil || j.model != logModel || report.Verdict != linearizability.VerdictViolation {
		return err
	}
	known, err := linearizability.CheckLog(read.History)
	if err != nil {
		return err
	}
	if _, kinds, _ := strings.Cut(known.String(), "\n"); kinds != "" { // without the verdict
		r.Text += "\nKnown kinds of log errors:\n" + kinds
	}
	return nil
}

// suggestFlag adds a hint if the history is correct with an initial state, or with additions
// that return the new value. Both are common reasons for a violation that is none.
func (j *job) suggestFlag(r *Result, read *histories.File) {
	if j.model.spec == nil {
		return
	}
	for _, s := range read.Suggestions(j.model.name) {
		report, err := consistencies[j.Consistency](j.model.spec(), s.History, j.Timeout)
		if err == nil && report.Verdict == linearizability.VerdictOK {
			r.Hint = fmt.Sprintf("It would be correct if %s. In that case, add %s", s.If, shell.Line(s.Flag...))
			r.Text += r.Hint + "\n"
			return
		}
	}
}

// checkTotalQueue checks that no message is lost or made up.
func (r *Result) checkTotalQueue(h linearizability.History) error {
	total, err := linearizability.CheckTotalQueue(h)
	if err != nil {
		return err
	}
	r.setVerdict(total.Verdict(), total.String())
	core := totalQueueCore(h, total)
	if err := r.setCore(core); err != nil || len(core) == 0 {
		return err
	}
	r.setExplanation(explainMessage(core[0]), Explanation{Wrong: r.Core[0]})
	return nil
}

// totalQueueCore returns the enqueues of lost messages and the dequeues of unexpected ones.
func totalQueueCore(h linearizability.History, total linearizability.TotalQueue) linearizability.History {
	lost, unexpected := make(map[linearizability.Message]bool), make(map[linearizability.Message]bool)
	for _, m := range total.Lost {
		lost[m] = true
	}
	for _, m := range total.Unexpected {
		unexpected[m] = true
	}
	var core linearizability.History
	for _, op := range h {
		if op.Outcome != linearizability.OutcomeOK {
			continue
		}
		enqueue, isEnqueue := op.Input.(linearizability.Enqueue)
		value, isValue := op.Output.(string)
		if isEnqueue && lost[linearizability.Message{Key: op.Key, Value: enqueue.Value}] ||
			isValue && unexpected[linearizability.Message{Key: op.Key, Value: value}] {
			core = append(core, op)
		}
	}
	return core
}

// explainMessage says why an operation shows that a queue lost or invented a message.
func explainMessage(op linearizability.Operation) string {
	if _, enqueues := op.Input.(linearizability.Enqueue); enqueues {
		return fmt.Sprintf("The %v of client %d was acknowledged at %d, but no dequeue returned the message.", op.Input, op.Client, op.Return)
	}
	return fmt.Sprintf("The dequeue of client %d returned %s at %d, but no operation enqueued it.", op.Client, op.Answer(), op.Return)
}
