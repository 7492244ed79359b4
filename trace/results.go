package trace

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/text/userfile"
	"quorumlab/node"
)

// noResults is the output of a command that prints nothing else.
const noResults = "ok\n"

func (w *World) results() string { return cmp.Or(w.output.String(), noResults) }

// Prefixes of special lines in a command's output. They are part of the format of trace files.
const (
	assumedLine   = "  assumed: "
	skippedLine   = "  SKIPPED "
	warningLine   = "  WARNING "
	violationLine = "  VIOLATION "
)

func (w *World) warn(format string, arguments ...any) {
	w.printLine(warningLine+format, arguments...)
}

// Warnings returns the warnings that the last command printed, without their prefix.
func (w *World) Warnings() (all []string) {
	for line := range strings.Lines(w.output.String()) {
		if text, ok := strings.CutPrefix(line, warningLine); ok {
			all = append(all, strings.TrimSpace(text))
		}
	}
	return all
}

// Matches reports whether the output of the last command matches the results saved in a trace file.
// Messages, notes and server states must be identical, but explanations may be worded differently:
//
//   - The output of find matches if its verdicts are the same, and concern the same servers and
//     values.
//   - A VIOLATION line for a *node.Violation matches if it names the same invariant.
//   - A WARNING line matches any warning that names the same violated invariant, if any.
//   - Lines that list the assumed initial state are ignored.
func (w *World) Matches(saved string) bool {
	if w.answered != nil {
		return sameVerdicts(verdictsOf(saved), verdictsOf(w.results()))
	}
	return saved != "" && w.sameLines(withoutLines(saved, assumedLine), withoutLines(w.results(), assumedLine))
}

// sameLines compares saved results with the current results line by line, ignoring the wording of
// violations and warnings, and any trailing whitespace.
func (w *World) sameLines(saved, results string) bool {
	saved, results = userfile.Normalize(saved), userfile.Normalize(results)
	return slices.EqualFunc(strings.Split(saved, "\n"), strings.Split(results, "\n"), w.sameLine)
}

func (w *World) sameLine(saved, current string) bool {
	switch {
	case saved == current:
		return true
	case strings.HasPrefix(current, violationLine):
		prefix, ok := stablePrefix(w.broken)
		return ok && strings.HasPrefix(saved, violationLine+prefix)
	case strings.HasPrefix(current, warningLine):
		return strings.HasPrefix(saved, warningLine) && w.invariantIn(saved) == w.invariantIn(current)
	}
	return false
}

// stablePrefix returns the text of err up to the explanation, whose wording may change. It returns
// false for other errors, such as a panic, whose whole text must match.
func stablePrefix(err error) (prefix string, ok bool) {
	if v, isViolation := errors.AsType[*node.Violation](err); isViolation {
		context, _, found := strings.Cut(err.Error(), v.Error())
		return context + v.Invariant + ":", found
	}
	if errors.Is(err, errStuck) {
		return strings.CutSuffix(err.Error(), errStuck.Error())
	}
	return "", false
}

// invariantIn returns the name of the invariant whose violation a warning quotes, or "" if it
// quotes no violation.
func (w *World) invariantIn(warning string) string {
	for _, invariant := range w.cluster.Invariants {
		if strings.Contains(warning, ": "+invariant.Name+":") {
			return invariant.Name
		}
	}
	return ""
}

// verdictLine matches the lines in the output of the "find" command that give the overall answer,
// or the answer for one server or value. The second group matches if a "yes" depends on a delayed
// message from a former leader.
var verdictLine = regexp.MustCompile(`(?m)^(?:  )?(yes|no|unknown):.*?(with a late message, but not without)?$`)

// claimWords matches the subject and the predicate of a verdict line, such as "A or B" and "be
// chosen at slot 1".
var claimWords = regexp.MustCompile(`: (.+?) (?:can|can't|may or may not) (arise|be \w+(?: (?:at|in) \w+ \d+)?)`)

// claimOf returns the subject and predicate of a verdict line, or "" if the line has none.
func claimOf(line string) string {
	match := claimWords.FindStringSubmatch(line)
	if match == nil {
		return ""
	}
	return match[1] + " " + match[2]
}

// savedVerdict is a verdict parsed from the output of find.
type savedVerdict struct {
	verdict   verdict
	claim     string // see claimOf
	noWithout bool   // whether the answer would be "no" without delayed messages from former leaders
}

// isAbout reports whether v concerns the same servers or values as current. A verdict that was
// saved without a claim is identified only by its position.
func (v savedVerdict) isAbout(current savedVerdict) bool {
	return v.claim == "" || v.claim == current.claim
}

func verdictsOf(answer string) (all []savedVerdict) {
	for _, match := range verdictLine.FindAllStringSubmatch(answer, -1) {
		all = append(all, savedVerdict{verdict(match[1]), claimOf(match[0]), match[2] != ""})
	}
	return all
}

// sameVerdicts reports whether the saved and current outputs of a "find" command give the same yes,
// no or unknown answers. The saved output may omit the answers for individual servers or values.
func sameVerdicts(saved, now []savedVerdict) bool {
	if len(saved) == 0 || saved[0].verdict != now[0].verdict || !saved[0].isAbout(now[0]) {
		return false
	}
	return len(saved) == 1 || slices.EqualFunc(saved[1:], now[1:], func(a, b savedVerdict) bool {
		return a.verdict == b.verdict && a.noWithout == b.noWithout && a.isAbout(b)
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
