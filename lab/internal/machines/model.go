// Package machines supports tests of a user's state machine. It derives a linearizability model from
// the machine, and checks the contract of rsm.StateMachine without a cluster.
package machines

import (
	"fmt"

	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Specification describes a model that responds like a single copy of a state machine.
type Specification struct {
	New func() rsm.StateMachine
	// IsRead, if non-nil, reports whether a command is read-only.
	IsRead func(command string) bool
	// Updated, if non-nil, is called for each command that changes the state.
	Updated func(command string)
}

// Model returns the model, whose states are the machine's snapshots.
func (s Specification) Model() linearizability.Model {
	return linearizability.Own("state machine", string(s.New().Snapshot()), s.apply, s.IsRead)
}

func (s Specification) apply(state, command string) (next, response string) {
	m := s.New()
	if err := m.Restore([]byte(state)); err != nil {
		panic(fmt.Errorf("%T.Restore rejected the output of its own Snapshot method: %w", m, err))
	}
	response = string(m.Apply([]byte(command)))
	next = string(m.Snapshot())
	if next != state && s.Updated != nil {
		s.Updated(command)
	}
	return next, response
}
