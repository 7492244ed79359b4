// Package steps finds the first step in which a student's server violates a rule of the paper. A
// step is one call to the server's handler.
//
// These rules never affect the score, because a correct server may deviate from the paper. Their
// purpose is to explain a violated guarantee, which often appears thousands of events after its
// cause. They also guide the search in package steer, and show the student which code to examine.
package steps

import (
	"fmt"
	"time"

	"quorumlab/node"
)

// Step records one call to a server's handler. S is the type of the server's state.
type Step[S any] struct {
	Server node.ID
	At     time.Duration

	// These fields identify the event that triggered the call: a boot, a timeout or a message. If
	// they are all zero, the event was a completed disk sync.
	Boots   bool
	Expired bool
	Timer   node.Timer
	From    node.ID
	Message node.Message

	Before, After S
	Sent          []Sent[S]
	// TimersBefore and Timers map each pending timer to the time at which it was set, before and
	// after the call respectively.
	TimersBefore, Timers map[node.Timer]time.Duration
	Set                  []node.Timer // timers set during this call
	Saved                S            // most recently persisted state
	Saves                []S          // for a boot, the states that the disk may contain, if any
	Panicked             bool

	progress bool // whether liveness rules are enforced; see Stalls
	wrong    *node.Violation
	blamed   *Step[S] // earlier step that caused the violation, or nil
}

// Sent is a message that the server sent during a step.
type Sent[S any] struct {
	To      node.ID
	Message node.Message
	Saved   S // most recently persisted state at the time of sending
}

// Rules checks the steps of one run against the rules of a paper.
type Rules[S any] interface {
	// Copy returns a copy of state that is unaffected by later calls to the server.
	Copy(state *S) S
	// Describe formats a state using the paper's terminology.
	Describe(state S) string
	// Check examines a step, and calls its Unsafe, Blame or Stalls method if a rule is violated.
	Check(s *Step[S])
}

// Unsafe reports that the step violates a safety rule. The server's name is prepended to the
// formatted message. Only the first violation in a step is kept.
func (s *Step[S]) Unsafe(rule, format string, details ...any) {
	if s.wrong == nil {
		s.wrong = &node.Violation{Invariant: rule, Detail: Name(s.Server) + " " + fmt.Sprintf(format, details...)}
	}
}

// Blame is like Unsafe, but attributes the violation to an earlier step whose error has only now
// become visible.
func (s *Step[S]) Blame(earlier *Step[S], rule, format string, details ...any) {
	if s.wrong == nil {
		s.wrong = &node.Violation{Invariant: rule, Detail: Name(earlier.Server) + " " + fmt.Sprintf(format, details...)}
		s.blamed = earlier
	}
}

// Stalls reports that the step violates a liveness rule. The report is ignored unless the watcher
// checks liveness, so such a step is never blamed for a safety violation.
func (s *Step[S]) Stalls(rule, format string, details ...any) {
	if s.progress {
		s.Unsafe(rule, format, details...)
	}
}

// Risks reports that the step violates a safety rule, but only when the watcher checks every rule, as
// it does in the search for a warning. Unlike Unsafe, it therefore cannot steer the search for a
// violated guarantee, or change a grade.
func (s *Step[S]) Risks(rule, format string, details ...any) {
	s.Stalls(rule, format, details...)
}

// Reply returns the first message of type M that the step sent back to s.From, along with the state
// that had been persisted at that point. The sent result is false if there is no such message.
func Reply[M, S any](s *Step[S]) (reply M, saved S, sent bool) {
	for _, sent := range s.Sent {
		if m, ok := sent.Message.(M); ok && sent.To == s.From {
			return m, sent.Saved, true
		}
	}
	return reply, saved, false
}
