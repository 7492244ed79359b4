package seeded

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The verdicts.
const (
	VerdictOK        = "ok"
	VerdictViolation = "violation"
	VerdictUnknown   = "unknown"
	VerdictSkipped   = "skipped" // only of a test
)

// cause is why a run has failed, or has no verdict.
type cause struct {
	verdict  string
	location string // the file and line, if known
	message  string
}

func violation(location, message string) cause {
	// JSON has only valid UTF-8, and a cause must stay the same in a file of results.
	message = strings.ToValidUTF8(strings.TrimSpace(message), "\ufffd")
	return cause{VerdictViolation, location, fmt.Sprintf("%.200s", message)}
}

func unknown(message string) cause { return cause{verdict: VerdictUnknown, message: message} }

func (c cause) String() string {
	if c.location == "" {
		return c.message
	}
	return c.location + ": " + c.message
}

// values matches the parts of a message that differ between failures with one cause.
var values = regexp.MustCompile(`-?\b\d[\w.µ]*|\[.*|\{.*|".*"`)

// temporaryPath matches the path of a temporary file, whose name is often random.
var temporaryPath = regexp.MustCompile(`\$TMPDIR\S*`)

// kind is the same for failures with one cause.
func (c cause) kind() cause {
	c.message = temporaryPath.ReplaceAllString(c.message, "…")
	if c.verdict == VerdictViolation {
		c.message = values.ReplaceAllString(c.message, "…")
	}
	return c
}

var (
	crash     = regexp.MustCompile(`(?m)(panic|fatal error): .*$`)
	recovered = regexp.MustCompile(` \[recovered.*\]$`)
	// logged matches a line of t.Log or t.Error, and dated the beginning of a line of package log.
	logged = regexp.MustCompile(`^\s*(\S+\.go:\d+): ?(.*)`)
	dated  = regexp.MustCompile(`^(\d{4}/\d\d/\d\d )?\d\d:\d\d:\d\d(\.\d+)? `)
	// testifyError matches the line with which package testify names a failure.
	testifyError = regexp.MustCompile(`\tError: +\t(.*)`)
)

// causeOf explains a process that has ended with an error.
func (t *test) causeOf(o output, exitCode int) cause {
	c := t.causeOfExit(o, exitCode)
	if o.passed && len(o.leaked) == 0 && c.verdict == VerdictViolation && !strings.Contains(o.text, raceWarning) {
		// With go test, the process would have ended before. The cause may be a watchdog that the test hasn't stopped.
		c.verdict = VerdictUnknown
		c.message += ". This happened after the test had passed, and ended the check for leaks"
	}
	return c
}

func (t *test) causeOfExit(o output, exitCode int) cause {
	message, stack := crashIn(o.text)
	switch {
	case o.refused != "":
		return unknown("the test " + o.refused + "; that can't run from a seed")
	case strings.Contains(message, "synctest.Run called from within"):
		return unknown("the test uses testing/synctest, so it has virtual time already; run it with go test")
	case strings.Contains(message, "from outside bubble") || strings.Contains(message, "outside synctest bubble"):
		return unknown("a finalizer or cleanup uses a channel or a timer; that can't run from a seed")
	case strings.Contains(message, "out of memory"):
		return unknown("the memory is full")
	case strings.Contains(o.text, raceWarning):
		return t.raceIn(o.text)
	case message != "":
		return violation(t.firstOwn(stack), message)
	case len(o.leaked) > 0:
		return t.leakIn(o)
	case o.failed: // if it hangs after that, the first failure says more
		return lastMessage(o.failure)
	case o.gaveUp == "deadlock":
		return violation("", "deadlock: all goroutines wait for each other")
	case o.gaveUp == "timeout":
		return violation("", fmt.Sprintf("timeout: the test has not ended after %v of virtual time", t.options.Timeout))
	}
	c := lastMessage(o.text)
	return violation(c.location, strings.TrimSuffix(fmt.Sprintf("exit status %d: %s", exitCode, c.message), ": "))
}

// leakIn names the first of the goroutines that were stuck after the test.
func (t *test) leakIn(o output) cause {
	g := t.goroutinesOf(o)[0]
	location, _, _ := strings.Cut(g.Calls[0], " in ")
	return violation(location, "leak: after the test, a goroutine stays "+describeState(g.State))
}

// flagError matches the errors of package flag.
var flagError = regexp.MustCompile(`(?m)^(flag provided but not defined: |flag needs an argument: |bad flag syntax: |invalid (boolean )?value .* for (flag )?-|invalid boolean flag ).*`)

// rejectedFlag returns the error of a test binary that has ended before its test because of a flag, or "".
func rejectedFlag(o output, exitCode int) string {
	if exitCode != 2 || o.truncated || strings.Contains(o.text, "=== RUN") {
		return ""
	}
	return flagError.FindString(o.text)
}

// crashIn returns the message and the stack of a panic or a fatal error that has ended the process.
func crashIn(text string) (message, stack string) {
	at := strings.LastIndex(text, "\n\ngoroutine ")
	if fatal := strings.Index(text, "\n\nruntime stack:\n"); fatal >= 0 { // all goroutines follow
		at = fatal
	}
	found := crash.FindAllString(text[:max(at, 0)], -1)
	if found == nil {
		return "", ""
	}
	return recovered.ReplaceAllString(found[len(found)-1], ""), text[at:]
}

const raceWarning = "WARNING: DATA RACE\n"

// raceIn names the two accesses of the first data race.
func (t *test) raceIn(text string) cause {
	_, report, _ := strings.Cut(text, raceWarning)
	first, rest, _ := strings.Cut(report, "\n\n")
	second, _, _ := strings.Cut(rest, "\n\n")
	locations := []string{t.firstOwn(first), t.firstOwn(second)}
	slices.Sort(locations)
	return violation(strings.Join(locations, " and "), "data race")
}

// lastMessage returns the last message of a text. It may have further lines, which are indented.
func lastMessage(text string) cause {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range slices.Backward(lines) {
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "        ") || strings.HasPrefix(line, "\t") {
			continue
		}
		line = dated.ReplaceAllString(line, "")
		parts := logged.FindStringSubmatch(line)
		if strings.HasPrefix(line, "=== ") {
			break
		} else if parts == nil {
			return violation("", line)
		}
		if named := testifyError.FindStringSubmatch(strings.Join(lines[i:], "\n")); parts[2] == "" && named != nil {
			return violation(parts[1], named[1])
		}
		return violation(parts[1], parts[2])
	}
	return violation("", "the test fails without a message")
}

// tooSlow explains a run that was ended in real time. It takes the stacks out of the output.
func (t *test) tooSlow(o *output) cause {
	var stacks string
	o.text, stacks, _ = strings.Cut(o.text, "SIGQUIT: quit\n")
	o.stacks = stacks
	if slices.ContainsFunc(t.goroutinesIn(stacks), func(g Goroutines) bool { return g.State == "syscall" }) {
		return unknown(fmt.Sprintf("the run has not ended after %v of real time. A goroutine is in a system call, "+
			"and virtual time stands still until that returns. If the test only needs longer, raise --real-timeout", t.options.RealTimeout))
	}
	return unknown(fmt.Sprintf("the run has not ended after %v of real time. If it only needs longer, raise --real-timeout. "+
		"Otherwise a loop neither sleeps nor synchronises, or the test waits for something outside", t.options.RealTimeout))
}
