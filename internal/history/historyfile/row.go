package historyfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// row is a record of a file: an operation, the call or return of one, or an initial
// state.
type row struct {
	line   int
	fields map[string]any // by the names in fieldNames
	jepsen bool
	table  bool // from CSV, where an empty cell is a field without a value
}

func (r *row) has(name string) bool { _, has := r.fields[name]; return has }

// fieldNames contains the names that programs use for a field.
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
	// These say nothing about the result.
	"index": "", "metadata": "", "node": "", "comment": "", "comments": "", "remark": "", "remarks": "", "note": "", "notes": "",
}

// unknownFieldError is a field that no program is known to use. It might be a misspelt
// one, so it isn't ignored.
type unknownFieldError string

func (e unknownFieldError) Error() string {
	return fmt.Sprintf("unknown field %q; want client, op, key, in, out, call, return and outcome", string(e))
}

// fold removes what differs between spellings of a name.
func fold(name string) string {
	if !strings.ContainsFunc(name, func(r rune) bool { return r < 'a' || r > 'z' }) {
		return name // most names, and there are millions
	}
	return separators.Replace(strings.ToLower(strings.TrimPrefix(strings.TrimSpace(name), ":")))
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

// isJepsen reports whether a record has the fields of Jepsen's operations. Histories of
// Elle have only some of them.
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

// newRow gives the fields of a record their usual names.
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
			return row{}, fmt.Errorf("%s: given twice, as %q and %q", known, first, second)
		case known != "value" && known != "in" && known != "out" && known != "error":
			if value, err = decoded(value); err != nil {
				return row{}, fmt.Errorf("%s: %w", name, err)
			}
		}
		from[known], r.fields[known] = name, value
	}
	return r, nil
}

// keepsJepsenField reports whether a field of Jepsen's operations is needed. They may have any others.
func (f *File) keepsJepsenField(line int, name string, value any) bool {
	folded := fold(name)
	switch known := fieldNames[folded]; {
	case slices.Contains([]string{"process", "type", "f", "value", "time", "key"}, folded) || known == "final" || known == "rewind" || known == "rebalanced":
		return true
	case value == nil || slices.Contains(harmless, folded):
	case known == "in" || known == "out" || known == "outcome":
		f.drop(line, "the field %s is not checked; put inputs and answers into value, and the outcome into type", name)
	case len(f.ignored) < 10:
		if f.ignored == nil {
			f.ignored = make(map[string]bool)
		}
		f.ignored[name] = true
	}
	return false
}

// isSet reports whether a row has a field with anything but an empty value.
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
