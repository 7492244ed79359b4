package hunt

import (
	"errors"

	"quorumlab/lab"
	"quorumlab/node"
)

// Guarded calls run under [lab.Scenario.Guarded], and returns a violation if a handler hangs or
// exhausts memory. In that case the runs are abandoned, and the caller must exit the program.
func Guarded(s lab.Scenario, run func(s lab.Scenario)) (stopped *node.Violation) {
	defer recoverViolation(&stopped)
	if err := s.Guarded(lab.CallLimit, run); err != nil && !errors.As(err, &stopped) {
		panic(err) // no user code runs here, so any other error is a bug in Quorumlab
	}
	return stopped
}

// recoverViolation recovers from the panic that the guard raises when a handler exhausts memory
// without returning, and stores the violation in *stopped. Other panics are propagated.
func recoverViolation(stopped **node.Violation) {
	if p := recover(); p != nil {
		v, ok := p.(*node.Violation)
		if !ok {
			panic(p)
		}
		*stopped = v
	}
}
