package cluster

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/grading/steps"
)

// report is the failure report shown to a student. It consists of a one-sentence summary, a
// condensed timeline, the final logs and the violated rule. Package grading appends the path of the
// HTML page.
type report struct {
	summary     string
	timeline    string // one line per step
	logs        []steps.Log
	details     string // for example, a full description of the incorrect step
	rule        Rule
	consequence string // the guarantee that is later violated as a result
	original    string // the guarantee violated in the first failing run, which the timeline need not show
}

func (r report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\n\n", strings.TrimSuffix(r.summary, "."))
	if r.timeline != "" {
		fmt.Fprintln(&b, r.timeline)
	}
	if slices.ContainsFunc(r.logs, func(l steps.Log) bool { return l.String() != "" }) {
		fmt.Fprintln(&b, "Final logs (term or ballot in parentheses; * marks committed entries):")
		for _, l := range r.logs {
			fmt.Fprintln(&b, strings.TrimRight(fmt.Sprintf("  %s  %-23s %v", steps.Name(l.Server), l.Role, l), " "))
		}
		fmt.Fprintln(&b)
	}
	b.WriteString(r.details)
	if r.rule.Text != "" {
		fmt.Fprintf(&b, "Rule: %s.\n", r.rule.Text)
	}
	if r.consequence != "" {
		fmt.Fprintf(&b, "Resulting violation: %s.\n", strings.TrimSuffix(r.consequence, "."))
	}
	if r.original != "" {
		fmt.Fprintf(&b, "Violation in the first failing run: %s.\n", strings.TrimSuffix(r.original, "."))
	}
	if r.rule.Hint != "" {
		fmt.Fprintf(&b, "Hint: %s\n", r.rule.Hint)
	}
	return b.String()
}
