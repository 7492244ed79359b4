package supervisor

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

// Outcome is the result of an attempt, that is, of one call to a part's Try, Simple or Warn
// function.
type Outcome struct {
	Text          string // explanation of the failure, or "" on success
	Page, Summary string
	Abandoned     bool // the attempt exceeded its limits and may still be running
	Ended         bool // the attempt terminated the process
}

// phase indicates how far grading has progressed.
type phase int

const (
	starting phase = iota
	grading
	finished
)

// record is one line of the journal file. Exactly one of its fields is set.
type record struct {
	Phase   phase    `json:",omitempty"`
	Outcome *Outcome `json:",omitempty"`
}

// Journal stores the outcome of each attempt in a file, so that a new worker can resume grading. A
// nil *Journal is valid and stores nothing.
type Journal struct {
	path     string
	known    []Outcome // outcomes recorded by earlier workers
	attempts int
	err      error // first error encountered while accessing the file
}

// Begin loads the test outcomes recorded by earlier worker processes, which the student's code
// terminated. It must be called before the first call to [Journal.Attempt].
func (j *Journal) Begin() {
	if j == nil {
		return
	}
	_, j.known, j.err = j.read()
	j.err = cmp.Or(j.err, j.add(record{Phase: grading}))
}

// Attempt runs one of the grader's test functions and records its outcome. If an earlier worker
// process has already run this function, Attempt returns the recorded outcome instead.
func (j *Journal) Attempt(attempt func() Outcome) Outcome {
	if j == nil {
		return attempt()
	}
	j.attempts++
	if j.attempts <= len(j.known) {
		return j.known[j.attempts-1]
	}
	o := attempt()
	j.err = cmp.Or(j.err, j.add(record{Outcome: &o}))
	return o
}

// Finish marks grading as complete, and must be called after the last attempt. It returns the first
// error encountered while reading or writing the journal.
func (j *Journal) Finish() error {
	if j == nil {
		return nil
	}
	return cmp.Or(j.err, j.add(record{Phase: finished}))
}

func (j *Journal) add(r record) error {
	file, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(r), file.Close())
}

func (j *Journal) read() (last phase, outcomes []Outcome, err error) {
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		return starting, nil, nil
	}
	for line := range bytes.Lines(text) {
		var r record
		if err := json.Unmarshal(line, &r); err != nil {
			return last, nil, err
		}
		last = cmp.Or(r.Phase, last)
		if r.Outcome != nil {
			outcomes = append(outcomes, *r.Outcome)
		}
	}
	return last, outcomes, err
}
