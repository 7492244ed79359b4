package histories

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/userfile"
	"quorumlab/linearizability"
	"quorumlab/linearizability/etcd"
	"quorumlab/transactions"
)

// maxBytes is the maximum size of a file that isn't JSON Lines.
const maxBytes = 1 << 30

// File is a history with what else its file contains.
type File struct {
	History linearizability.History
	// Transactions is the history if the file was read by [ReadTransactions].
	Transactions transactions.History
	// Lines are the lines of the operations in the file, counted from 1. nil means that
	// each line is one operation.
	Lines []int
	// Annotations are the faults that the file mentions.
	Annotations []linearizability.Annotation
	// Initial are the initial states in the file, as JSON.
	Initial []Initial
	// Names are the names of clients that have no number.
	Names map[int]string
}

// Initial is the state of an object before the first operation.
type Initial struct {
	Key     string
	AllKeys bool // for all keys without a state of their own
	State   any  // nil, a string, an integer as json.Number, or a list of these
}

// Options decide what a file leaves open.
type Options struct {
	// Operations contains the names or numbers of operations in the file, with the name
	// that package linearizability uses.
	Operations map[string]string
}

// Read reads a history in any format of this package. Errors contain the line, counted
// from 1, and the field.
func Read(r io.Reader, o Options) (File, error) {
	in, err := unpack(r)
	if err != nil {
		return File{}, err
	}
	start, _ := in.Peek(1 << 16)
	if len(o.Operations) == 0 && isOurs(start) {
		h, err := linearizability.ReadHistory(in)
		if err == nil {
			err = mixed(h)
		}
		return File{History: h}, err
	}
	text, rows, err := rowsOf(in, false)
	if err != nil {
		return File{}, ours(text, err)
	}
	t := translator{Options: o}
	file, err := t.translate(rows)
	if err != nil {
		return File{}, ours(text, err)
	}
	return file, nil
}

// QuickCheck is [linearizability.QuickCheck] for a file that may be compressed.
func QuickCheck(r io.Reader) linearizability.Quick {
	in, err := unpack(r)
	if err != nil {
		return linearizability.Quick{}
	}
	return linearizability.QuickCheck(in)
}

// ReadCompact is [linearizability.ReadCompact] for a file that may be compressed.
func ReadCompact(r io.Reader) *linearizability.Compact {
	in, err := unpack(r)
	if err != nil {
		return nil
	}
	c := linearizability.ReadCompact(in)
	if c == nil || (c.Has("read") || c.Has("write") || c.Has("cas")) && mixedIn(c.All()) != nil {
		return nil
	}
	return c
}

// unpack removes gzip and unusual encodings.
func unpack(r io.Reader) (*bufio.Reader, error) {
	in := bufio.NewReaderSize(r, 1<<16)
	if start, _ := in.Peek(2); bytes.Equal(start, []byte{0x1f, 0x8b}) {
		unpacked, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("not valid gzip: %w", err)
		}
		in = bufio.NewReaderSize(unpacked, 1<<16)
	}
	return bufio.NewReaderSize(userfile.NewReader(in), 1<<16), nil
}

// rowsOf reads a text and splits it into rows. With lazy, the inputs and answers in JSON
// and EDN are not decoded.
func rowsOf(in io.Reader, lazy bool) (text []byte, rows []row, err error) {
	if text, err = userfile.ReadAll(in, maxBytes); err != nil {
		return nil, nil, err
	}
	text = unifyLineEnds(text)
	rows, err = split(text, lazy)
	return text, rows, err
}

// isOurs reports whether the first line of a text is an operation in the format of
// package linearizability, which then reads it without loading the whole file.
func isOurs(start []byte) bool {
	line, _, _ := bytes.Cut(start, []byte("\n"))
	_, err := linearizability.ReadHistory(bytes.NewReader(line))
	return err == nil
}

var strictLine = regexp.MustCompile(`"call"\s*:.*"outcome"\s*:`)

// ours returns the error of the strict reader if a text is meant for it: JSON Lines
// whose first line has its fields.
func ours(text []byte, err error) error {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	var unknown unknownFieldError
	if bytes.HasPrefix(line, []byte("{")) && bytes.HasSuffix(bytes.TrimSpace(line), []byte("}")) &&
		(strictLine.Match(line) || errors.As(err, &unknown)) {
		// Other types are accepted here, for times and clients, so the strict reader doesn't
		// know what is wrong with them.
		if _, strict := linearizability.ReadHistory(bytes.NewReader(text)); strict != nil && !strings.Contains(strict.Error(), "does not fit") {
			return strict
		}
	}
	return err
}

// mixture notices if some values are integers and others are texts of digits. Such
// histories usually come from a client that converts only one side, and their violations
// mean nothing.
type mixture struct{ number, digits int } // the first line with each

func (m *mixture) see(line int, field string, value any) error {
	switch value := value.(type) {
	case int64, json.Number:
		if m.number == 0 {
			m.number = line
		}
	case string:
		if m.digits == 0 && wholeNumber.MatchString(value) {
			m.digits = line
		}
	}
	if m.number > 0 && m.digits > 0 {
		return fmt.Errorf("line %d: %s: %s: values are integers in line %d, but strings of digits in line %d; use only one type",
			line, field, show(value), m.number, m.digits)
	}
	return nil
}

// mixed returns an error if the values of registers are a mixture.
func mixed(h linearizability.History) error { return mixedIn(slices.Values(h)) }

func mixedIn(h iter.Seq[linearizability.Operation]) error {
	var m mixture
	i := -1
	for op := range h {
		i++
		var err error
		switch in := op.Input.(type) {
		case linearizability.Write:
			err = m.see(i+1, "in", in.Value)
		case linearizability.CompareAndSwap:
			err = cmp.Or(m.see(i+1, "in", in.Old), m.see(i+1, "in", in.New))
		case linearizability.Read:
			if op.Outcome == linearizability.OutcomeOK {
				err = m.see(i+1, "out", op.Output)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unifyLineEnds replaces all kinds of line ends by line feeds.
func unifyLineEnds(text []byte) []byte {
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}

// split finds out the format of a text and splits it into rows.
func split(text []byte, lazy bool) ([]row, error) {
	start := bytes.TrimSpace(text)
	switch {
	case len(start) == 0:
		return nil, errors.New("line 1: missing, the file is empty")
	case isPage(start):
		return splitPage(text)
	case isEDN(start):
		return splitObjects(text, true, lazy)
	case start[0] == '{' || start[0] == '[':
		return splitObjects(text, false, lazy)
	case isLog(start):
		return splitLog(text)
	}
	return splitCSV(text)
}

// AtLine returns an error of [linearizability.Check] or [transactions.Check] with the
// lines instead of the positions of operations.
func (f File) AtLine(err error) error {
	return atLines(errors.New(position.ReplaceAllString(err.Error(), "line $1")), f.Lines)
}

var position = regexp.MustCompile(`\b(?:operation|transaction) (\d+)\b`)

var lineNumber = regexp.MustCompile(`\bline (\d+)\b`)

// atLines replaces the positions of operations in an error by lines of the file.
func atLines(err error, lines []int) error {
	return renumberedError{err, lineNumber.ReplaceAllStringFunc(err.Error(), func(found string) string {
		number, _ := strconv.Atoi(found[len("line "):])
		if number < 1 || number > len(lines) {
			return found
		}
		return fmt.Sprintf("line %d", lines[number-1])
	})}
}

// renumberedError is an error whose text has other line numbers.
type renumberedError struct {
	err  error
	text string
}

func (e renumberedError) Error() string { return e.text }
func (e renumberedError) Unwrap() error { return e.err }

// AddEtcd adds the operations of a file of an etcd robustness report to a history.
func AddEtcd(h *etcd.History, r io.Reader, name string) error {
	in, err := unpack(r)
	if err != nil {
		return err
	}
	return h.Add(in, name)
}
