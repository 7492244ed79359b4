package historyfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
)

// Workload identifies the kind of test that produced a file, as inferred from its operations.
type Workload uint8

const (
	Other       Workload = iota
	Sets                 // additions to sets, and reads of whole sets
	FinalSets            // like Sets, but the workload guarantees only eventual consistency
	FinalCounts          // additions to counters, followed by final reads
	IDs
	Echoes
	Kafka
	Versioned // operations on consistency.VersionedKV
)

// Workload infers the workload from the file's operations. It returns Other if it does not
// recognise one.
func (f *File) Workload() Workload {
	has := func(is func(o *operation) bool) bool {
		for i := range f.all {
			if is(&f.all[i]) {
				return true
			}
		}
		return false
	}
	named := func(names ...string) bool {
		return has(func(o *operation) bool { return slices.Contains(names, o.name) })
	}
	switch {
	case f.plain != nil: // package linearizability's file format cannot express any of the workloads below
		return Other
	case f.isVersioned:
		return Versioned
	case named("broadcast"):
		return FinalSets
	case named("generate"):
		return IDs
	case named("echo"):
		return Echoes
	case named("assign", "subscribe") || has((*operation).hasKafkaSteps):
		return Kafka
	case !named("add", "read") || has(func(o *operation) bool { return o.name != "add" && o.name != "read" }) || f.decode() != nil:
		return Other
	}
	final := has(func(o *operation) bool { return o.final })
	switch sets := readsSets(f.all); {
	case sets && final:
		return FinalSets
	case sets && f.OnlyAddsAndReads():
		return Sets
	case final && named("add"):
		return FinalCounts
	}
	return Other
}

// OnlyAddsAndReads reports whether the file can be converted by [File.Sets] without losing
// information: it contains only additions and reads, and no addition reports whether its element
// was new.
func (f *File) OnlyAddsAndReads() bool {
	if f.plain != nil {
		switch f.plain.History[0].Input.(type) {
		case linearizability.Add, linearizability.Read:
		default:
			return false
		}
	}
	return f.decode() == nil && !slices.ContainsFunc(f.all, func(o operation) bool { return !isAddition(o.name) && o.name != "read" || o.wasNew() != nil })
}

func isAddition(name string) bool { return name == "add" || name == "broadcast" }

// wasNew returns the boolean with which a set addition reported whether its element was new. It
// returns nil if there is no such response, as in Jepsen's histories.
func (o *operation) wasNew() any {
	if _, says := o.result().(bool); says && isAddition(o.name) && o.result() != o.argument() {
		return o.result()
	}
	return nil
}

// readsSets reports whether the decoded add and read operations act on sets rather than on
// counters.
func readsSets(all []operation) bool {
	adds, empty, counts, lists := false, false, false, false
	for i := range all {
		switch o := &all[i]; {
		case o.name == "broadcast":
			return true
		case o.name == "add":
			adds = true
		case o.name == "read" && o.outcome == "ok":
			_, isList := o.result().([]any)
			lists = lists || isList
			empty = empty || o.result() == nil
			counts = counts || o.result() != nil
		}
	}
	onlyReads := !slices.ContainsFunc(all, func(o operation) bool { return o.name != "read" || o.value != nil && o.returnLine != o.line })
	return lists && (adds || onlyReads) || adds && empty && !counts
}

// elements returns the elements that a set read returned. It accepts null, which is how Go and
// Clojure encode an empty set.
func (o *operation) elements() ([]any, error) {
	list, isList := o.result().([]any)
	if !isList && o.result() != nil {
		return nil, fmt.Errorf("value: a set read must return a list, not %.80s", Show(o.result()))
	}
	return list, nil
}

// convert builds a history for the checkers in package promise. It validates each operation in f
// and converts it with the callback one, which also receives the operation's client, times, outcome
// and key.
func convert[T any](f *File, one func(o *operation, common consistency.Operation, key string) (T, error)) ([]T, error) {
	if err := f.decode(); err != nil {
		return nil, err
	}
	h := make([]T, len(f.all))
	for i := range f.all {
		o := &f.all[i]
		outcome, err := outcomeOf(o.outcome)
		switch {
		case err != nil:
		case o.outcome == "ok" && !o.hasReturn:
			err = errors.New("return: missing with outcome ok")
		case o.lacksResponse():
			err = errors.New("out: missing with outcome ok; want the response, or null if it was empty")
		case o.to < o.from:
			err = fmt.Errorf("return time %s is earlier than call time %s", Show(o.ret), Show(o.call))
		default:
			common := consistency.Operation{Client: KeyText(o.client), Call: o.from, Return: o.to, Outcome: outcome, Line: o.line}
			h[i], err = one(o, common, strings.TrimPrefix(KeyText(o.key), ":"))
		}
		if err != nil {
			return nil, userfile.Errorf(o.line, "%w", err)
		}
	}
	return h, nil
}

// lacksResponse reports whether a successful operation omits a required response, as opposed to
// having an empty response. In a CSV file, an empty cell for a read or poll counts as an empty
// response.
func (o *operation) lacksResponse() bool {
	asks := o.name == "generate" || o.name == "echo" || !o.csv && (o.name == "read" || o.name == "poll")
	return asks && o.outcome == "ok" && !o.hasOut && !o.hasValue
}

// unsupportedOpError returns the error for an operation that the selected model does not support.
func (o *operation) unsupportedOpError(want string) error {
	return fmt.Errorf("op: unsupported operation %.40q; want %s, or map the name with --operations %.40[1]s=NAME", nameOf(o.op), want)
}

// checkRepeated records in f.Dropped that information was discarded if the response to an addition
// is anything other than an acknowledgement or an echo of its input.
func (f *File) checkRepeated(o *operation) {
	if answer := o.result(); o.outcome == "ok" && answer != nil && !acknowledges(answer) && (o.hasOut || Show(answer) != Show(o.argument())) {
		f.drop(o.returnLine, "this model does not check the response %.80s to an addition", Show(answer))
	}
}

// Sets converts the file to a history for the set checkers in package promise. Elements are encoded
// as JSON.
func (f *File) Sets() ([]consistency.SetOperation, error) {
	return convert(f, func(o *operation, common consistency.Operation, key string) (consistency.SetOperation, error) {
		op := consistency.SetOperation{Operation: common, Key: key, Read: o.name == "read", Final: o.final}
		switch {
		case isAddition(o.name):
			op.Element = Show(o.argument())
			f.values.see(o.line, o.argument())
			f.checkRepeated(o)
		case !op.Read:
			return op, o.unsupportedOpError("add, broadcast or read")
		case o.outcome == "ok":
			list, err := o.elements()
			f.values.see(o.line, list)
			op.Elements = make([]string, len(list))
			for i, value := range list {
				op.Elements[i] = Show(value)
			}
			return op, err
		}
		return op, nil
	})
}

// Counters converts the file to a history for [consistency.EventualCounter].
func (f *File) Counters() ([]consistency.CounterOperation, error) {
	return convert(f, func(o *operation, common consistency.Operation, key string) (op consistency.CounterOperation, err error) {
		op = consistency.CounterOperation{Operation: common, Key: key, Read: o.name == "read", Final: o.final}
		switch {
		case o.name == "add" || o.name == "incr":
			op.Value = 1
			if o.argument() != nil {
				op.Value, err = integer(o.argument())
			}
			f.checkRepeated(o)
		case !op.Read:
			err = o.unsupportedOpError("add or read")
		case o.outcome == "ok":
			op.Value, err = integer(o.result())
		}
		return op, err
	})
}

func integer(value any) (int64, error) {
	number, _ := value.(json.Number)
	n, err := number.Int64()
	if err != nil {
		return 0, fmt.Errorf("value: %.80s is not a 64-bit integer", Show(value))
	}
	return n, nil
}

// Requests converts a file in which every operation has the given name, either "generate" or
// "echo". Inputs and responses are encoded as JSON.
func (f *File) Requests(name string) ([]consistency.Request, error) {
	return convert(f, func(o *operation, common consistency.Operation, key string) (consistency.Request, error) {
		answer := o.result()
		if body, isObject := answer.(map[string]any); isObject && name == "echo" && Show(body) != Show(o.argument()) {
			answer = body["echo"] // Maelstrom records the whole response body
		}
		request := consistency.Request{Operation: common, Key: key, Input: Show(o.argument()), Answer: Show(answer)}
		if o.name != name {
			return request, o.unsupportedOpError(name)
		}
		return request, nil
	})
}

// AddInitial establishes the initial states of sets or counters, by inserting additions that
// precede all other operations.
func (f *File) AddInitial(states []Initial, ofSets bool) error {
	if len(states) == 0 {
		return nil
	}
	if err := f.decode(); err != nil {
		return err
	}
	first := slices.MinFunc(f.all, func(a, b operation) int { return cmp.Compare(a.from, b.from) }).from
	if first == math.MinInt64 {
		return errors.New("cannot insert the initial state before the first call; use larger timestamps")
	}
	done := make(map[string]bool)
	for _, o := range f.all {
		key := strings.TrimPrefix(KeyText(o.key), ":")
		i := slices.IndexFunc(states, func(s Initial) bool { return !s.AllKeys && s.Key == key })
		if i < 0 {
			i = slices.IndexFunc(states, func(s Initial) bool { return s.AllKeys })
		}
		if i < 0 || done[key] || states[i].State == nil {
			continue
		}
		done[key] = true
		values, isList := states[i].State.([]any)
		if ofSets && !isList {
			return fmt.Errorf(`%s is not a list of values, such as ["a","b"]`, Show(states[i].State))
		} else if !ofSets {
			if _, err := integer(states[i].State); err != nil {
				return err
			}
			values = []any{states[i].State}
		}
		for _, value := range values {
			f.all = append(f.all, operation{
				client: `"initial state"`, op: "add", name: "add", key: o.key, hasKey: true, in: value, hasIn: true,
				from: first - 1, to: first - 1, hasReturn: true, outcome: "ok",
			})
		}
	}
	return nil
}

// Count returns the total number of operations, and the number whose outcome is unknown.
func (f *File) Count() (operations, unknown int, err error) {
	err = f.parse()
	for i := range f.all {
		if f.all[i].outcome == "unknown" {
			unknown++
		}
	}
	return len(f.all), unknown, err
}

// HasAnswer reports whether any operation in the file succeeded. It must be called after Count, and
// ignores the additions made by AddInitial.
func (f *File) HasAnswer() bool {
	return slices.ContainsFunc(f.all, func(o operation) bool { return o.outcome == "ok" && o.line > 0 })
}

// Record returns the line number and JSON encoding of the operation at the given index in a history
// returned by Sets, Counters, Requests or Logs.
func (f *File) Record(index int) (int, json.RawMessage) {
	o := &f.all[index]
	record := struct {
		Client any `json:"client"`
		line
		Final   bool `json:"final,omitempty"`
		Rewinds bool `json:"seek-to-beginning,omitempty"`
	}{o.client, line{Op: o.name, Key: KeyText(o.key), In: o.argument(), Call: o.from, Outcome: o.outcome}, o.final, o.rewinds}
	if name, isText := o.client.(string); isText && isInteger(name) {
		record.Client = json.Number(name)
	}
	if o.outcome == "ok" && !isAddition(o.name) {
		record.Out = o.result()
	}
	if o.outcome != "unknown" {
		record.Return = &o.to
	}
	return o.line, json.RawMessage(Show(record))
}
