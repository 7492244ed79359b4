package check

import (
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"time"

	"quorumlab/internal/history/historyfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkLong checks a long history without creating a History. It returns nil if the history
// needs one.
func (j *job) checkLong() *Result {
	supported := (j.model == nil || j.model.spec != nil) && j.Consistency == linearizable && j.Timeout > 0 &&
		j.Out == "" && j.Annotations == "" && len(j.Operations) == 0 && !j.HasInitial && !j.needsPorcupine()
	if !supported {
		return nil
	}
	in := j.openLong()
	if in == nil {
		return nil
	}
	defer in.Close()
	if j.model == nil || j.model.hasRegisters() {
		if r := j.checkStreaming(in); r != nil {
			return r
		}
		if _, err := in.Seek(0, io.SeekStart); err != nil {
			return nil
		}
	}
	return j.checkCompact(in)
}

// openLong opens the file if it is long and can be read again. Otherwise it returns nil.
func (j *job) openLong() *os.File {
	if info, err := os.Stat(j.path); err != nil || !info.Mode().IsRegular() || info.Size() < j.LongFile {
		return nil
	}
	in, _ := os.Open(j.path) // The usual way reports the error.
	return in
}

// readLongTransactions reads a long history of transactions without keeping its text, and returns
// its model. It returns nil if the history needs the usual way.
func (j *job) readLongTransactions() *model {
	if j.model != nil && j.model.family != transactionFamily || len(j.Operations) > 0 {
		return nil
	}
	in := j.openLong()
	if in == nil {
		return nil
	}
	defer in.Close()
	file, name := historyfile.ReadRegularTransactions(in)
	if file == nil || j.model != nil && j.model.name != name {
		return nil
	}
	j.file = file
	return modelNamed(name)
}

var completedLine = regexp.MustCompile(`"outcome"\s*:\s*"ok"`)

// checkStreaming checks a history of registers while reading it. It can only prove that the
// history is linearizable, and returns nil otherwise.
func (j *job) checkStreaming(in io.Reader) *Result {
	start := time.Now()
	text, err := historyfile.Unpack(in)
	if err != nil {
		return nil
	}
	if beginning, _ := text.Peek(text.Size()); !completedLine.Match(beginning) {
		return nil // Nothing may have been answered, which QuickCheck doesn't tell.
	}
	quick := linearizability.QuickCheck(text)
	switch {
	case !quick.Linearizable:
		return nil
	case quick.Keyed:
		j.useModel(kvModel)
	default:
		j.useModel(registerModel)
	}
	ok := linearizability.Report{Verdict: linearizability.VerdictOK, Judge: linearizability.JudgeMonitor}
	return j.newResult(quick.Operations, quick.Unknown).finish(ok, start)
}

// checkCompact checks a history of any model in its compact form.
func (j *job) checkCompact(in io.Reader) *Result {
	var err error
	// Garbage is cheap to collect here, because the history has no pointers.
	defer debug.SetGCPercent(debug.SetGCPercent(10))
	h := histories.ReadCompact(in)
	if h == nil || !hasResponse(h) || isOldQueueRun(h.All()) {
		return nil
	}
	m := j.model
	if m == nil {
		if m, err = modelOf(h.All()); err != nil {
			return nil
		}
	}
	start := time.Now()
	report, err := h.Check(m.spec(), j.Timeout)
	if err != nil || report.Verdict == linearizability.VerdictViolation && needsMore(m, report) {
		return nil
	}
	j.useModel(m)
	return j.newResult(h.Len(), h.Unknown()).finish(report, start)
}

// hasResponse reports whether an operation was answered, other than an addition without a value.
func hasResponse(h *linearizability.Compact) bool {
	for op := range h.All() {
		if _, adds := op.Input.(linearizability.Add); isCompleted(op) && (!adds || op.Output != nil) {
			return true
		}
	}
	return false
}

// finish returns the result with a report, or nil if the report can't be shown.
func (r *Result) finish(report linearizability.Report, start time.Time) *Result {
	if r.setReport(report, report.Explain()) != nil {
		return nil
	}
	r.Seconds = time.Since(start).Seconds()
	r.complete()
	return r
}

// needsMore reports whether there may be more to say about a violation than the report does:
// whether a weaker promise holds, or a hint as in suggestFlag.
func needsMore(m *model, report linearizability.Report) bool {
	if m == logModel || m == counterModel {
		return true
	}
	// If the history is correct with an initial state, so is the core. It then contains a read of
	// that state, or a swap that failed because of it.
	swaps := func(op linearizability.Operation) bool {
		_, is := op.Input.(linearizability.CompareAndSwap)
		return is
	}
	return slices.ContainsFunc(report.Core, swaps) || len(histories.File{History: report.Core}.Suggestions(m.name)) > 0
}
