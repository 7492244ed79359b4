package trace

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// noResults is what a command without any results prints.
const noResults = "ok\n"

func (w *World) results() string { return cmp.Or(w.output.String(), noResults) }

// The beginnings of lines in results.
const (
	assumedLine   = "  assumed: "
	warningLine   = "  WARNING "
	violationLine = "  VIOLATION "
)

func (w *World) warn(format string, arguments ...any) {
	w.printLine(warningLine+format, arguments...)
}

// Warnings returns the warnings in the results of the last command.
func (w *World) Warnings() (all []string) {
	for line := range strings.Lines(w.output.String()) {
		if text, ok := strings.CutPrefix(line, warningLine); ok {
			all = append(all, strings.TrimSpace(text))
		}
	}
	return all
}

// Matches reports whether the last command has had the results that a file has saved. An answer of find matches
// if its verdicts do. A file without warnings still matches, and so does one that blames the protocol for an
// impossible state.
//
// Before release 0.7, steps assumed nothing about a typed state. If only such steps have the saved results, the
// world continues from those.
func (w *World) Matches(saved string) bool {
	if w.asked {
		return sameVerdicts(verdictsOf(saved), verdictsOf(w.results()))
	}
	if w.sameResults(saved) {
		return true
	}
	if saved == "" || !w.initial.completed {
		return false
	}
	history := w.history
	trial := New(w.protocol)
	if trial.repeatLiterally(history) != nil || !trial.sameResults(saved) {
		return false
	}
	return w.repeatLiterally(history) == nil
}

func (w *World) sameResults(saved string) bool {
	if saved == "" {
		return false
	}
	saved = withoutLines(saved, assumedLine)
	results := withoutLines(w.results(), assumedLine)
	if strings.Contains(saved, warningLine) {
		return saved == results
	}
	if w.broken == nil && (w.suppressed != nil || w.initial.respecified) {
		saved = withoutLines(saved, violationLine)
	}
	return saved == withoutLines(results, warningLine)
}

// repeatLiterally runs the commands of a cluster again, and assumes nothing about its typed state.
func (w *World) repeatLiterally(history []string) error {
	defer w.Watch(w.watch)
	w.Watch(nil)
	for _, command := range history {
		if _, err := w.Do(command); err != nil {
			return err
		}
		w.initial.literal = true
	}
	return nil
}

// verdictLine finds the verdict of an answer, and those of its parts. Late messages follow the claim.
var verdictLine = regexp.MustCompile(`(?m)^(?:  )?(yes|no|unknown):.*?(with a late message, but not without)?$`)

// savedVerdict is a verdict in the text of an answer.
type savedVerdict struct {
	verdict   verdict
	noWithout bool // it is no without a late message
}

func verdictsOf(answer string) (all []savedVerdict) {
	for _, match := range verdictLine.FindAllStringSubmatch(answer, -1) {
		all = append(all, savedVerdict{verdict(match[1]), match[2] != ""})
	}
	return all
}

// sameVerdicts compares a saved answer with the current one. If that has parts, a saved no still holds for a
// part that only a late message makes possible.
func sameVerdicts(saved, now []savedVerdict) bool {
	if len(saved) == 0 || saved[0].verdict != now[0].verdict {
		return false
	}
	return len(saved) == 1 || slices.EqualFunc(saved[1:], now[1:], func(a, b savedVerdict) bool {
		return a == b || a.verdict == no && b.noWithout
	})
}

func withoutLines(results, prefix string) string {
	var b strings.Builder
	for line := range strings.Lines(results) {
		if !strings.HasPrefix(line, prefix) {
			b.WriteString(line)
		}
	}
	if b.Len() == 0 {
		return noResults
	}
	return b.String()
}
