package insyncload

import (
	"errors"
	"fmt"

	"quorumlab/lab/workload"
	"quorumlab/node"
)

// findings collects the violations found by history checks and invariant checks.
type findings struct {
	violations []workload.Violation
}

// note records err if it is a violation of a broker invariant.
func (f *findings) note(err error) {
	if v, ok := errors.AsType[*node.Violation](err); ok {
		f.violations = append(f.violations, workload.Violation{Invariant: v.Invariant, Detail: v.Detail, Inside: true})
	}
}

// violate records a violation that clients observed.
func (f *findings) violate(rule, format string, arguments ...any) {
	f.violations = append(f.violations, workload.Violation{Invariant: rule, Detail: fmt.Sprintf(format, arguments...)})
}
