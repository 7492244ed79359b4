package linearizability

import (
	"encoding/json"
	"errors"

	"quorumlab/internal/text/strictjson"
)

// fields holds the parsed fields of one line in a history file. The in and out fields are nil if
// absent, and may alias the line's buffer.
type fields struct {
	hasClient, hasCall, hasReturn bool
	client                        int
	call, ret                     int64
	op, key, outcome              string
	in, out                       json.RawMessage
}

// fieldNames lists the JSON field names of an operation, in the order in which [WriteHistory]
// writes them.
var fieldNames = [...]string{"client", "op", "key", "in", "out", "call", "return", "outcome"}

// Indexes into fieldNames.
const (
	fieldClient = iota
	fieldOp
	fieldKey
	fieldIn
	fieldOut
	fieldCall
	fieldReturn
	fieldOutcome
)

// parseFields splits a line into its fields.
func (p *lineParser) parseFields(line []byte) (fields, error) {
	if f, plain := p.parsePlainFields(line); plain {
		return f, nil
	}
	f, err := parseAnyFields(line)
	f.key = p.shared([]byte(f.key))
	return f, err
}

// parseAnyFields is like parseFields, but always uses the general JSON decoder.
func parseAnyFields(line []byte) (fields, error) {
	var r record
	if err := decodeObject(line, &r); err != nil {
		return fields{}, err
	}
	f := fields{op: r.Op, key: r.Key, outcome: r.Outcome, in: r.In, out: r.Out}
	if r.Client != nil {
		f.hasClient, f.client = true, *r.Client
	}
	if r.Call != nil {
		f.hasCall, f.call = true, *r.Call
	}
	if r.Return != nil {
		f.hasReturn, f.ret = true, *r.Return
	}
	return f, nil
}

// decodeObject decodes a line that must contain exactly one JSON object.
func decodeObject(line []byte, into any) error {
	err := strictjson.Decode(line, into)
	switch {
	case errors.Is(err, strictjson.ErrTruncated):
		return errors.New("incomplete JSON object; each object must be on a single line")
	case errors.Is(err, strictjson.ErrTrailing):
		return errors.New("multiple JSON objects on one line; write one object per line")
	}
	return err
}
