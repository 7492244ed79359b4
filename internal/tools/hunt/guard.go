package hunt

import (
	"errors"

	"quorumlab/lab"
	"quorumlab/node"
)

// Guarded makes runs under the guard of package lab. It returns the violation if a handler did not
// return or filled the memory. The runs are abandoned then, and the program must end.
func Guarded(s lab.Scenario, run func(s lab.Scenario)) (stopped *node.Violation) {
	defer recoverViolation(&stopped)
	if err := s.Guarded(lab.CallLimit, run); err != nil && !errors.As(err, &stopped) {
		panic(err) // the command has no code of users, so the mistake is ours
	}
	return stopped
}

// recoverViolation recovers the panic of the guard about a handler that fills the memory and does
// not return.
func recoverViolation(stopped **node.Violation) {
	if p := recover(); p != nil {
		v, ok := p.(*node.Violation)
		if !ok {
			panic(p)
		}
		*stopped = v
	}
}
