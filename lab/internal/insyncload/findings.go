package insyncload

import (
	"errors"
	"fmt"

	"quorumlab/lab/workload"
	"quorumlab/node"
)

// findings collects what clients and invariants have found.
type findings struct {
	violations []workload.Violation
}

// note records a violation of the brokers' invariants, if there is one.
func (f *findings) note(err error) {
	if v, ok := errors.AsType[*node.Violation](err); ok {
		f.violations = append(f.violations, workload.Violation{Invariant: v.Invariant, Detail: v.Detail, Inside: true})
	}
}

// violate records that clients saw a rule broken.
func (f *findings) violate(rule, format string, arguments ...any) {
	f.violations = append(f.violations, workload.Violation{Invariant: rule, Detail: fmt.Sprintf(format, arguments...)})
}
