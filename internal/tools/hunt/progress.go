package hunt

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"quorumlab/internal/tools/cli"
	"quorumlab/lab"
	"quorumlab/node"
)

// outputLine is a line that the hunter prints: its progress, or at the end the result.
type outputLine struct {
	Catch
	Done bool `json:"done"`
	// Doing says how far shrinking has come.
	Doing string `json:"doing,omitempty"`
}

func (c Catch) print(w io.Writer, done bool) error {
	return json.NewEncoder(w).Encode(outputLine{Catch: c, Done: done})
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

// shrinking returns the function that prints the progress of shrinking a catch.
func (p *progress) shrinking(found Catch) func(lab.Shrinking) {
	return func(s lab.Shrinking) {
		if time.Since(p.printed) >= printEvery {
			p.printed = time.Now()
			doing := fmt.Sprintf("shrinking, %d of %d faults left", s.Faults, found.FaultsAll)
			_ = json.NewEncoder(p.w).Encode(outputLine{Catch: found, Doing: doing}) // as in tried
		}
	}
}

// end prints the result.
func (p *progress) end(found Catch) error { return found.print(p.w, true) }

// catchOf is the catch of a run in which a handler did not return or filled the memory.
func (p *progress) catchOf(stopped *node.Violation, wants func(lab.Class) bool) Catch {
	found := Catch{Seeds: 1, Sentences: []string{}}
	if h := p.latest.Load(); h != nil {
		found.Seeds, found.CPUSeconds = h.Seeds+1, h.CPUSeconds
	}
	if wants(lab.Class{Judge: lab.Live, Invariant: stopped.Invariant}) {
		found.Caught = true
		found.Judge = lab.Live
		found.Invariant = stopped.Invariant
		found.Violation, found.CleanOK = stopped.Error(), true
	}
	return found
}

// output is the standard output of the hunter. It keeps the last line, and may be read while the hunter runs.
type output struct {
	rest []byte // of an incomplete line
	last atomic.Pointer[outputLine]
}

func (o *output) Write(text []byte) (int, error) {
	o.rest = append(o.rest, text...)
	for bytes.IndexByte(o.rest, '\n') >= 0 {
		var one []byte
		one, o.rest, _ = bytes.Cut(o.rest, []byte("\n"))
		if line := new(outputLine); json.Unmarshal(one, line) == nil {
			o.last.Store(line)
		}
	}
	return len(text), nil
}

func (o *output) line() outputLine { return *cmp.Or(o.last.Load(), &outputLine{}) }

// String says what the hunter is doing.
func (o *output) String() string {
	line := o.line()
	return cmp.Or(line.Doing, fmt.Sprintf("%d seeds", line.Seeds))
}

// afterCrash handles a program that ended in the middle of a run, for example because of a stack
// overflow or a panic in another goroutine. It counts as a catch of the inside checker.
func (c Catch) afterCrash(search Search, err error, stderr string) (Catch, error) {
	how := cli.HowEnded(err, stderr)
	if search.Invariant != "" || search.Judge == lab.Outside || search.Judge == lab.Live {
		return c, fmt.Errorf("%s: the program with the bug in it failed: %s", search.Bug, how)
	}
	if c.Sentences == nil {
		c.Sentences = []string{}
	}
	c.Seeds++
	c.Caught = true
	c.Judge = lab.Inside
	c.Invariant = "Process Goes On"
	c.CleanOK = true
	c.Violation = "the program crashed during a run: " + how
	return c, nil
}
