package histories

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/checkers/historyfile"
	"quorumlab/internal/checkers/position"
	"quorumlab/linearizability"
)

// ParseInitial parses a user-specified initial state: either a single JSON value that applies to
// all keys, or a JSON object that maps each key to its state. Text that is not valid JSON is
// treated as a string, unless it starts with a brace, bracket or quote.
func ParseInitial(text string) ([]Initial, error) {
	if !json.Valid([]byte(text)) {
		if strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[") || strings.HasPrefix(text, `"`) {
			return nil, fmt.Errorf("%s is not valid JSON", text)
		}
		return []Initial{{AllKeys: true, State: text}}, nil
	}
	value, err := historyfile.JSONValue([]byte(text))
	if err != nil {
		return nil, err
	}
	byKey, isObject := value.(map[string]any)
	if !isObject {
		return []Initial{{AllKeys: true, State: value}}, nil
	}
	var all []Initial
	for key, state := range byKey {
		all = append(all, Initial{Key: key, State: state})
	}
	slices.SortFunc(all, func(a, b Initial) int { return strings.Compare(a.Key, b.Key) })
	return all, nil
}

// Begin adds the initial states to f.History for the named linearizability model. For most models,
// it adds operations by a separate client that precede all other operations in time. For a log,
// whose initial state is its first offset, it subtracts that offset from all offsets instead. Begin
// returns the number of operations that it appended to f.History.
//
// To check sequential consistency, pass their client to [linearizability.Model.WithInitialClient].
func (f *File) Begin(model string, states []Initial) (int, error) {
	byKey := make(map[string]any)
	first, client := int64(math.MaxInt64), 0
	for _, op := range f.History {
		byKey[op.Key] = nil
		first, client = min(first, op.Call), max(client, op.Client+1)
	}
	for _, s := range states {
		if s.AllKeys {
			for key := range byKey {
				byKey[key] = s.State
			}
		}
	}
	for _, s := range states {
		if !s.AllKeys {
			byKey[s.Key] = s.State
		}
	}
	if model == "log" {
		return 0, f.shift(byKey)
	}
	var before linearizability.History
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		inputs, err := inputsOf(model, byKey[key])
		if err != nil {
			return 0, err
		}
		for _, in := range inputs {
			op := linearizability.Operation{Client: client, Key: key, Input: in, Outcome: linearizability.OutcomeOK}
			switch in.(type) {
			case linearizability.Insert, linearizability.Acquire:
				op.Output = true
			}
			before = append(before, op)
		}
	}
	if len(before) == 0 {
		return 0, nil
	}
	if first < math.MinInt64+2*int64(len(before)) {
		return 0, errors.New("cannot insert the initial state before the first call; use larger timestamps")
	}
	for i := range before {
		before[i].Call = first - 2*int64(len(before)-i)
		before[i].Return = before[i].Call + 1
	}
	if f.Names == nil {
		f.Names = make(map[int]string)
	}
	f.Names[client] = "initial state"
	f.History = append(f.History, before...)
	return len(before), mixedInitial(f.History, len(before))
}

// mixedInitial returns an error if the initial state is an integer and the file's values are
// strings of digits, or vice versa.
func mixedInitial(h linearizability.History, before int) error {
	write, writes := h[len(h)-before].Input.(linearizability.Write)
	if !writes || !historyfile.IsMixed(slices.Values(h)) || historyfile.IsMixed(slices.Values(h[:len(h)-before])) {
		return nil
	}
	value := write.Value
	if text, isText := value.(string); isText {
		return fmt.Errorf("%q is a string, but the values in the file are integers; use %s", text, text)
	}
	return fmt.Errorf("%v is an integer, but the values in the file are strings; use '\"%v\"'", value, value)
}

// inputsOf returns the inputs that bring a new object of the named model into the given state.
func inputsOf(model string, state any) ([]linearizability.Input, error) {
	if state == nil {
		return nil, nil
	}
	number, isNumber := state.(json.Number)
	text, isText := state.(string)
	list, isList := state.([]any)
	n, err := number.Int64()
	if isNumber && err != nil {
		return nil, fmt.Errorf("%s is not a 64-bit integer", number)
	}
	switch model {
	case "text":
		return []linearizability.Input{linearizability.Write{Value: historyfile.KeyText(state)}}, nil
	case "register", "kv":
		if isNumber {
			return []linearizability.Input{linearizability.Write{Value: n}}, nil
		}
		if isText {
			return []linearizability.Input{linearizability.Write{Value: text}}, nil
		}
		return nil, fmt.Errorf("%s is not a string or an integer", historyfile.Show(state))
	case "counter":
		if !isNumber {
			return nil, fmt.Errorf("%s is not an integer", historyfile.Show(state))
		}
		return []linearizability.Input{linearizability.Add{Delta: n}}, nil
	case "lock":
		if !isText && !isNumber {
			return nil, fmt.Errorf("%s is not a valid lock owner; want a string or an integer", historyfile.Show(state))
		}
		return []linearizability.Input{linearizability.Acquire{Owner: historyfile.KeyText(state)}}, nil
	}
	if !isList {
		return nil, fmt.Errorf(`%s is not a list of values, such as ["a","b"]`, historyfile.Show(state))
	}
	var inputs []linearizability.Input
	for _, item := range list {
		value := historyfile.KeyText(item)
		if model == "set" {
			inputs = append(inputs, linearizability.Insert{Value: value})
		} else {
			inputs = append(inputs, linearizability.Enqueue{Value: value})
		}
	}
	return inputs, nil
}

// shift rebases each log so that its first offset, given in byKey, becomes zero.
func (f *File) shift(byKey map[string]any) error {
	first := make(map[string]int64)
	for key, state := range byKey {
		number, isNumber := state.(json.Number)
		n, err := number.Int64()
		if state != nil && (!isNumber || err != nil || n < 0) {
			return fmt.Errorf("%s is not a valid first offset; want a non-negative integer", historyfile.Show(state))
		}
		first[key] = n
	}
	f.History = slices.Clone(f.History)
	for i := range f.History {
		op := &f.History[i]
		start := first[op.Key]
		lower := func(offset int64) (int64, error) {
			if offset < start {
				return 0, f.AtLine(position.Errorf("%v: offset %d is before the log's first offset, %d", position.Operation(i), offset, start))
			}
			return offset - start, nil
		}
		var err error
		switch in := op.Input.(type) {
		case linearizability.Send:
			if offset, known := op.Output.(int64); known {
				op.Output, err = lower(offset)
			}
		case linearizability.Poll:
			in.Offset, err = lower(in.Offset)
			op.Input = in
		case linearizability.Consume:
			if records, known := op.Output.(linearizability.Records); known {
				list := records.List()
				for j := range list {
					if list[j].Offset, err = lower(list[j].Offset); err != nil {
						return err
					}
				}
				op.Output = linearizability.NewRecords(list...)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
