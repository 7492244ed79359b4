package paperrules

import (
	"fmt"

	"quorumlab/node"
)

// Reported tracks which fields of node.Status and node.LogEntry the servers have set during a run.
// If an implementation never sets a field, the rules that depend on it cannot detect a violation,
// so the run must not count as a pass.
type Reported struct {
	Missing error // describes the missing information; stops further checks

	// Each flag is set once any server has reported a nonzero value for the corresponding field.
	Term, Leader, Last, EntryTerm, Command bool

	indexes Indexes
}

// Indexes validates the log indexes that servers report. The checkers keep a copy of each log, so an
// index that has underflowed would otherwise exhaust the memory.
type Indexes struct{ highest uint64 }

// maxGrowth is the maximum amount by which an index may exceed all earlier indexes in the run.
const maxGrowth = 1 << 20

// Check returns an error if the named field of h's status is too large to be a log index.
func (i *Indexes) Check(h node.Handler, field string, index uint64) error {
	if index > i.highest+maxGrowth {
		return fmt.Errorf("%T reports Status.%s = %d, which is far beyond the end of any log; "+
			"number the entries from 1, and report 0 rather than -1 if there is no such entry", h, field, index)
	}
	i.highest = max(i.highest, index)
	return nil
}

// CheckIndex sets Missing if the named field of h's status is too large to be a log index.
func (r *Reported) CheckIndex(h node.Handler, field string, index uint64) {
	if r.Missing == nil {
		r.Missing = r.indexes.Check(h, field, index)
	}
}

// SetMissing sets Missing, unless it is already set.
func (r *Reported) SetMissing(format string, details ...any) {
	if r.Missing == nil {
		r.Missing = fmt.Errorf(format, details...)
	}
}

// StatusOf returns a handler's status. If the handler has no Status method, StatusOf records the
// method as missing and returns false.
func (r *Reported) StatusOf(h node.Handler) (node.Status, bool) {
	reporter, ok := h.(node.StatusReporter)
	if !ok {
		r.SetMissing("%T has no Status method; add Status() node.Status", h)
		return node.Status{}, false
	}
	return reporter.Status(), true
}

// NoteStatus records which fields are set in a server's status.
func (r *Reported) NoteStatus(status node.Status) {
	r.Term = r.Term || status.Term > 0
	r.Leader = r.Leader || status.Role == node.LeaderRole
	r.Last = r.Last || status.Last > 0
}

// NoteEntry records whether a new log entry has a term and a command.
func (r *Reported) NoteEntry(term uint64, hasCommand bool) {
	r.EntryTerm = r.EntryTerm || term > 0
	r.Command = r.Command || hasCommand
}
