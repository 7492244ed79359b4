package maelstrom

import (
	"fmt"
	"sync/atomic"
	"time"

	"quorumlab/lab"
)

// progress tracks how far a run has advanced. It is read concurrently by the goroutine that
// displays it.
type progress struct {
	prefix   string        // identifies the seed, if the test runs more than one
	length   time.Duration // duration of the run, excluding the final reads
	traced   bool          // the nodes run under ptrace, so --real-time is an alternative
	now      atomic.Int64  // current virtual time
	messages atomic.Int64
	began    atomic.Pointer[time.Time] // wall-clock time at which all nodes had started
}

func (t *test) newProgress(r lab.Replay) *progress {
	p := &progress{length: r.Duration, traced: t.program.isTraced()}
	if t.Seeds > 1 {
		p.prefix = fmt.Sprintf("seed %d ", r.Seed)
	}
	return p
}

// isSlow reports whether the run has taken more than twice as long as it would in real time.
// Process startup is excluded, because it takes just as long with --real-time.
func (p *progress) isSlow() bool {
	const margin = 5 * time.Second
	began := p.began.Load()
	return p.traced && began != nil && time.Since(*began) > margin+2*time.Duration(p.now.Load())
}

func (p *progress) String() string {
	text := fmt.Sprintf("%sat %.1f of %.0f virtual seconds, %d messages", p.prefix, time.Duration(p.now.Load()).Seconds(), p.length.Seconds(), p.messages.Load())
	if p.isSlow() {
		text += ", slow: try --real-time"
	}
	return text
}

// interruption describes a run that the user interrupted.
func interruption(at time.Duration, p *progress) string {
	text := fmt.Sprintf("The test was interrupted at %s, after %d messages.", clock(at), p.messages.Load())
	if p.isSlow() {
		text += "\nThe run was slower than real time. In virtual time, every message and timer adds overhead, so try --real-time."
	}
	return text
}

// latestProgress displays the progress of the most recently started run.
type latestProgress struct{ atomic.Pointer[progress] }

func (l *latestProgress) String() string {
	if p := l.Load(); p != nil {
		return p.String()
	}
	return "starting the nodes"
}
