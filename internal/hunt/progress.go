package hunt

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"quorumlab/internal/cli"
	"quorumlab/lab"
	"quorumlab/scenarios/planted"

	"quorumlab/node"
)

// outputLine is a line that hunt prints: its progress, or at the end the result.
type outputLine struct {
	Catch
	Done bool `json:"done"`
}

func (found Catch) print(w io.Writer, done bool) error {
	return json.NewEncoder(w).Encode(outputLine{found, done})
}

// printEvery is the time between lines of progress.
const printEvery = time.Second

// progress prints the progress of a hunt, so that bugs knows it even if a planted bug ends this
// program.
type progress struct {
	w       io.Writer
	latest  atomic.Pointer[lab.Hunted] // nil before the first seeds
	printed time.Time
}

// tried is called by the hunt after each few seeds.
func (p *progress) tried(h lab.Hunted) {
	p.latest.Store(&h)
	if time.Since(p.printed) >= printEvery {
		p.printed = time.Now()
		_ = Catch{Seeds: h.Seeds, CPUSeconds: h.CPUSeconds, Sentences: []string{}}.print(p.w, false) // an error returns with the last line
	}
}

// caught prints a catch before it is shrunk.
func (p *progress) caught(found Catch) error { return found.print(p.w, false) }

// end prints the result.
func (p *progress) end(found Catch) error { return found.print(p.w, true) }

// catchOf is the catch of a run in which a handler did not return or filled the memory.
func (p *progress) catchOf(stopped *node.Violation, wants func(lab.Class) bool) Catch {
	found := Catch{Seeds: 1, Sentences: []string{}}
	if h := p.latest.Load(); h != nil {
		found.Seeds, found.CPUSeconds = h.Seeds+1, h.CPUSeconds
	}
	if wants(lab.Class{Judge: lab.Live, Invariant: stopped.Invariant}) {
		found.Caught, found.Judge, found.Invariant = true, lab.Live, stopped.Invariant
		found.Violation, found.CleanOK = stopped.Error(), true
	}
	return found
}

// lastLine returns the last catch that hunt printed, and whether hunt was done.
func lastLine(printed []byte) (found Catch, done bool) {
	lines := json.NewDecoder(bytes.NewReader(printed))
	for {
		var line outputLine
		if lines.Decode(&line) != nil {
			return found, done
		}
		found, done = line.Catch, line.Done
	}
}

// afterCrash handles a program that ended in the middle of a run, for example because of a stack
// overflow or a panic in another goroutine. It counts as a catch of the inside checker.
func (found Catch) afterCrash(bug planted.Bug, class lab.Class, err error, complaint string) (Catch, error) {
	how := cli.HowEnded(err, complaint)
	if class.Invariant != "" || class.Judge == lab.Outside || class.Judge == lab.Live {
		return found, fmt.Errorf("%s: the program with the bug in it failed: %s", bug.Name, how)
	}
	if found.Sentences == nil {
		found.Sentences = []string{}
	}
	found.Seeds++
	found.Caught, found.Judge, found.Invariant, found.CleanOK = true, lab.Inside, "Process Goes On", true
	found.Violation = "the program crashed during a run: " + how
	return found, nil
}
