package lab

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
)

// A check may fail long after the step that went wrong. This file lets a report start with that step:
// the first broken rule of a paper, or the log entry that made the replicas disagree.

// DescribeViolation exists for Quorumlab's reports. It returns Violation as a failure report states it:
// after the rule that the run broke first, and in terms of the log if the replicas disagree.
func (r *Result) DescribeViolation() string {
	report := reporterOf(r)
	return report.describeBrokenRule() + report.withConflict(r.Violation)
}

// earlierRule returns the first of the paper's rules that the run broke on the way to its violation. It
// returns nil if there is none, or if the violation is about that rule anyway.
func (r reporter) earlierRule() *brokenRule {
	rule := r.servers.brokenRule
	if rule == nil || r.Violation == "" || rule.at > r.seenBy() {
		return nil
	}
	if rule.Invariant == r.Failure.Invariant || r.disables(rule.Invariant) {
		return nil
	}
	return rule
}

// describeBrokenRule returns the lines that precede the headline if the run has an earlierRule, and ""
// otherwise.
func (r reporter) describeBrokenRule() string {
	rule := r.earlierRule()
	if rule == nil {
		return ""
	}
	return r.stateRule(rule) + "\nThe run continues despite the broken rule, and then fails:\n"
}

// stateRule states who broke a rule and when, and what the paper requires.
func (r reporter) stateRule(rule *brokenRule) string {
	culprit := r.Protocol.hosts().Of(rule.subject.Culprit)
	return visible(fmt.Sprintf("At %s, %s breaks the rule %q: %s.", r.clock(rule.at), culprit, rule.Invariant, rule.Detail))
}

// narratedRule locates the run's earlierRule in its causal record. It returns nil if there is no such rule.
func (r reporter) narratedRule(g *causal.Graph) *narrator.BrokenRule {
	rule := r.earlierRule()
	if rule == nil || rule.call > len(g.CheckedCalls) { // a nondeterministic protocol may not repeat the run
		return nil
	}
	return &narrator.BrokenRule{Name: rule.Invariant, Call: g.CheckedCalls[rule.call-1], Subject: rule.subject}
}

// replicasDisagree reports whether a known handler call of the run violated ReplicasAgree.
func (r reporter) replicasDisagree() bool {
	return r.Failure.Invariant == ReplicasAgree && r.details.noticedAt > 0
}

// withConflict replaces the checker's description of a ReplicasAgree violation in text with the
// conflict that the timeline explains. The checker sees only the writes that reach the state machines,
// which may differ merely because of an earlier conflict. If the logs are unknown or do not explain the
// violation, withConflict returns text unchanged.
func (r reporter) withConflict(text string) string {
	if !r.replicasDisagree() {
		return text
	}
	g, _ := r.causalGraph()
	conflict := narrator.DescribeConflict(g, r.describeCase())
	if conflict == "" {
		return text
	}
	checked, _, _ := strings.Cut(cmp.Or(r.details.checkerText, r.Violation), "\n")
	return strings.Replace(text, checked, visible(ReplicasAgree+": "+conflict), 1)
}
