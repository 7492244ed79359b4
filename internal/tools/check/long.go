package check

import (
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"time"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkLong checks a large file without building a full History in memory. It returns nil if it
// cannot produce a result, in which case the caller must load the whole history and check it in the
// usual way.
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

// openLong opens the history file if it is a regular file of at least LongFile bytes. Otherwise it
// returns nil. Only a regular file can be read a second time.
func (j *job) openLong() *os.File {
	if info, err := os.Stat(j.path); err != nil || !info.Mode().IsRegular() || info.Size() < j.LongFile {
		return nil
	}
	in, _ := os.Open(j.path) // On failure, the general reader reports the error.
	return in
}

// readLongTransactions reads a large transaction history without retaining its source text, and
// returns the history's model. It returns nil if the caller must instead load the file in the usual
// way.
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

// checkStreaming checks a register history while reading it. It can only prove that the history is
// linearizable, and returns nil in every other case.
func (j *job) checkStreaming(in io.Reader) *Result {
	start := time.Now()
	text, err := historyfile.Unpack(in)
	if err != nil {
		return nil
	}
	if beginning, _ := text.Peek(text.Size()); !completedLine.Match(beginning) {
		// The history may contain no completed operations, which QuickCheck would not report.
		return nil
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

// checkCompact checks a history using a memory-efficient representation. It returns nil if it
// cannot produce a result, in which case the caller must load the file in the usual way.
func (j *job) checkCompact(in io.Reader) *Result {
	var err error
	// Frequent garbage collection is cheap here, because a compact history contains no pointers.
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

// hasResponse reports whether h contains a completed operation, not counting counter increments
// that returned no value.
func hasResponse(h *linearizability.Compact) bool {
	for op := range h.All() {
		if _, adds := op.Input.(linearizability.Add); isCompleted(op) && (!adds || op.Output != nil) {
			return true
		}
	}
	return false
}

// finish fills in r from report and returns r. It returns nil if the report cannot be encoded.
func (r *Result) finish(report linearizability.Report, start time.Time) *Result {
	if r.setReport(report, report.Explain()) != nil {
		return nil
	}
	r.Seconds = time.Since(start).Seconds()
	r.complete()
	return r
}

// needsMore reports whether a violation found by the low-memory checker is worth rechecking with
// the full history loaded. That can add information, such as a weaker guarantee that holds or a
// flag that would make the history valid.
func needsMore(m *model, report linearizability.Report) bool {
	if m == logModel || m == counterModel {
		return true
	}
	// If an initial state would make the history valid, it would also make report.Core valid, which
	// is the subset of operations that proves the violation. That subset then contains either a
	// read of the initial state or a compare-and-swap that failed because of that state.
	swaps := func(op linearizability.Operation) bool {
		_, is := op.Input.(linearizability.CompareAndSwap)
		return is
	}
	return slices.ContainsFunc(report.Core, swaps) || len(histories.File{History: report.Core}.Suggestions(m.name)) > 0
}
