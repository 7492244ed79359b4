package insyncload

import (
	"errors"
	"fmt"

	"quorumlab/internal/text/blame"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
)

// findings collects the violations found by history checks and invariant checks.
type findings struct {
	blame.Table
	violations []workload.Violation
}

// note records an error from checker if it is a violation of a broker invariant.
func (f *findings) note(checker *insync.Invariants, err error) {
	if v, ok := errors.AsType[*node.Violation](err); ok {
		subject, _ := blame.Lookup(checker, v.Invariant)
		blame.Record(&f.Table, v.Invariant, subject)
		f.violations = append(f.violations, workload.Violation{Invariant: v.Invariant, Detail: v.Detail, Inside: true})
	}
}

// violate records a violation that clients observed.
func (f *findings) violate(rule, format string, arguments ...any) {
	blame.Record(&f.Table, rule, blame.Of(arguments...))
	f.violations = append(f.violations, workload.Violation{Invariant: rule, Detail: fmt.Sprintf(format, arguments...)})
}
