package seeded

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// mark begins a line in which the runtime reports, see runtime.tests.go.txt in package toolchain. Tabs
// separate its fields.
const mark = "\x00quorumlab\t"

// maxOutput is how many bytes of a test's output are kept at least: the last ones.
const maxOutput = 16 << 20

// output is what the process of a run has printed.
type output struct {
	text      string // by the test
	truncated bool   // its beginning is missing
	failure   string // the last part of the text before the test first failed
	failed    bool
	gaveUp    string // "deadlock" or "timeout"
	stacks    string // of all goroutines, after the runtime has given up
	refused   string // what the test has tried to do
	switches  []Switch
	salted    bool     // the program has drawn a random number that the plan has changed
	stuck     []waiter // when the test first failed
	leaked    []waiter
	passed    bool // and the check for leaks has begun
	shares    bool // the run has stopped, because it has to be alone
	outside   outsideFiles

	// These are missing after a fatal error.
	fingerprint string
	virtual     time.Duration
	busy        time.Duration // the part of that which work has taken
	switchCount int
	busyAt      string // where a goroutine kept running until time had to pass
}

// outputWriter separates the runtime's lines from the test's.
type outputWriter struct {
	paths *strings.Replacer // of the test's folder and binary, which differ between runs
	output
	line      []byte // that isn't complete yet
	own, rest []byte // the test's text, and the stacks
}

// Write implements io.Writer.
func (w *outputWriter) Write(b []byte) (int, error) {
	for part := range bytes.Lines(b) {
		w.line = append(w.line, part...)
		if part[len(part)-1] == '\n' || len(w.line) > maxOutput {
			w.endLine()
		}
	}
	return len(b), nil
}

func (w *outputWriter) endLine() {
	text, report, marked := bytes.Cut(w.line, []byte(mark))
	if w.gaveUp != "" {
		w.rest = append(w.rest, text...)
	} else {
		w.own = append(w.own, text...)
	}
	if len(w.own) > 2*maxOutput {
		w.own = append(w.own[:0], w.own[len(w.own)-maxOutput:]...)
		w.truncated = true
	}
	if marked {
		w.read(strings.Split(strings.TrimSuffix(string(report), "\n"), "\t"))
	}
	w.line = w.line[:0]
}

// read reads a line of the runtime.
func (w *outputWriter) read(fields []string) {
	const maxFailureLength = 64 << 10
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(fields[i], 10, 64)
		return n
	}
	path := func(i int) string {
		text, _ := strconv.Unquote(fields[i])
		return text
	}
	switch kind := fields[0]; {
	case kind == "fails" && !w.failed:
		w.failed = true
		w.failure = w.repeatable(w.own[max(0, len(w.own)-maxFailureLength):])
	case kind == "deadlock" || kind == "timeout":
		w.gaveUp = kind
	case kind == "refused" && len(fields) > 1:
		w.refused = w.repeatable([]byte(fields[1]))
	case kind == "end" && len(fields) == 6:
		w.busy = time.Duration(number(5))
		w.fingerprint, w.busyAt = fields[1], fields[4]
		w.virtual, w.switchCount = time.Duration(number(2)), int(number(3))
	case kind == "switch" && len(fields) == 9:
		w.switches = append(w.switches, Switch{
			id: uint64(number(1)), At: time.Duration(number(2)), step: uint64(number(3)), Pause: time.Duration(number(4)),
			Goroutine: fields[5], Side: fields[6], Place: fields[7], Overtaker: fields[8],
		})
	case kind == "salted":
		w.salted = true
	case kind == "stuck" && len(fields) >= 6:
		w.stuck = append(w.stuck, waiter{time.Duration(number(1)), fields[2], fields[3], fields[4:]})
	case kind == "leaked" && len(fields) >= 6:
		w.leaked = append(w.leaked, waiter{0, fields[2], fields[3], fields[4:]})
	case kind == "passed":
		w.passed = !w.failed
	case kind == "shares":
		w.shares = true
	case kind == "changes" && len(fields) == 3:
		w.outside.change(path(1), fields[2] != "false")
	case kind == "moves" && len(fields) == 3:
		w.outside.move(path(1), path(2))
	}
}

// close returns all output.
func (w *outputWriter) close() output {
	w.endLine()
	w.text, w.stacks = w.repeatable(w.own), string(w.rest)
	return w.output
}

// addresses matches where memory is, and the arguments in a stack trace that may be stale.
var addresses = regexp.MustCompile(`0x([0-9a-f]{10,12}\b\??|[0-9a-f]+\?)`)

// repeatable returns a text without what differs between two runs of a seed.
func (w *outputWriter) repeatable(text []byte) string {
	return w.paths.Replace(string(addresses.ReplaceAll(text, []byte("0x…"))))
}
