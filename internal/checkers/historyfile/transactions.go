package historyfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// Transactions is a history converted for package transactions.
type Transactions struct {
	History transactions.History
	Lines   []int
	Names   map[int]string // display names of clients that the file identifies by name
}

// Transactions converts the file to a transaction history. The model must be "list-append",
// "rw-register" or "bank".
func (f *File) Transactions(model string) (*Transactions, error) {
	if f.regular != nil {
		return &f.regular.Transactions, nil
	}
	err := f.parse()
	if err == nil && model == "bank" {
		err = f.decode()
	}
	if err != nil {
		return nil, err
	}
	clients, names, err := clientsOf(f.all)
	if err != nil {
		return nil, err
	}
	read := &Transactions{Names: names}
	steps := newStepReader(f, model)
	for i := range f.all {
		o := &f.all[i]
		next := transactions.Transaction{Client: clients[i], Call: o.from, Return: o.to}
		next.Outcome, err = outcomeOf(o.outcome)
		if err == nil {
			next.Steps, err = steps.read(o, next.Outcome)
		}
		if err != nil {
			return nil, userfile.Errorf(o.line, "%w", err)
		}
		read.History, read.Lines = append(read.History, next), append(read.Lines, o.line)
	}
	return read, nil
}

// TransactionModel returns the name of the model that the file's transactions use, or "" if the
// file has no transactions.
func (f *File) TransactionModel() string {
	if f.plain != nil && !slices.ContainsFunc(f.plain.History, isCommand) || f.parse() != nil {
		return ""
	}
	names := make(map[string]bool) // operation and step names that occur in the file
	for i := range f.all {
		o := &f.all[i]
		names[o.name] = true
		if text := stepsText(o.result()); len(text) > 0 && text[0] == '{' {
			names[o.name+" object"] = true
		}
		for _, value := range []any{o.argument(), o.result()} {
			eachStepName(value, func(name string) { names["step "+name] = true })
		}
	}
	switch {
	case names["step append"]:
		return "list-append"
	case names["step w"] || names["step write"] || names["step r"] || names["step read"]:
		return "rw-register"
	case names["transfer"] || names["read object"]: // a read that returns each account's balance
		return "bank"
	}
	return ""
}

func isCommand(op linearizability.Operation) bool {
	_, is := op.Input.(linearizability.Command)
	return is
}

// eachStepName calls visit with the name of each step in value. It does nothing unless value is a
// list of steps.
func eachStepName(value any, visit func(name string)) {
	scanner := notation.Scanner{Text: stepsText(value)}
	scanner.List(func() {
		step := notation.Scanner{Text: scanner.Raw()}
		first := true
		step.List(func() {
			if name := step.Raw(); first {
				visit(strings.Trim(string(name), `:"`))
			}
			first = false
		})
	})
}

// onlyReturns handles Elle histories that record only completions. It returns their operations,
// treating each as if it could have been called at any earlier time. It returns nil for any other
// kind of file.
func onlyReturns(rows []row) (all []operation) {
	for i, r := range rows {
		kind := r.kind()
		if text := stepsText(r.fields["value"]); !r.jepsen || kind == "call" || kind == "" || !bytes.ContainsAny(text, "[({") {
			return nil
		}
		if !r.has("client") {
			r.fields["client"] = json.Number(strconv.Itoa(i))
		}
		all = append(all, operation{
			line: r.line, returnLine: r.line, client: r.fields["client"], op: r.fields["op"], value: r.fields["value"], answer: r.fields["value"], outcome: kind,
			call: json.Number("0"), ret: json.Number(strconv.Itoa(i + 1)), hasReturn: true,
		})
	}
	return all
}

func outcomeOf(name string) (linearizability.Outcome, error) {
	switch name {
	case "ok":
		return linearizability.OutcomeOK, nil
	case "failed":
		return linearizability.OutcomeFailed, nil
	case "unknown":
		return linearizability.OutcomeUnknown, nil
	}
	return 0, fmt.Errorf("outcome: %q is not one of ok, failed, unknown", name)
}

// stepReader parses the steps of transactions.
type stepReader struct {
	*File
	model    string
	line     int
	lists    map[string]*list  // longest list read so far for each key
	keys     map[string]string // interned keys, so that steps share their strings
	returned []transactions.Step
	called   []transactions.Step
}

func newStepReader(f *File, model string) *stepReader {
	return &stepReader{File: f, model: model, lists: make(map[string]*list), keys: make(map[string]string)}
}

// list caches the longest list that any read of a key has returned. Most reads share a prefix with
// it, so they can reuse its memory and decode only the new elements.
type list struct {
	text   []byte // the list's text, without the enclosing brackets
	values []string
	ends   []int // end offset of each value in text
}

var (
	listSteps     = map[string]transactions.Kind{"r": transactions.ReadList, "read": transactions.ReadList, "append": transactions.Append}
	registerSteps = map[string]transactions.Kind{"r": transactions.Read, "read": transactions.Read, "w": transactions.Write, "write": transactions.Write}
)

func (s *stepReader) read(o *operation, outcome linearizability.Outcome) ([]transactions.Step, error) {
	value, answered := o.argument(), outcome == linearizability.OutcomeOK
	if answered || outcome == linearizability.OutcomeUnknown && isList(stepsText(o.result())) {
		value = o.result()
	}
	if s.model == "bank" {
		return balances(o, value)
	}
	s.line = o.line
	var err error
	s.returned, err = s.steps(s.returned[:0], value)
	steps := append([]transactions.Step(nil), s.returned...)
	if err != nil || !answered || o.argument() == nil || o.returnLine == o.line && !o.hasIn {
		return steps, err
	}
	// The checker sees only the reads and writes listed in the transaction's response, so report
	// any difference from those listed in its call.
	s.called, err = s.steps(s.called[:0], o.argument())
	sameStep := func(a, b transactions.Step) bool { return a.Kind == b.Kind && a.Key == b.Key && a.Value == b.Value }
	if err != nil || !slices.EqualFunc(s.called, steps, sameStep) {
		s.drop(o.line, "the steps in the response differ from the steps in the call")
	}
	return steps, nil
}

func isList(text []byte) bool { return len(text) > 0 && (text[0] == '[' || text[0] == '(') }

// steps parses the list of steps in value and appends them to steps.
func (s *stepReader) steps(steps []transactions.Step, value any) (_ []transactions.Step, err error) {
	text := stepsText(value)
	if !isList(text) {
		return nil, fmt.Errorf("value: %s is not a list of steps, such as [[\"r\",\"x\",1]]", text)
	}
	scanner := notation.Scanner{Text: text}
	scanner.List(func() {
		if err == nil {
			var step transactions.Step
			step, err = s.step(&scanner)
			steps = append(steps, step)
		} else {
			scanner.Raw()
		}
	})
	if err == nil && scanner.Err != nil {
		err = fmt.Errorf("value: %w", scanner.Err)
	}
	return steps, err
}

func stepsText(value any) []byte {
	switch value := value.(type) {
	case raw:
		return value.text
	case string: // a state machine command that contains the steps as text
		return []byte(value)
	}
	return []byte(Show(value))
}

// step parses the next [operation, key, value] step from scanner.
func (s *stepReader) step(scanner *notation.Scanner) (step transactions.Step, err error) {
	var parts [3][]byte
	count, before := 0, *scanner
	scanner.List(func() {
		part := scanner.Raw()
		count++
		if count <= 3 {
			parts[count-1] = part
		}
	})
	if scanner.Err != nil || count < 2 || count > 3 {
		return step, fmt.Errorf("value: %s is not a step; want [operation, key, value]", before.Raw())
	}
	kinds, others, model := registerSteps, listSteps, "list-append"
	if s.model == "list-append" {
		kinds = listSteps
		others = registerSteps
		model = "rw-register"
	}
	name := word(parts[0])
	step.Kind = kinds[string(name)]
	if step.Kind == 0 {
		name = bytes.ToLower(name)
		step.Kind = kinds[string(name)]
	}
	switch {
	case step.Kind == 0 && others[string(name)] != 0:
		return step, fmt.Errorf("value: %s requires --model %s", name, model)
	case step.Kind == 0:
		return step, fmt.Errorf("value: %s is not one of r, w, append", parts[0])
	}
	key := word(parts[1])
	step.Key = s.keys[string(key)]
	if step.Key == "" {
		step.Key = string(key)
		s.keys[step.Key] = step.Key
	}
	isNull := parts[2] == nil || string(parts[2]) == "null" || string(parts[2]) == "nil"
	switch {
	case step.Kind == transactions.ReadList && !isNull:
		step.Seen, err = s.list(step.Key, parts[2])
	case isNull && (step.Kind == transactions.Append || step.Kind == transactions.Write):
		err = errors.New("value: a step writes null, which is reserved for the initial value; write a different value")
	case step.Kind == transactions.Read && !isNull:
		step.Seen = []string{string(parts[2])}
		s.see(parts[2])
	case !isNull:
		step.Value = string(parts[2])
		s.see(parts[2])
	}
	return step, err
}

// word returns an operation name or key without its quotes or leading colon.
func word(text []byte) []byte {
	scanner := notation.Scanner{Text: text}
	return bytes.TrimPrefix(scanner.Word(), []byte(":"))
}

// see records whether text is an integer or a string of digits, in order to detect files that mix
// the two.
func (s *stepReader) see(text []byte) {
	switch c := text[0]; {
	case c == '"' && s.values.digits == 0:
		s.values.see(s.line, strings.Trim(string(text), `"`))
	case s.values.number == 0 && (c == '-' || c >= '0' && c <= '9'):
		s.values.see(s.line, json.Number(text))
	}
}

func (s *stepReader) list(key string, text []byte) ([]string, error) {
	if !isList(text) {
		return nil, fmt.Errorf("value: a read returned %s instead of a list; for registers, use --model rw-register", text)
	}
	text = bytes.TrimSpace(text[1 : len(text)-1])
	longest := s.lists[key]
	if longest == nil {
		longest = &list{}
		s.lists[key] = longest
	}
	if len(text) == 0 {
		return nil, nil
	}
	if bytes.HasPrefix(longest.text, text) {
		if n, whole := slices.BinarySearch(longest.ends, len(text)); whole {
			return slices.Clip(longest.values[:n+1]), nil
		}
	}
	into := &list{}
	if bytes.HasPrefix(text, longest.text) && (len(longest.text) == 0 || bytes.IndexByte([]byte(" ,\n\t"), text[len(longest.text)]) >= 0) {
		into = longest
	}
	start := len(into.text)
	scanner := notation.Scanner{Text: text[start:]}
	for !scanner.AtEnd() {
		value := scanner.Raw()
		if scanner.Err != nil {
			return nil, fmt.Errorf("value: %w", scanner.Err)
		}
		s.see(value)
		into.values, into.ends = append(into.values, string(value)), append(into.ends, start+scanner.Offset())
	}
	into.text = append(into.text, text[start:]...) // copy the text, because the caller may reuse its buffer
	return slices.Clip(into.values), nil
}

// balances converts a read in the bank workload to one Read step per account. It returns no steps
// for a transfer.
func balances(o *operation, value any) ([]transactions.Step, error) {
	switch o.name {
	case "transfer":
		return nil, nil
	case "read":
	default:
		return nil, fmt.Errorf("op: %q is neither read nor transfer", nameOf(o.op))
	}
	accounts, isObject := value.(map[string]any)
	if !isObject {
		if o.outcome != "ok" {
			return nil, nil
		}
		return nil, fmt.Errorf("value: %s is not an object with the balance of each account", Show(value))
	}
	// add a placeholder step, since a transaction with no steps represents a transfer
	if len(accounts) == 0 && o.outcome == "ok" {
		return []transactions.Step{{Kind: transactions.Read, Key: "any"}}, nil
	}
	var steps []transactions.Step
	for _, name := range slices.Sorted(maps.Keys(accounts)) {
		step := transactions.Step{Kind: transactions.Read, Key: name}
		if balance := accounts[name]; balance != nil {
			step.Seen = []string{Show(balance)}
		}
		steps = append(steps, step)
	}
	return steps, nil
}
