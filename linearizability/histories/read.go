package histories

import (
	"cmp"
	"fmt"
	"io"

	"quorumlab/internal/checkers/etcd"
	"quorumlab/internal/checkers/historyfile"
	"quorumlab/internal/checkers/position"
	"quorumlab/linearizability"
	"quorumlab/transactions"
)

// File holds a history and the metadata read from the same file.
type File struct {
	History linearizability.History
	// Transactions holds the history instead of History if the file was read by [ReadTransactions].
	Transactions transactions.History
	// Lines holds the 1-based line number of each operation in the file. If it is nil, operation i
	// is on line i+1.
	Lines []int
	// Annotations lists the faults recorded in the file.
	Annotations []linearizability.Annotation
	// Initial lists the initial states declared in the file.
	Initial []Initial
	// Names maps client numbers to display names, for clients that the file identifies differently.
	Names map[int]string
	// Unchecked describes information in the file that could affect the verdict but is not
	// represented in the history. If it is non-empty, a verdict on the history does not necessarily
	// apply to the file.
	Unchecked string
}

// Initial is the state of an object before the first operation.
type Initial struct {
	Key     string
	AllKeys bool // whether State is the default for all keys that have no specific initial state
	State   any  // nil, a string, an integer as a json.Number, or a slice of these
}

// Options resolves ambiguities in a history file.
type Options struct {
	// Operations maps the operation names or numeric codes in the file to the names that package
	// linearizability uses, such as "read".
	Operations map[string]string
}

// Read reads a history in any supported format. Errors identify the 1-based line number and the
// invalid field.
func Read(r io.Reader, o Options) (File, error) {
	f, err := historyfile.Read(r, o.Operations)
	if err != nil {
		return File{}, err
	}
	objects, err := f.Objects()
	if err != nil {
		return File{}, err
	}
	file := fileOf(f)
	file.History = objects.History
	file.Lines = objects.Lines
	file.Names = objects.Names
	file.Unchecked = cmp.Or(file.Unchecked, objects.Weakened)
	for _, drain := range objects.Drains {
		if len(drain) > 1 {
			file.Unchecked = cmp.Or(file.Unchecked, fmt.Sprintf("line %d: the order of the drained messages is not checked", file.Lines[drain[0]]))
		}
	}
	for _, i := range objects.Doubtful {
		file.History[i].Outcome, file.History[i].Output = linearizability.OutcomeUnknown, nil
		file.Unchecked = cmp.Or(file.Unchecked, fmt.Sprintf("line %d: empty responses may actually be timeouts", file.Lines[i]))
	}
	return file, nil
}

// fileOf returns a File that holds f's metadata but no history.
func fileOf(f *historyfile.File) File {
	file := File{Annotations: f.Annotations, Unchecked: f.Dropped}
	for _, state := range f.Initial {
		file.Initial = append(file.Initial, Initial(state))
	}
	return file
}

// QuickCheck is like [linearizability.QuickCheck], but also accepts gzip-compressed input.
func QuickCheck(r io.Reader) linearizability.Quick {
	in, err := historyfile.Unpack(r)
	if err != nil {
		return linearizability.Quick{}
	}
	return linearizability.QuickCheck(in)
}

// ReadCompact is like [linearizability.ReadCompact], but also accepts gzip-compressed input. It
// returns nil if register values mix integers with strings of digits.
func ReadCompact(r io.Reader) *linearizability.Compact {
	in, err := historyfile.Unpack(r)
	if err != nil {
		return nil
	}
	c := linearizability.ReadCompact(in)
	if c == nil || (c.Has("read") || c.Has("write") || c.Has("cas")) && historyfile.IsMixed(c.All()) {
		return nil
	}
	return c
}

// AtLine rewrites an error from [linearizability.Check] or [transactions.Check] so that it refers
// to line numbers in the file instead of positions in the history.
func (f File) AtLine(err error) error { return position.InFile(err, f.Lines) }

// AddEtcd is like [etcd.History.Add], but also accepts gzip-compressed input.
func AddEtcd(h *etcd.History, r io.Reader, name string) error {
	in, err := historyfile.Unpack(r)
	if err != nil {
		return err
	}
	return h.Add(in, name)
}
