package historyfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// synonyms maps common alternative operation names to the names that package linearizability uses.
var synonyms = map[string]string{
	"get": "read", "r": "read", "put": "write", "w": "write", "set": "write",
	"compareandset": "cas", "compareandswap": "cas", "del": "delete",
	"push": "enqueue", "pop": "dequeue", "increment": "incr", "inc": "incr",
}

// name returns the canonical name that package linearizability uses for op.
func (f *File) name(op any) (string, error) {
	if op == nil || op == "" {
		return "", errors.New("op: missing")
	}
	name, isText := op.(string)
	if !isText {
		name = Show(op)
	}
	name = strings.TrimPrefix(strings.TrimSpace(name), ":")
	for from, to := range f.names {
		if strings.EqualFold(from, name) {
			return to, nil
		}
	}
	if !isText || isInteger(name) {
		return "", fmt.Errorf("op: unknown operation code %s; map each code to a name, for example with --operations 0=read,1=write", name)
	}
	if other, known := synonyms[fold(name)]; known {
		return other, nil
	}
	return strings.ToLower(name), nil
}

func (f *File) line(o *operation) (line, error) {
	if input, isObject := o.in.(map[string]any); isObject && o.op == nil {
		if err := f.unpack(o, input); err != nil {
			return line{}, err
		}
	}
	if input, isObject := o.value.(map[string]any); isObject && o.op == nil {
		o.out = o.answer
		o.hasOut = o.answer != nil
		o.hasValue = false
		if err := f.unpack(o, input); err != nil {
			return line{}, err
		}
	}
	name, err := f.name(o.op)
	if err != nil {
		return line{}, err
	}
	if o.hasValue {
		if name, err = f.separate(o, name); err != nil {
			return line{}, err
		}
	}
	if o.packed && (name == "write" || name == "enqueue") && o.outcome == "ok" {
		f.seeAcknowledgement(o)
	}
	if o.packed { // ignore unused fields, which Go encodes as zero values
		switch name {
		case "read", "dequeue":
			o.in, o.hasIn = nil, false
		case "cas":
			o.out, o.hasOut = o.swapped, o.swapped != nil
		case "write", "enqueue", "delete":
			if !isZero(o.out) && !reflect.DeepEqual(o.out, o.in) && !acknowledges(o.out) && o.outcome == "ok" {
				f.drop(o.line, "the response %s to the %s is not checked", Show(o.out), name)
			}
			o.out, o.hasOut = nil, false
		}
		if name == "delete" {
			o.in, o.hasIn = nil, false
		}
	}
	l := line{Op: name, Key: KeyText(o.key), Outcome: o.outcome}
	if o.jepsen { // treat :x and x as the same key
		l.Key = strings.TrimPrefix(l.Key, ":")
	}
	if o.hasIn && o.in == nil {
		l.In = null
	} else {
		l.In = o.in
	}
	answers := name == "read" || name == "dequeue" || name == "poll" || name == "receive"
	if l.Outcome == "ok" && o.out == nil && (o.hasOut || o.csv && answers) {
		l.Out = null
	} else {
		l.Out = o.out
	}
	if l.Outcome != "ok" {
		l.Out = nil
	}
	return l, nil
}

// seeAcknowledgement detects whether the "ok" field of Porcupine writes is meaningful. Many models
// use it only for cas, so that it is false in every write. If writes have both values, the history
// cannot be checked reliably.
func (f *File) seeAcknowledgement(o *operation) {
	if ok, given := o.swapped.(bool); given && ok {
		f.acknowledged = true
	} else if given && f.rejectedLine == 0 {
		f.rejectedLine = o.line
	}
	if f.acknowledged && f.rejectedLine > 0 {
		f.drop(f.rejectedLine, "ok is false; set the outcome to failed or unknown instead")
	}
}

// isZero reports whether value is the JSON encoding of an unset Go field.
func isZero(value any) bool {
	return value == nil || value == "" || value == false || value == json.Number("0")
}

// acknowledges reports whether a response is a bare acknowledgement, such as true or "ok".
func acknowledges(answer any) bool {
	text, _ := answer.(string)
	return answer == true || slices.Contains([]string{"ok", "success", "done", "true"}, fold(text))
}

// separate derives o's key, input and output from the "value" fields of its call and return, and
// returns the operation's name. A keyed operation has a [key, value] pair as its value, and a
// transaction must consist of a single step.
func (f *File) separate(o *operation, name string) (string, error) {
	if name == "txn" {
		steps, isList := o.value.([]any)
		if !isList || len(steps) != 1 {
			return "", errors.New("value: want a single step, such as [[:r x 1]]; for transactions, use --model rw-register or list-append")
		}
		step, isList := steps[0].([]any)
		if !isList || len(step) != 3 {
			return "", fmt.Errorf("value: %s is not [operation, key, value]", Show(steps[0]))
		}
		o.key = step[1]
		o.hasKey = true
		o.value = step[2]
		if answers, isList := o.answer.([]any); isList && len(answers) == 1 {
			if answer, isList := answers[0].([]any); isList && len(answer) == 3 && reflect.DeepEqual(answer[:2], step[:2]) {
				o.answer = answer[2]
			}
		}
		switch KeyText(step[0]) {
		case "r", ":r":
			name = "read"
		case "w", ":w":
			name = "write"
		default:
			return "", fmt.Errorf("value: step %s requires --model list-append", Show(step[0]))
		}
	} else if pair, isPair := o.value.([]any); !o.hasKey && isPair && len(pair) == 2 {
		_, nested := pair[1].([]any)
		if name != "cas" || nested {
			o.key = pair[0]
			o.hasKey = true
			o.value = pair[1]
			if answer, isPair := o.answer.([]any); isPair && len(answer) == 2 {
				o.answer = answer[1]
				if o.outcome == "ok" && KeyText(answer[0]) != KeyText(pair[0]) {
					f.drop(o.returnLine, "the key is %s in the return but %s in the call", Show(answer[0]), Show(pair[0]))
				}
			}
		}
	}
	switch name {
	case "read", "dequeue", "receive", "poll":
		if _, isList := o.result().([]any); isList && o.outcome == "ok" && name != "poll" {
			return "", fmt.Errorf("value: %s returned a list; this model supports only single values", name)
		}
		if name == "poll" && !o.hasIn && o.returnLine != o.line {
			o.in = o.value
		}
		o.out, o.hasOut = o.result(), true
		return name, nil
	case "acquire", "release": // without an owner, the lock is a mutex that any client may release
		o.in = o.argument()
		if o.in == nil {
			o.in = ""
		}
	default:
		o.in = o.argument()
	}
	o.hasIn = true
	f.takeAnswer(o, name)
	return name, nil
}

// takeAnswer interprets the "value" field in the return of an operation that takes an input. The
// field usually just echoes the input, but may hold a real response.
func (f *File) takeAnswer(o *operation, name string) {
	if o.outcome != "ok" || o.hasOut || o.answer == nil {
		return
	}
	_, isBool := o.answer.(bool)
	_, isNumber := o.answer.(json.Number)
	switch {
	case isBool && slices.Contains([]string{"cas", "insert", "remove", "contains", "acquire", "release", "acknowledge", "expire"}, name),
		isNumber && name == "incr" && o.value == nil:
		o.out, o.hasOut = o.answer, true
	case !reflect.DeepEqual(o.answer, o.in) && !acknowledges(o.answer):
		called, returned := Show(o.in), Show(o.answer)
		f.drop(o.returnLine, `the %s was called with %s but returned %s; if that is its response, put it in the "out" field`,
			name, names.Contrast(called, returned, 80), names.Contrast(returned, called, 80))
	}
}

// unpack fills in o from a Porcupine operation's input and output, which are objects whose fields
// are defined by the user's model.
func (f *File) unpack(o *operation, input map[string]any) error {
	var old, new any
	swaps := false
	for name, value := range input {
		switch fold(name) {
		case "op", "operation", "type", "kind", "f", "method":
			o.op = value
		case "key", "k":
			o.key, o.hasKey = value, true
		case "value", "val", "v", "arg":
			o.in, o.hasIn = value, true
		case "old", "from", "expected", "arg1":
			old, swaps = value, true
		case "new", "to", "arg2":
			new, swaps = value, true
		default:
			return fmt.Errorf("input: unknown field %q; want op, key, value, or old and new", name)
		}
	}
	if _, packed := o.in.(map[string]any); packed {
		o.in, o.hasIn = nil, false
	}
	if swaps {
		o.in, o.hasIn = []any{old, new}, true
	}
	o.packed = true
	output, isObject := o.out.(map[string]any)
	if !isObject {
		return nil
	}
	o.out, o.hasOut = nil, false
	for name, value := range output {
		switch fold(name) {
		case "value", "val", "v":
			o.out, o.hasOut = value, true
		case "ok":
			o.swapped = value
		case "exists", "found":
			if value == false {
				defer func() { o.out, o.hasOut = nil, true }()
			}
		case "unknown", "timeout":
			if value == true {
				o.outcome, o.hasReturn = "unknown", false
			}
		default:
			return fmt.Errorf("output: unknown field %q; want value, ok, exists or unknown", name)
		}
	}
	return nil
}
