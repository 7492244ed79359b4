package historyfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// row is one record in a history file. It describes a whole operation, a call, a return or an
// initial state.
type row struct {
	line   int
	fields map[string]any // keyed by the canonical names in fieldNames
	jepsen bool
	table  bool // whether the row came from CSV, where an empty cell means that there is no value
}

func (r *row) has(name string) bool { _, has := r.fields[name]; return has }

// fieldNames maps the field names used by various programs to their canonical names.
var fieldNames = map[string]string{
	"client": "client", "clientid": "client", "process": "client", "thread": "client", "worker": "client",
	"op": "op", "f": "op", "operation": "op", "function": "op",
	"key": "key",
	"in":  "in", "input": "in", "arg": "in", "args": "in", "argument": "in",
	"out": "out", "output": "out", "result": "out", "answer": "out",
	"value": "value",
	"call":  "call", "calltime": "call", "start": "call", "starttime": "call",
	"return": "return", "returntime": "return", "end": "return", "endtime": "return",
	"outcome": "outcome", "status": "outcome",
	"type": "kind", "kind": "kind", "event": "kind",
	"time": "time", "timestamp": "time", "ts": "time",
	"id": "id", "initial": "initial", "error": "error",
	"final": "final", "final?": "final", "seektobeginning": "rewind", "seektobeginning?": "rewind", "rebalancelog": "rebalanced",
	// These fields do not affect the verdict, and are ignored.
	"index": "", "metadata": "", "node": "", "comment": "", "comments": "", "remark": "", "remarks": "", "note": "", "notes": "",
}

// unknownFieldError reports an unrecognised field name. We do not ignore such fields, because they
// may be misspellings of relevant fields.
type unknownFieldError string

func (e unknownFieldError) Error() string {
	return fmt.Sprintf("unknown field %q; want client, op, key, in, out, call, return and outcome", string(e))
}

// fold normalises a name by converting it to lower case and removing separators and any leading
// colon.
func fold(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r < 'a' || r > 'z' }) {
		return name // fast path: most of the millions of names in a file are already normalised
	}
	return separators.Replace(strings.ToLower(strings.TrimPrefix(strings.TrimSpace(name), ":")))
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

// isJepsen reports whether a record looks like a Jepsen operation. It does not require all of
// Jepsen's fields, because Elle histories omit some.
func isJepsen(fields map[string]any) bool {
	found, typed := 0, false
	for name := range fields {
		switch fold(name) {
		case "type":
			typed = true
		case "process", "f", "value":
			found++
		case "client", "op", "in", "out", "call", "return":
			return false
		}
	}
	return typed && found > 0
}

// newRow builds a row from a record's fields, converting their names to canonical form.
func (f *File) newRow(line int, fields map[string]any) (r row, err error) {
	if len(fields) == 0 {
		return r, errors.New("the record is empty")
	}
	r = row{line: line, fields: make(map[string]any, len(fields)), jepsen: isJepsen(fields)}
	from := make(map[string]string, len(fields))
	for name, value := range fields {
		folded := fold(name)
		known, isKnown := fieldNames[folded]
		if r.jepsen && !f.keepsJepsenField(line, name, value) {
			continue
		}
		switch before, twice := from[known]; {
		case !isKnown:
			return row{}, unknownFieldError(name)
		case known == "":
			continue
		case twice:
			first, second := min(name, before), max(name, before)
			return row{}, fmt.Errorf("%s: specified twice, as %q and %q", known, first, second)
		case known != "value" && known != "in" && known != "out" && known != "error":
			if value, err = decoded(value); err != nil {
				return row{}, fmt.Errorf("%s: %w", name, err)
			}
		}
		from[known], r.fields[known] = name, value
	}
	return r, nil
}

// keepsJepsenField reports whether the named field of a Jepsen operation is needed. Jepsen
// operations may carry arbitrary extra fields, so the others are skipped rather than rejected.
func (f *File) keepsJepsenField(line int, name string, value any) bool {
	folded := fold(name)
	switch known := fieldNames[folded]; {
	case slices.Contains([]string{"process", "type", "f", "value", "time", "key"}, folded) || known == "final" || known == "rewind" || known == "rebalanced":
		return true
	case value == nil || slices.Contains(harmless, folded):
	case known == "in" || known == "out" || known == "outcome":
		f.drop(line, `the %s field is not checked; put inputs and responses in "value", and the outcome in "type"`, name)
	case len(f.ignored) < 10:
		if f.ignored == nil {
			f.ignored = make(map[string]bool)
		}
		f.ignored[name] = true
	}
	return false
}

// isSet reports whether the named field is present and is not null, false, zero or empty.
func (r *row) isSet(name string) bool {
	switch value := r.fields[name].(type) {
	case nil:
		return false
	case bool:
		return value
	case string:
		return value != ""
	case json.Number:
		return value != "0"
	case []any:
		return len(value) > 0
	}
	return true
}
