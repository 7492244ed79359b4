package seeded

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// mark is the prefix of the report lines that the patched runtime prints, which consist of
// tab-separated fields. See runtime.tests.go.txt in package toolchain.
const mark = "\x00quorumlab\t"

// maxOutput is the number of bytes that are always kept from the end of a test's output. Earlier
// output may be discarded.
const maxOutput = 16 << 20

// output is the parsed output of a run's process.
type output struct {
	text      string // text printed by the test
	truncated bool   // the beginning of text has been discarded
	failure   string // tail of the text at the time of the test's first failure
	failed    bool
	gaveUp    string // "deadlock" or "timeout"
	stacks    string // stack traces of all goroutines, after a deadlock or timeout
	refused   string // unsupported operation that the test attempted
	switches  []Switch
	salted    bool     // the program used a random number that plan.salt had altered
	stuck     []waiter // goroutines that were stuck when the test first failed
	leaked    []waiter
	passed    bool // the test passed, and the leak check has started
	shares    bool // the run stopped because it needs exclusive access to the file system
	outside   outsideFiles

	// The remaining fields are not set after a fatal error.
	fingerprint string
	virtual     time.Duration
	busy        time.Duration // portion of the virtual time spent on simulated computation
	switchCount int
	busyAt      string // location at which a goroutine ran until it was forced to sleep
}

// outputWriter separates the runtime's report lines from the test's output.
type outputWriter struct {
	paths *strings.Replacer // masks the temporary directory and binary path, which differ between runs
	output
	line      []byte // incomplete last line
	own, rest []byte // the test's output, and the stack traces that follow a deadlock or timeout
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

// read handles the fields of one report line from the runtime.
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

// close flushes any incomplete line and returns the parsed output.
func (w *outputWriter) close() output {
	w.endLine()
	w.text, w.stacks = w.repeatable(w.own), string(w.rest)
	return w.output
}

// addresses matches memory addresses, and stack trace arguments that are marked as possibly
// inaccurate.
var addresses = regexp.MustCompile(`0x([0-9a-f]{10,12}\b\??|[0-9a-f]+\?)`)

// repeatable masks the addresses and paths in text that differ between runs of the same seed.
func (w *outputWriter) repeatable(text []byte) string {
	return w.paths.Replace(string(addresses.ReplaceAll(text, []byte("0x…"))))
}
