package linearizability

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"quorumlab/internal/checkers/position"
	"quorumlab/internal/text/userfile"
)

// maxLineBytes is the maximum length of a line in a history file.
const maxLineBytes = 1 << 18

// ReadHistory reads a history in JSON Lines format. It accepts the output of [WriteHistory], along
// with the following variations:
//
//   - Register and key values are strings or integers, and 1 differs from "1". Other models read
//     integers as strings, so a file that contains both 1 and "1" for them is rejected as
//     ambiguous.
//   - "in" may be null if the operation takes no input, and "out" may be null if the outcome is not
//     ok. An add without "in" adds 1.
//   - For a cas, "in" is [old, new], or an object with the fields "old" and "new", or "from" and
//     "to". If the outcome is ok and "out" is missing, it defaults to true, which suits files that
//     record an unsuccessful cas as failed. The same default applies to acquire and release.
//   - For a write or an enqueue, "out" may be missing, null, true, "ok", or a copy of the input.
//   - For an add, "out" is the previous value, and for a send it is the offset. Either may be null
//     or missing if the service returns only an acknowledgement.
//   - An incr is an add that returns the new value, like INCR in Redis.
//   - A delete is a write of null.
//   - For an insert, "out" is null if the service does not report whether the value was new.
//   - For an append, "out" is the previous string, or null if the service returns only an
//     acknowledgement.
//   - For a poll, "in" is the offset, and "out" is the value at that offset or null. Alternatively,
//     "in" may be omitted, and "out" is then an [offset, value] record or a list of records. Such a
//     poll implies nothing about other offsets.
//   - For a command of a custom model, "in" and "out" are strings.
//   - "return" is optional for a failed operation. It must be omitted if the outcome is unknown,
//     and the client may then issue further operations.
//   - Lines may appear in any order, and trailing blank lines are ignored.
//
// Any other input is rejected with an error that identifies the 1-based line number and the invalid
// field.
func ReadHistory(r io.Reader) (History, error) {
	var h History
	var p lineParser
	err := readLines(r, false, func(line []byte) error {
		p.line++
		op, err := p.parse(line)
		h = append(h, op)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(h) == 0 {
		return nil, userfile.Errorf(1, "the file is empty")
	}
	// Each line holds exactly one operation, so positions in the history are also line numbers.
	if err := h.validateClients("line"); err != nil {
		return nil, err
	}
	return h, nil
}

// readLines calls parse for each non-blank line of a JSON Lines file. Unless gaps is true, blank
// lines are allowed only at the end of the file. Errors include the 1-based line number.
func readLines(r io.Reader, gaps bool, parse func(line []byte) error) error {
	lines := bufio.NewScanner(userfile.NewReader(r))
	lines.Buffer(nil, maxLineBytes)
	lines.Split(userfile.SplitLines)
	number, gap := 0, 0
	for lines.Scan() {
		number++
		line := lines.Bytes()
		empty := len(bytes.TrimSpace(line)) == 0
		switch {
		case empty && gap == 0:
			gap = number
			continue
		case empty:
			continue
		case gap > 0 && !gaps:
			return userfile.Errorf(gap, "unexpected empty line")
		}
		err := userfile.Check(line)
		if err == nil {
			err = parse(line)
		}
		if err != nil {
			return position.Errorf("%v: %w", position.Line(number), err)
		}
	}
	if err := lines.Err(); errors.Is(err, bufio.ErrTooLong) {
		return position.Errorf("%v: longer than %d bytes", position.Line(number+1), maxLineBytes)
	} else if err != nil {
		return userfile.Errorf(number+1, "%w", err)
	}
	return nil
}

// lineParser holds the state needed to parse the lines of a history file.
type lineParser struct {
	line int
	// number is the first line on which an integer was given in place of a string, and digits is
	// the first line with a string that looks like an integer. A file that has both is ambiguous.
	number, digits int
	texts          map[string]string // interned strings; see shared
	recent         [256]string       // direct-mapped cache in front of texts
}

// parse decodes and validates the operation on one line.
func (p *lineParser) parse(line []byte) (Operation, error) {
	r, err := p.parseFields(line)
	if err != nil {
		return Operation{}, err
	}
	return p.valid(r)
}

// valid converts a line's fields to an Operation and validates it.
func (p *lineParser) valid(r fields) (Operation, error) {
	op, err := p.operation(r)
	if err != nil {
		return Operation{}, err
	}
	return op, op.validate()
}

// operation converts a line's fields to an Operation, without fully validating it.
func (p *lineParser) operation(r fields) (Operation, error) {
	op := Operation{Key: r.key}
	switch {
	case !r.hasClient:
		return op, errors.New("client: missing")
	case !r.hasCall:
		return op, errors.New("call: missing")
	}
	op.Client, op.Call = r.client, r.call
	var err error
	if op.Outcome, err = parseOutcome(strings.ToLower(r.outcome)); err != nil {
		return op, err
	}
	switch {
	case op.Outcome == OutcomeUnknown && r.hasReturn:
		return op, errors.New("return: not allowed with outcome unknown")
	case op.Outcome == OutcomeOK && !r.hasReturn:
		return op, errors.New("return: missing with outcome ok")
	case r.hasReturn:
		op.Return = r.ret
	case op.Outcome == OutcomeFailed:
		op.Return = op.Call
	}
	if op.Input, err = p.input(r); err != nil {
		return op, err
	}
	op.Output, err = p.output(r, &op)
	return op, err
}

// maxShared is the maximum number of strings that a lineParser interns.
const maxShared = 1 << 16

// shared returns an interned copy of text, so that repeated strings, such as keys and operation
// names, are stored only once.
func (p *lineParser) shared(text []byte) string {
	if len(text) == 0 {
		return ""
	}
	recent := &p.recent[(10*len(text)+int(text[0])+int(text[len(text)-1]))%len(p.recent)]
	if *recent == string(text) {
		return *recent
	}
	if kept, known := p.texts[string(text)]; known {
		*recent = kept
		return kept
	}
	if p.texts == nil {
		p.texts = make(map[string]string)
	}
	kept := string(text)
	if len(p.texts) < maxShared {
		p.texts[kept] = kept
	}
	return kept
}

func parseOutcome(name string) (Outcome, error) {
	for _, o := range []Outcome{OutcomeOK, OutcomeFailed, OutcomeUnknown} {
		if o.String() == name {
			return o, nil
		}
	}
	return 0, fmt.Errorf("outcome: %q is not one of ok, failed, unknown", name)
}
