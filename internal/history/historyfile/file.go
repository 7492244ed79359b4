package historyfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"regexp"

	"quorumlab/internal/text/userfile"
	"quorumlab/linearizability"
)

// File is a history file. Its conversions add to its fields.
type File struct {
	// Initial are the initial states in the file.
	Initial []Initial
	// ZeroValue is what keys without a value hold in the model of a page of Porcupine, or nil.
	// The value is as in Initial.
	ZeroValue any
	// Annotations are the faults that the file mentions.
	Annotations []linearizability.Annotation
	// Dropped is the first thing that was left out, although it could change the verdict either
	// way, or empty.
	Dropped string
	// Unit is that of durations between the times of the converted histories.
	Unit Unit

	names       map[string]string // of operations, as the user has given them
	text        []byte
	plain       *Objects // if the file has the format of package linearizability
	translated  *Objects
	regular     *regular // instead of everything else, see ReadRegularTransactions
	all         []operation
	faults      []fault
	values      mixture
	ignored     map[string]bool // fields of Jepsen's operations
	ordered     bool            // the order of the lines says more than their times
	isLog       bool            // history.txt, which has no marks such as :final?
	isVersioned bool            // a page with the operations of promise.VersionedKV
	// Some write of Porcupine has the field ok, and the one in the line refused doesn't.
	acknowledged bool
	rejectedLine int
}

// Initial is the state of an object before the first operation.
type Initial struct {
	Key     string
	AllKeys bool // for all keys without a state of their own
	State   any  // as from JSON, with numbers as json.Number
}

// Unit is a unit of time for people.
type Unit struct {
	Name  string  // "ms", or empty for the unit of the file
	Ticks float64 // in one unit, or 0 if the times give only an order
}

var milliseconds = Unit{"ms", 1e6} // for times in nanoseconds

// Read reads a file in any format. names has other names of operations, with what they mean.
// Errors contain the line, counted from 1, and the field.
func Read(r io.Reader, names map[string]string) (*File, error) {
	in, err := Unpack(r)
	if err != nil {
		return nil, err
	}
	f := &File{names: names, Unit: Unit{Ticks: 1}}
	pieces, complete, err := readPieces(in)
	if err != nil {
		return nil, err
	}
	if !complete {
		if len(names) > 0 || !isPlain(pieces[0]) {
			return nil, errTooLarge
		}
		var parts []io.Reader
		for _, piece := range pieces {
			parts = append(parts, bytes.NewReader(piece))
		}
		h, err := linearizability.ReadHistory(io.MultiReader(append(parts, in)...))
		f.plain = &Objects{History: h}
		return f, err
	}
	f.text = unifyLineEnds(bytes.Join(pieces, nil))
	relaxJSON(f.text)
	if len(names) == 0 && isPlain(f.text) {
		if f.plain, err = readPlain(f.text, nil); err == nil {
			return f, nil
		}
	}
	return f, f.preferPlain(f.parse())
}

// parse finds the operations, unless it has done so before.
func (f *File) parse() error {
	switch {
	case f.all != nil:
		return nil
	case f.text == nil && f.plain != nil:
		return errTooLarge
	}
	if err := userfile.CheckLines(f.text); err != nil {
		return err
	}
	rows, err := f.split()
	if err != nil {
		return err
	}
	all := onlyReturns(rows)
	if all == nil {
		if all, err = f.operations(rows); err != nil {
			return err
		}
	}
	if len(all) == 0 {
		return userfile.Errorf(1, "the file has no operations")
	}
	for i := range all {
		all[i].name, _ = f.name(all[i].op) // Objects reports errors, once it has unpacked inputs
	}
	if err := f.setTimes(all); err != nil {
		return err
	}
	f.all = all
	return nil
}

// split finds out the format of the text and splits it into rows.
func (f *File) split() ([]row, error) {
	start := bytes.TrimSpace(f.text)
	switch {
	case len(start) == 0:
		return nil, userfile.Errorf(1, "missing, the file is empty")
	case isPage(start):
		return f.splitPage()
	case isEDN(start):
		return f.splitObjects(true)
	case start[0] == '{' || start[0] == '[':
		return f.splitObjects(false)
	case bytes.Count(start, []byte("\n")) > maxRecords: // before the rows fill the memory
		return nil, errTooManyRecords
	case isLog(start):
		f.isLog = true
		return f.splitLog()
	}
	return f.splitCSV()
}

// drop notes that something was left out that could change the verdict.
func (f *File) drop(line int, format string, values ...any) {
	if f.Dropped == "" {
		f.Dropped = fmt.Sprintf("line %d: ", line) + fmt.Sprintf(format, values...)
	}
}

// unifyLineEnds replaces all kinds of line ends by line feeds.
func unifyLineEnds(text []byte) []byte {
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
}

var (
	etcdInput = regexp.MustCompile(`(?s)"Input"\s*:.*"Type"\s*:\s*"(range|txn|leaseGrant|leaseRevoke|defragment|compact)"`)
	etcdWatch = regexp.MustCompile(`(?s)"Request"\s*:\s*\{.*"Responses"\s*:`)
)

// IsEtcd reports whether a text begins like a file in a robustness report of etcd.
func IsEtcd(in *bufio.Reader) bool {
	start, _ := in.Peek(in.Size())
	return etcdInput.Match(start) || etcdWatch.Match(start)
}
