package trace

import (
	"cmp"
	"strings"
)

// noResults is what a command without any results prints.
const noResults = "ok\n"

func (w *World) results() string { return cmp.Or(w.output.String(), noResults) }

// The beginnings of lines in results.
const (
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

// Matches reports whether the last command has had the results that a file has saved. A file without warnings
// still matches, and so does one that blames the protocol for an impossible state.
func (w *World) Matches(saved string) bool {
	if saved == "" || strings.Contains(saved, warningLine) {
		return saved == w.results()
	}
	if w.broken == nil && (w.excused != nil || w.typed.retyped) {
		saved = withoutLines(saved, violationLine)
	}
	return saved == withoutLines(w.results(), warningLine)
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
