package supervisor

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

// Outcome is the result of an attempt, which is one call of a function of a part.
type Outcome struct {
	Text          string // what is wrong, or empty
	Page, Summary string
	Abandoned     bool // it may still be running
	Ended         bool // it has ended the program
}

// phase says how far the workers have come.
type phase int

const (
	starting phase = iota
	grading
	finished
)

// record is a line of the journal. It has one of its fields.
type record struct {
	Phase   phase    `json:",omitempty"`
	Outcome *Outcome `json:",omitempty"`
}

// Journal is the file with the outcomes so far. A nil journal remembers nothing.
type Journal struct {
	path     string
	known    []Outcome // of earlier workers
	attempts int
	err      error // the first one
}

// Begin is called before the first attempt.
func (j *Journal) Begin() {
	if j == nil {
		return
	}
	_, j.known, j.err = j.read()
	j.err = cmp.Or(j.err, j.add(record{Phase: grading}))
}

// Attempt makes the next attempt, unless an earlier worker has.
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

// Finish is called after the last attempt. It returns the first error of the file.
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
