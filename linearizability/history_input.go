package linearizability

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/strictjson"
)

// nullaryInputs maps operation names to the inputs that take no argument, and stringInputs maps
// them to constructors for the inputs that take a string. The remaining operations (write, delete,
// cas, add, incr and poll) are parsed individually.
var (
	nullaryInputs = map[string]Input{"read": Read{}, "dequeue": Dequeue{}, "receive": Receive{}}
	stringInputs  = map[string]func(string) Input{
		"append":      func(s string) Input { return Append{s} },
		"enqueue":     func(s string) Input { return Enqueue{s} },
		"send":        func(s string) Input { return Send{s} },
		"acknowledge": func(s string) Input { return Acknowledge{s} },
		"expire":      func(s string) Input { return Expire{s} },
		"insert":      func(s string) Input { return Insert{s} },
		"remove":      func(s string) Input { return Remove{s} },
		"contains":    func(s string) Input { return Contains{s} },
		"acquire":     func(s string) Input { return Acquire{s} },
		"release":     func(s string) Input { return Release{s} },
		"command":     func(s string) Input { return Command{s} },
	}
)

func (p *lineParser) input(r fields) (Input, error) {
	if r.op == "" {
		return nil, errors.New("op: missing")
	}
	r.op = strings.ToLower(r.op)
	if input, known := nullaryInputs[r.op]; known {
		if !isNull(r.in) {
			return nil, fmt.Errorf("in: %s takes no input", r.op)
		}
		return input, nil
	}
	if ofText, known := stringInputs[r.op]; known {
		if r.in == nil {
			if r.op == "acquire" || r.op == "release" {
				return nil, fmt.Errorf("in: missing for op %s; want the lock owner", r.op)
			}
			return nil, fmt.Errorf("in: missing for op %s", r.op)
		}
		text, err := p.text("in", r.in)
		return ofText(text), err
	}
	switch r.op {
	case "add":
		if isNull(r.in) {
			return Add{1}, nil
		}
		delta, err := parseInteger("in", r.in)
		return Add{delta}, err
	case "poll":
		if isNull(r.in) {
			return Consume{}, nil
		}
		if isList(r.out) && !isEmptyList(r.out) { // the response lists records, whereas a Poll returns one value
			return Consume{}, nil
		}
		offset, err := parseInteger("in", r.in)
		return Poll{offset}, err
	case "incr":
		if isNull(r.in) {
			return Add{1}, nil
		}
		delta, err := parseInteger("in", r.in)
		return Add{delta}, err
	case "delete":
		if !isNull(r.in) {
			return nil, errors.New(`in: delete takes no input; put the key in the "key" field`)
		}
		return Write{nil}, nil
	case "write":
		if r.in == nil {
			return nil, errors.New("in: missing for op write")
		}
		value, err := parseScalar("in", r.in)
		return Write{value}, err
	case "cas":
		if r.in == nil {
			return nil, errors.New("in: missing for op cas")
		}
		return parseCompareAndSwap(r.in)
	}
	return nil, names.UnknownOperation{Name: r.op, Known: opNames()}
}

// opNames returns the sorted names of all supported operations.
func opNames() []string {
	names := []string{"write", "delete", "cas", "add", "incr", "poll"}
	names = slices.AppendSeq(names, maps.Keys(nullaryInputs))
	names = slices.AppendSeq(names, maps.Keys(stringInputs))
	slices.Sort(names)
	return names
}

// swapValues returns the old and new values in the JSON object of a cas, or nil if the object does not
// consist of either "old" and "new", or "from" and "to".
func swapValues(object json.RawMessage) []json.RawMessage {
	var swap struct{ Old, New, From, To json.RawMessage }
	switch {
	case strictjson.Decode(object, &swap) != nil:
	case swap.Old != nil && swap.New != nil && swap.From == nil && swap.To == nil:
		return []json.RawMessage{swap.Old, swap.New}
	case swap.From != nil && swap.To != nil && swap.Old == nil && swap.New == nil:
		return []json.RawMessage{swap.From, swap.To}
	}
	return nil
}

func parseCompareAndSwap(in json.RawMessage) (Input, error) {
	var pair []json.RawMessage
	if in[0] == '{' {
		pair = swapValues(in)
	} else if json.Unmarshal(in, &pair) != nil {
		pair = nil
	}
	if len(pair) != 2 {
		return nil, fmt.Errorf("in: cas takes [old, new], not %s", in)
	}
	before, err := parseScalar("in (old)", pair[0])
	if err != nil {
		return nil, err
	}
	after, err := parseScalar("in (new)", pair[1])
	if err != nil {
		return nil, err
	}
	return CompareAndSwap{Old: before, New: after}, nil
}
