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

// outputLine is one JSON line printed by the subprocess that searches for a failing seed: either a
// progress update or the final result.
type outputLine struct {
	Catch
	Done bool `json:"done"`
	// Doing describes the progress of shrinking.
	Doing string `json:"doing,omitempty"`
}

func (c Catch) print(w io.Writer, done bool) error {
	return json.NewEncoder(w).Encode(outputLine{Catch: c, Done: done})
}

// printEvery is the minimum interval between progress updates.
const printEvery = time.Second

// progress writes progress updates from the subprocess that searches for a failing seed. They tell
// the parent process how far the search got, even if the planted bug crashes the subprocess.
type progress struct {
	w       io.Writer
	latest  atomic.Pointer[lab.Hunted] // nil until the first seeds have run
	printed time.Time
}

// tried records the progress of the search. It is called after every few seeds.
func (p *progress) tried(h lab.Hunted) {
	p.latest.Store(&h)
	if time.Since(p.printed) >= printEvery {
		p.printed = time.Now()
		// A write error is reported when the final result is written.
		_ = Catch{Seeds: h.Seeds, CPUSeconds: h.CPUSeconds, Sentences: []string{}}.print(p.w, false)
	}
}

// caught reports a failing run before shrinking starts.
func (p *progress) caught(found Catch) error { return found.print(p.w, false) }

// shrinking returns a callback that reports the progress of shrinking a failing run.
func (p *progress) shrinking(found Catch) func(lab.Shrinking) {
	return func(s lab.Shrinking) {
		if time.Since(p.printed) >= printEvery {
			p.printed = time.Now()
			doing := fmt.Sprintf("shrinking, %d of %d faults left", s.Faults, found.FaultsAll)
			// a write error is reported with the final result
			_ = json.NewEncoder(p.w).Encode(outputLine{Catch: found, Doing: doing})
		}
	}
}

// end writes the final result.
func (p *progress) end(found Catch) error { return found.print(p.w, true) }

// catchOf returns the search result for a run in which a server's handler hung or exhausted memory.
// The run counts as catching the bug only if wants accepts a liveness failure.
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

// output is an io.Writer that receives the standard output of the seed search subprocess and keeps
// the most recent line. The line may be read concurrently with writes.
type output struct {
	rest []byte // incomplete final line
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

// String describes how far the search for a failing seed has progressed.
func (o *output) String() string {
	line := o.line()
	return cmp.Or(line.Doing, fmt.Sprintf("%d seeds", line.Seeds))
}

// afterCrash handles a seed search subprocess that crashed during a run, for example because of a
// stack overflow or a panic in another goroutine. The crash is treated as a failed invariant check,
// unless the search required a specific invariant or a different kind of check.
func (c Catch) afterCrash(search Search, err error, stderr string) (Catch, error) {
	how := cli.HowEnded(err, stderr)
	if search.Invariant != "" || search.Judge == lab.Outside || search.Judge == lab.Live {
		return c, fmt.Errorf("%s: the build with the bug crashed: %s", search.Bug, how)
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
