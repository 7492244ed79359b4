package cluster

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/grading/steps"
)

// report is what a student reads about a failed run: one sentence on what is wrong, a short story, the logs, and
// the rule. Package grading adds the page.
type report struct {
	summary     string
	timeline    string // a line for each step
	logs        []steps.Log
	details     string // such as the wrong step in full
	rule        Rule
	consequence string // the guarantee that is broken later
}

func (r report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s.\n\n", strings.TrimSuffix(r.summary, "."))
	if r.timeline != "" {
		fmt.Fprintln(&b, r.timeline)
	}
	if slices.ContainsFunc(r.logs, func(l steps.Log) bool { return l.String() != "" }) {
		fmt.Fprintln(&b, "The logs at the end. Each entry has its term or ballot, and a * if it is committed:")
		for _, l := range r.logs {
			fmt.Fprintln(&b, strings.TrimRight(fmt.Sprintf("  %s  %-23s %v", steps.Name(l.Server), l.Role, l), " "))
		}
		fmt.Fprintln(&b)
	}
	b.WriteString(r.details)
	if r.rule.Text != "" {
		fmt.Fprintf(&b, "The rule: %s.\n", r.rule.Text)
	}
	if r.consequence != "" {
		fmt.Fprintf(&b, "What it leads to: %s.\n", strings.TrimSuffix(r.consequence, "."))
	}
	if r.rule.Hint != "" {
		fmt.Fprintf(&b, "Where to look: %s\n", r.rule.Hint)
	}
	return b.String()
}
