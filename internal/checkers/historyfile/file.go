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

// File is a parsed history file. The conversion methods may update its exported fields.
type File struct {
	// Initial lists the initial states declared in the file.
	Initial []Initial
	// ZeroValue is the value that unset keys appear to have in a Porcupine visualisation, or nil if
	// there is none. It uses the same representation as Initial.State.
	ZeroValue any
	// Annotations lists the faults recorded in the file.
	Annotations []linearizability.Annotation
	// Dropped describes the first piece of information that was lost while converting the file for
	// a checker, and that could change the verdict in either direction. It is empty if nothing was
	// lost.
	Dropped string
	// Unit is the unit in which to display durations from the converted histories.
	Unit Unit

	names       map[string]string // user-specified mapping of operation names
	text        []byte
	plain       *Objects // set if the file is in the native format of package linearizability
	translated  *Objects
	regular     *regular // set only by ReadRegularTransactions, which bypasses the general parser
	all         []operation
	faults      []fault
	values      mixture
	ignored     map[string]bool // names of Jepsen fields that were ignored
	ordered     bool            // whether line order is more precise than the timestamps
	isLog       bool            // whether the file is a history.txt, which lacks flags such as :final?
	isVersioned bool            // whether the file is a Porcupine visualisation of promise.VersionedKV operations
	// These fields detect whether the writes in a Porcupine history use the "ok" output field to
	// report success. acknowledged is set if any write has ok=true, and rejectedLine is the first
	// line on which a write has ok=false.
	acknowledged bool
	rejectedLine int
}

// Initial is the state of an object before the first operation.
type Initial struct {
	Key     string
	AllKeys bool // whether State is the default for all keys that have no specific initial state
	State   any  // decoded JSON, with numbers as json.Number
}

// Unit is a time unit for display.
type Unit struct {
	Name  string  // "ms", or empty to use the file's own unit
	Ticks float64 // number of history time units per display unit, or 0 if the times indicate only order
}

var milliseconds = Unit{"ms", 1e6} // for histories whose times are in nanoseconds

// Read reads a history file in any supported format. The names argument maps custom operation names
// in the file to their canonical names. Errors identify the 1-based line number and the invalid
// field.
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

// parse extracts the operations from the file's text. It does nothing if the file has already been
// parsed.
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
		all[i].name, _ = f.name(all[i].op) // ignore invalid operation names here; File.Objects reports them later
	}
	if err := f.setTimes(all); err != nil {
		return err
	}
	f.all = all
	return nil
}

// split detects the file's format and splits its text into rows.
func (f *File) split() ([]row, error) {
	start := bytes.TrimSpace(f.text)
	switch {
	case len(start) == 0:
		return nil, userfile.Errorf(1, "the file is empty")
	case isPage(start):
		return f.splitPage()
	case isEDN(start):
		return f.splitObjects(true)
	case start[0] == '{' || start[0] == '[':
		return f.splitObjects(false)
	case bytes.Count(start, []byte("\n")) > maxRecords: // reject the file before its rows exhaust memory
		return nil, errTooManyRecords
	case isLog(start):
		f.isLog = true
		return f.splitLog()
	}
	return f.splitCSV()
}

// drop records that information on the given line was discarded even though it could affect the
// verdict. Only the first such message is kept.
func (f *File) drop(line int, format string, values ...any) {
	if f.Dropped == "" {
		f.Dropped = fmt.Sprintf("line %d: ", line) + fmt.Sprintf(format, values...)
	}
}

// unifyLineEnds converts CRLF and CR line endings to LF.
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

// IsEtcd reports whether the input looks like a file from an etcd robustness report. It does not
// consume any input.
func IsEtcd(in *bufio.Reader) bool {
	start, _ := in.Peek(in.Size())
	return etcdInput.Match(start) || etcdWatch.Match(start)
}
