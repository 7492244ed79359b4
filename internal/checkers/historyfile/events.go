package historyfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
)

// operation is an operation as read from a file, before its name and values have been interpreted.
type operation struct {
	line, returnLine       int
	client, key, op        any
	name                   string // canonical name of op in package linearizability, if it can be determined
	in, out                any
	hasIn, hasOut, hasKey  bool
	value, answer          any // call and return values, for formats that use one field for both input and output
	hasValue               bool
	call, ret              any
	from, to               int64 // call and ret, converted to integers
	hasReturn, jepsen, csv bool
	outcome                string
	packed                 bool // whether the input was an object with named fields, as in Porcupine histories
	swapped                any  // the "ok" field of a Porcupine-style output: whether a cas succeeded
	doubtful               bool // whether an empty response may actually indicate a timeout
	final, rewinds         bool // Jepsen's :final? and :seek-to-beginning? flags
	rebalanced             bool
	drain                  int // 1-based number of the Jepsen drain operation that was expanded into this dequeue, or 0
}

// decode decodes any input and output values that are still raw text.
func (o *operation) decode() (err error) {
	for _, field := range []*any{&o.in, &o.out, &o.value, &o.answer} {
		if *field, err = decoded(*field); err != nil {
			return userfile.Errorf(o.line, "value: %w", err)
		}
	}
	return nil
}

// argument returns the operation's input, from either the "in" or the "value" field.
func (o *operation) argument() any {
	if o.hasIn {
		return o.in
	}
	return o.value
}

// result returns the operation's response, from either the "out" or the "value" field.
func (o *operation) result() any {
	if o.hasOut {
		return o.out
	}
	return o.answer
}

// mark copies Jepsen's per-operation flags from r to o: whether the operation is a final read,
// seeks to the start of a log, or saw a consumer rebalance.
func (o *operation) mark(r *row) {
	o.final = o.final || r.isSet("final")
	o.rewinds = o.rewinds || r.isSet("rewind")
	o.rebalanced = o.rebalanced || r.isSet("rebalanced")
}

// setOutcome sets o's outcome from r's outcome field, or to otherwise if r has no such field.
func (f *File) setOutcome(o *operation, r *row, otherwise string) error {
	name, isText := r.fields["outcome"].(string)
	switch {
	case isText:
		o.outcome = strings.ToLower(strings.TrimSpace(name))
		o.outcome = cmp.Or(map[string]string{"fail": "failed", "info": "unknown"}[o.outcome], o.outcome)
	case r.has("outcome"):
		return userfile.Errorf(r.line, "outcome: %s is not one of ok, failed, unknown", Show(r.fields["outcome"]))
	default:
		o.outcome = otherwise
		if otherwise == "ok" && r.isSet("error") {
			f.drop(r.line, "the operation has an error but no outcome; set the outcome to ok, failed or unknown")
		}
	}
	return nil
}

// kinds maps the record types used by various tools to "call" for an invocation, or to the outcome
// for a completion.
var kinds = map[string]string{
	"invoke": "call", "invocation": "call", "call": "call", "request": "call", "false": "call",
	"ok": "ok", "return": "ok", "response": "ok", "complete": "ok", "true": "ok",
	"fail": "failed", "failed": "failed",
	"info": "unknown", "unknown": "unknown", "timeout": "unknown",
}

func (r *row) kind() string {
	if r.has("call") || r.has("return") {
		return ""
	}
	name, isText := r.fields["kind"].(string)
	if did, isBool := r.fields["kind"].(bool); isBool {
		name, isText = fmt.Sprint(did), true
	}
	if !isText {
		return ""
	}
	return kinds[fold(name)]
}

// isFault reports whether r is an event from Jepsen's nemesis, whose process is a name rather than
// a number. A named client is distinguished from the nemesis by having a pending call.
func (r *row) isFault(hasCalled bool) bool {
	name, isText := r.fields["client"].(string)
	return r.jepsen && isText && !isInteger(name) && (strings.Contains(fold(name), "nemesis") || r.kind() == "unknown" && !hasCalled)
}

// operations pairs each call row with its return row, and returns the resulting operations in call
// order.
func (f *File) operations(rows []row) ([]operation, error) {
	all := make([]operation, 0, len(rows)/2)
	open := make(map[string]int) // index of the pending operation for each client or ID
	times := f.timesOf(rows)
	for i := range rows {
		r, at, kind := &rows[i], times[i], rows[i].kind()
		if r.jepsen && !r.has("client") { // Elle histories may omit the process
			r.fields["client"] = json.Number("0")
		}
		who := "client " + KeyText(r.fields["client"])
		if r.has("id") {
			who = "id " + KeyText(r.fields["id"])
		}
		place, isOpen := open[who]
		var err error
		switch {
		case r.has("initial"):
			key, hasKey := r.fields["key"]
			f.Initial = append(f.Initial, Initial{Key: KeyText(key), AllKeys: !hasKey, State: r.fields["initial"]})
			if r.has("op") {
				f.drop(r.line, "an operation on the same line as an initial state is not checked; put them on separate lines")
			}
		case kind == "":
			all = append(all, operation{})
			err = f.setWhole(&all[len(all)-1], r)
		case at == nil:
			err = userfile.Errorf(r.line, "time: missing, although other lines have a time")
		case r.isFault(isOpen):
			f.fault(r, at)
		case !r.has("id") && !r.has("client"):
			err = userfile.Errorf(r.line, "client: missing")
		case kind == "call" && isOpen:
			err = userfile.Errorf(r.line, "%s starts a new operation while its call on line %d is still pending", who, all[place].line)
		case kind == "call":
			open[who] = len(all)
			all = append(all, r.called(at))
		case !isOpen:
			err = userfile.Errorf(r.line, "%s has a return without a matching call", who)
		default:
			delete(open, who)
			err = f.setReturn(&all[place], r, at)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// called returns a new pending operation for the call in r.
func (r *row) called(at any) operation {
	o := operation{line: r.line, client: r.fields["client"], op: r.fields["op"], call: at, outcome: "unknown", jepsen: r.jepsen, csv: r.table}
	o.key, o.hasKey = r.fields["key"]
	o.in, o.hasIn = r.fields["in"]
	o.value, o.hasValue = r.fields["value"], r.jepsen || r.has("value")
	o.mark(r)
	return o
}

// setReturn completes operation o with the return recorded in r.
func (f *File) setReturn(o *operation, r *row, at any) error {
	err := f.setOutcome(o, r, r.kind())
	o.returnLine = r.line
	o.ret = at
	o.hasReturn = o.outcome != "unknown"
	o.out, o.hasOut = r.fields["out"]
	o.answer, o.hasValue = r.fields["value"], o.hasValue || r.has("value")
	o.mark(r)
	compare := func(field string, called any) {
		if returned := r.fields[field]; returned != nil && o.outcome == "ok" && KeyText(returned) != KeyText(called) {
			f.drop(r.line, "%s is %s in the return but %s in the call", field, Show(returned), Show(called))
		}
	}
	compare("op", o.op)
	compare("key", o.key)
	return err
}

// setWhole initialises o from a row that contains both the call and the return.
func (f *File) setWhole(o *operation, r *row) error {
	*o = r.called(r.fields["call"])
	o.returnLine = r.line
	o.ret = r.fields["return"]
	o.answer = r.fields["value"]
	o.out, o.hasOut = r.fields["out"]
	o.hasValue = r.has("value")
	o.hasReturn = o.ret != nil
	o.jepsen = false
	o.doubtful = r.isSet("doubtful")
	if o.op == nil {
		o.op = r.fields["kind"]
	} else if kind := KeyText(r.fields["kind"]); kinds[fold(kind)] != "" && !r.has("outcome") {
		r.fields["outcome"] = kinds[fold(kind)]
	}
	outcome := "unknown"
	if o.hasReturn {
		outcome = "ok"
	}
	switch err := f.setOutcome(o, r, outcome); {
	case err != nil:
		return err
	case !r.has("client"):
		return userfile.Errorf(r.line, "client: missing")
	case o.call == nil:
		return userfile.Errorf(r.line, `call: missing; want the call time, or both a "kind" (call or return) and a "time"`)
	}
	return nil
}

// fault is a Jepsen nemesis event and its time.
type fault struct {
	text string
	at   any
}

// fault records a nemesis event. Jepsen logs each event twice, when it begins and when it
// completes.
func (f *File) fault(r *row, at any) {
	text := strings.TrimPrefix(fmt.Sprint(r.fields["op"]), ":")
	if value, _ := decoded(r.fields["value"]); value != nil {
		text += " " + strings.Trim(Show(value), `"`)
	}
	f.faults = append(f.faults, fault{text, at})
}

// annotations converts nemesis events to diagram annotations. A "start" event lasts until the
// matching "stop" event.
func annotations(faults []fault, times []int64) []linearizability.Annotation {
	all := make([]linearizability.Annotation, 0, len(faults))
	begun := make(map[string]int)
	for i, f := range faults {
		name, _, _ := strings.Cut(f.text, " ")
		if end, isEnd := strings.CutPrefix(name, "stop"); isEnd {
			if start, any := begun[end]; any {
				all[start].End = max(all[start].End, times[i])
				delete(begun, end)
			}
			continue
		}
		if start, isStart := strings.CutPrefix(name, "start"); isStart {
			if _, again := begun[start]; again {
				continue // Jepsen logs each fault twice, and this is the second record
			}
			begun[start] = len(all)
		} else if len(all) > 0 && i > 0 && strings.HasPrefix(faults[i-1].text, name) && all[len(all)-1].End == times[i-1] {
			all[len(all)-1].End = times[i]
			continue
		}
		all = append(all, linearizability.Annotation{Lane: "faults", Description: f.text, Start: times[i], End: times[i]})
	}
	return all
}

// KeyText formats a key: strings are returned unchanged, nil becomes "", and other values are
// encoded as JSON.
func KeyText(key any) string {
	switch key := key.(type) {
	case nil:
		return ""
	case string:
		return key
	case json.Number:
		return string(key)
	}
	return Show(key)
}

func nameOf(op any) string { return strings.TrimPrefix(strings.ToLower(KeyText(op)), ":") }
