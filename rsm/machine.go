package rsm

import (
	"time"
)

// StateMachine is a deterministic state machine. Applying the same commands in the same order must
// produce the same states and results on every replica, at any time. An implementation must not
// read a clock, generate random numbers or depend on map iteration order.
type StateMachine interface {
	// Apply applies a command and returns its result. If the command can't be decoded, Apply must
	// leave the state unchanged and return a result that reports the error. Apply must not modify
	// or retain the command slice, and the result must not be modified afterwards.
	Apply(command []byte) (result []byte)
	// Read is like Apply, but for read-only commands, and never modifies the state. It treats any
	// other command as malformed.
	Read(command []byte) (result []byte)
	// Snapshot returns an encoding of the entire state. Equal states must have identical encodings.
	Snapshot() []byte
	// Restore replaces the state with a snapshot. If it returns an error, the state must be
	// unchanged.
	Restore(snapshot []byte) error
}

// Stamper is implemented by state machines that need the current time. A state machine must not
// read a clock, so the time is embedded in its commands instead. The server that appends a command
// to the log stamps it once with its local time, and every replica applies the command with that
// same timestamp. The state machine must tolerate clocks that jump, and clocks that differ between
// successive leaders.
type Stamper interface {
	// Stamp returns the command with a timestamp, which consists of the leader's term (see
	// node.Leader) and the time on its clock. In place of a term, a protocol may pass any number
	// that is higher than those used by all earlier leaders. The result must not be longer than the
	// command. Stamp replaces any existing timestamp, such as one set by a client. It must not
	// modify the state machine or the command slice.
	//
	// The terms in timestamps do not always increase along the log, because a leader may discover a
	// command that an earlier leader stamped but did not replicate.
	Stamp(command []byte, term uint64, now time.Duration) []byte
}
