package historyfile

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"quorumlab/linearizability"
)

// mixture detects histories in which some values are integers and others are strings of digits.
// This usually means that the recording program converted only its inputs or only its outputs.
type mixture struct{ number, digits int } // first line with each kind of value, or 0

func (m *mixture) see(line int, value any) {
	switch value := value.(type) {
	case int64, json.Number:
		if m.number == 0 {
			m.number = line
		}
	case string:
		if m.digits == 0 && isInteger(value) {
			m.digits = line
		}
	case []any:
		for _, item := range value {
			m.see(line, item)
		}
	}
}

func (m *mixture) found() bool { return m.number > 0 && m.digits > 0 }

// seeRegister passes the values in a register operation to m.see.
func (m *mixture) seeRegister(line int, op *linearizability.Operation) {
	switch in := op.Input.(type) {
	case linearizability.Write:
		m.see(line, in.Value)
	case linearizability.CompareAndSwap:
		m.see(line, in.Old)
		m.see(line, in.New)
	case linearizability.Read:
		m.see(line, op.Output)
	}
}

// IsMixed reports whether the register values in h include both integers and strings of digits.
func IsMixed(h iter.Seq[linearizability.Operation]) bool {
	var m mixture
	for op := range h {
		m.seeRegister(1, &op)
	}
	return m.found()
}

// harmless lists the fields of Jepsen operations that are known not to affect the verdict.
var harmless = []string{"index", "error", "exception", "node", "pollms", "debug", "latency"}

// Notes returns remarks about the file that may help the user to interpret a verdict.
func (f *File) Notes() (notes []string) {
	if m := f.values; m.found() {
		notes = append(notes, fmt.Sprintf(`The operation on line %d has an integer value, but the operation on line %d has a string of digits. Note that 1 and "1" are different values.`, m.number, m.digits))
	}
	answered := make(map[string]bool)
	for i := range f.all {
		if o := &f.all[i]; o.jepsen && o.name != "" && o.name != "crash" {
			answered[o.name] = answered[o.name] || o.outcome == "ok"
		}
	}
	maps.DeleteFunc(answered, func(_ string, ok bool) bool { return ok })
	if len(answered) > 0 {
		notes = append(notes, fmt.Sprintf("No %s succeeded. Maelstrom rejects such a run regardless of the workload checker's verdict.", strings.Join(slices.Sorted(maps.Keys(answered)), " and no ")))
	}
	if len(f.ignored) > 0 {
		notes = append(notes, fmt.Sprintf("These fields are not part of any model, and were ignored: %.200q.", slices.Sorted(maps.Keys(f.ignored))))
	}
	return notes
}
