package historyfile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"

	"quorumlab/internal/checkers/notation"
	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// ReadRegularTransactions is a streaming fast path for Jepsen transaction histories in EDN or JSON.
// It returns nil if the file contains anything unusual or invalid, in which case the caller should
// fall back to [Read]. The resulting File supports only [File.Times], and [File.Transactions] with
// the returned model.
func ReadRegularTransactions(file io.Reader) (f *File, model string) {
	in, err := Unpack(file)
	if err != nil {
		return nil, ""
	}
	start, _ := in.Peek(in.Size())
	start = bytes.TrimSpace(start)
	if !isEDN(start) && !jsonStart.Match(start) {
		return nil, ""
	}
	if bytes.Contains(start, []byte("append")) {
		model = "list-append"
	} else {
		model = "rw-register"
	}
	f = &File{regular: &regular{}}
	r := regularReader{stepReader: newStepReader(f, model), edn: isEDN(start), open: make(map[int]*openCall), last: -1}
	if !r.readAll(in) || !r.isTypical || f.Dropped != "" || f.values.found() {
		return nil, ""
	}
	return f, model
}

// regular is a transaction history read by ReadRegularTransactions.
type regular struct {
	Transactions
	returnLines []int32
}

// times implements [File.Times] for files that are ordered by line rather than by timestamp.
func (r *regular) times() map[int64]string {
	texts := make(map[int64]string)
	for i, t := range r.History {
		texts[t.Call] = fmt.Sprint("line ", r.Lines[i])
		if t.Outcome != linearizability.OutcomeUnknown {
			texts[t.Return] = fmt.Sprint("line ", r.returnLines[i])
		}
	}
	return texts
}

// regularReader pairs calls with returns like [File.operations], but in a single streaming pass.
// Its methods return false as soon as the file turns out to need the general parser.
type regularReader struct {
	*stepReader
	edn           bool
	open          map[int]*openCall // indexed by client
	records       int
	written, last int64 // time of the last record, as written in the file and as adjusted for the history
	timed         bool
	// isTypical reports whether some committed transaction has multiple steps, including a write.
	// If not, the file may be a non-transactional history, and is left to the general parser.
	isTypical bool
}

// openCall is a client's most recent call.
type openCall struct {
	index int // index in the history, or -1 once the call has returned
	steps []byte
}

// event holds the raw text of the fields in one Jepsen record.
type event struct{ kind, op, client, time, value []byte }

var errIrregular = errors.New("the file requires the general parser")

func (r *regularReader) readAll(in io.Reader) bool {
	splitter := notation.Splitter{EDN: r.edn}
	objects := bufio.NewScanner(in)
	objects.Buffer(make([]byte, 1<<16), 1<<20)
	objects.Split(func(text []byte, atEnd bool) (int, []byte, error) {
		n, object, err := splitter.Split(text, atEnd)
		if passed := text[:n]; userfile.Check(passed) != nil || bytes.Count(passed, []byte("\r")) != bytes.Count(passed, []byte("\r\n")) {
			return 0, nil, errIrregular
		}
		return n, object, err
	})
	for objects.Scan() {
		if e, ok := r.split(objects.Bytes()); !ok || !r.setTime(e.time) || !r.add(&e, splitter.Line) {
			return false
		}
	}
	for _, c := range r.open {
		if c.index >= 0 && !r.finish(c, linearizability.OutcomeUnknown, nil, 0) {
			return false
		}
	}
	return objects.Err() == nil
}

// split extracts the fields of a record. It returns false if the record is malformed or has an
// unexpected field.
func (r *regularReader) split(object []byte) (e event, ok bool) {
	ok = r.edn || json.Valid(object)
	scanner := notation.Scanner{Text: object}
	scanner.Object(func(name []byte) {
		value := scanner.Raw()
		var field *[]byte
		switch string(name) {
		case "type":
			field = &e.kind
		case "f":
			field = &e.op
		case "process":
			field = &e.client
		case "time":
			field = &e.time
		case "value":
			field = &e.value
		default:
			ok = ok && slices.Contains(harmless, string(name))
			return
		}
		ok, *field = ok && *field == nil, value
	})
	return e, ok && scanner.Err == nil
}

// setTime parses a record's time and makes it strictly greater than the previous time, as
// [File.timesOf] does.
func (r *regularReader) setTime(text []byte) bool {
	r.records++
	if r.records == 1 {
		r.timed = text != nil
	}
	at, ok := int64(0), text == nil
	if r.timed {
		at, ok = natural(text)
	}
	r.ordered = r.ordered || r.records > 1 && at == r.written
	ok = ok && at >= r.written && at < math.MaxInt64-maxRecords && r.records <= maxRecords
	r.written, r.last = at, max(at, r.last+1)
	return ok
}

// natural parses a non-negative decimal integer that has no sign or leading zeros.
func natural(text []byte) (int64, bool) {
	n, err := strconv.ParseUint(string(text), 10, 63)
	return int64(n), err == nil && (text[0] != '0' || len(text) == 1)
}

// symbol returns the name in an EDN keyword or a JSON string, depending on the file's format. It
// returns nil for any other value.
func (r *regularReader) symbol(text []byte) []byte {
	switch {
	case r.edn && len(text) > 0 && text[0] == ':':
		return text[1:]
	case !r.edn && len(text) > 1 && text[0] == '"':
		return text[1 : len(text)-1]
	}
	return nil
}

var outcomes = map[string]linearizability.Outcome{"ok": linearizability.OutcomeOK, "fail": linearizability.OutcomeFailed, "info": linearizability.OutcomeUnknown}

func (r *regularReader) add(e *event, line int) bool {
	kind := r.symbol(e.kind)
	if string(r.symbol(e.client)) == "nemesis" {
		return string(kind) == "info"
	}
	client, ok := natural(e.client)
	if !ok || client > math.MaxInt32 || string(r.symbol(e.op)) != "txn" || !isList(e.value) {
		return false
	}
	c := r.open[int(client)]
	if c == nil {
		c = &openCall{index: -1}
		r.open[int(client)] = c
	}
	if outcome, returns := outcomes[string(kind)]; returns {
		return c.index >= 0 && r.finish(c, outcome, raw{e.value, r.edn}, line)
	}
	if string(kind) != "invoke" || c.index >= 0 {
		return false
	}
	h := r.regular
	c.index, c.steps = len(h.History), append(c.steps[:0], e.value...)
	// double the capacity, since append's smaller growth factor would copy four times as often
	if len(h.History) == cap(h.History) {
		h.History = slices.Grow(h.History, len(h.History))
	}
	h.History = append(h.History, transactions.Transaction{Client: int(client), Call: r.last, Return: r.last})
	h.Lines, h.returnLines = append(h.Lines, line), append(h.returnLines, 0)
	return true
}

// finish records the outcome and response of the transaction whose pending call is c.
func (r *regularReader) finish(c *openCall, outcome linearizability.Outcome, answer any, line int) bool {
	h := r.regular
	steps, err := r.read(&operation{line: h.Lines[c.index], hasIn: true, in: raw{c.steps, r.edn}, answer: answer}, outcome)
	t := &h.History[c.index]
	t.Steps = steps
	t.Outcome = outcome
	if outcome != linearizability.OutcomeUnknown {
		t.Return, h.returnLines[c.index] = r.last, int32(line)
	}
	c.index = -1
	r.isTypical = r.isTypical || outcome == linearizability.OutcomeOK && len(steps) > 1 && slices.ContainsFunc(steps, func(s transactions.Step) bool { return s.Value != "" })
	return err == nil
}
