package check

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"quorumlab/internal/names"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// open opens a file, or standard input for "-".
func (j *job) open(path string) (io.ReadCloser, error) {
	if path != "-" {
		return os.Open(path)
	}
	if buffered, ok := j.Stdin.(*bytes.Reader); ok { // by findModel
		fromStart := *buffered
		return io.NopCloser(&fromStart), nil
	}
	return io.NopCloser(j.Stdin), nil
}

func (j *job) readHistory() (*histories.File, error) {
	in, err := j.open(j.path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var read histories.File
	if j.model != nil && j.model.family == transactionFamily {
		read, err = histories.ReadTransactions(in, j.model.name)
	} else {
		read, err = histories.Read(in, histories.Options{Operations: j.Operations})
	}
	if op, ok := errors.AsType[names.UnknownOperation](err); ok && len(j.Operations) == 0 && simpleName.MatchString(op.Name) {
		err = fmt.Errorf("%w; if it is one of them, type --operations %s=NAME", err, op.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", j.path, err)
	}
	return &read, nil
}

// simpleName matches the names that need no quotes in --operations.
var simpleName = regexp.MustCompile(`^[\w-]+$`)

// addInitial puts the initial state of the flag or of the file into the history.
func (j *job) addInitial(read *histories.File) error {
	states, source, err := j.initialStates(read)
	if err != nil || len(states) == 0 {
		return err
	}
	if _, err := read.Begin(j.model.name, states); err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	return nil
}

// initialStates returns the initial states of the flag or of the file, and where they
// are from.
func (j *job) initialStates(read *histories.File) (states []histories.Initial, source string, err error) {
	if !j.HasInitial {
		return read.Initial, "initial state in the file", nil
	}
	if len(read.Initial) > 0 {
		return nil, "", errors.New("--initial: the file has an initial state too; remove one of them")
	}
	if states, err = histories.ParseInitial(j.Initial); err != nil {
		return nil, "", fmt.Errorf("--initial: %w", err)
	}
	return states, "--initial", nil
}

// overlaps reports whether an annotation is in the time range of a history.
func overlaps(h linearizability.History) func(linearizability.Annotation) bool {
	first, last := h[0].Call, h[0].Call
	for _, op := range h {
		first, last = min(first, op.Call), max(last, op.Call, op.Return)
	}
	return func(a linearizability.Annotation) bool { return a.Start <= last && max(a.Start, a.End) >= first }
}

// readAnnotations reads a file of annotations, if there is one.
func readAnnotations(path string) ([]linearizability.Annotation, error) {
	if path == "" {
		return nil, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("--annotations: %w", err)
	}
	defer file.Close()
	all, err := linearizability.ReadAnnotations(file)
	if err != nil {
		return nil, fmt.Errorf("--annotations: %s: %w", path, err)
	}
	return all, nil
}
