// Package steps finds the first step at which a student's server does something that the paper
// forbids. A step is one call of the server.
//
// Points never depend on these rules: a correct server may depart from the paper. They explain a run
// that has broken a guarantee, often thousands of events after the cause. They also show package
// steer where to search, and the student what to look at.
package steps

import (
	"fmt"
	"time"

	"quorumlab/node"
)

// Step is one call of a server whose state has the type S.
type Step[S any] struct {
	Server node.ID
	At     time.Duration

	// What the server is called for. It is none of these if the disk has finished a write.
	Boots   bool
	Expired bool
	Timer   node.Timer
	From    node.ID
	Message node.Message

	Before, After S
	Sent          []Sent[S]
	// The timers that run before and after the call, and when they were set.
	TimersBefore, Timers map[node.Timer]time.Duration
	Set                  []node.Timer // in this call
	Saved                S            // the state that the server has saved last
	Saves                []S          // at a boot: the disk has one of these states, if there are any
	Panicked             bool

	progress bool // whether Stalls counts
	wrong    *node.Violation
	blamed   *Step[S] // an earlier step that is the wrong one, or nil
}

// Sent is a message that a server sends.
type Sent[S any] struct {
	To      node.ID
	Message node.Message
	Saved   S // the state that the server had saved by then
}

// Rules are the rules of a paper for the steps of one run.
type Rules[S any] interface {
	// Copy returns a copy that later calls of the server don't change.
	Copy(state *S) S
	// Describe describes a state in the terms of the paper.
	Describe(state S) string
	// Check calls Unsafe or Stalls if the step breaks a rule.
	Check(s *Step[S])
}

// Unsafe reports that the step breaks a rule on which safety depends.
func (s *Step[S]) Unsafe(rule, format string, details ...any) {
	if s.wrong == nil {
		s.wrong = &node.Violation{Invariant: rule, Detail: Name(s.Server) + " " + fmt.Sprintf(format, details...)}
	}
}

// Blame reports that an earlier step has broken a rule, which only this step shows.
func (s *Step[S]) Blame(earlier *Step[S], rule, format string, details ...any) {
	if s.wrong == nil {
		s.wrong = &node.Violation{Invariant: rule, Detail: Name(earlier.Server) + " " + fmt.Sprintf(format, details...)}
		s.blamed = earlier
	}
}

// Stalls reports that the step breaks a rule on which only progress depends. Such a step is
// never blamed for a wrong result.
func (s *Step[S]) Stalls(rule, format string, details ...any) {
	if s.progress {
		s.Unsafe(rule, format, details...)
	}
}

// Reply returns the first message of a type that the step sends back.
func Reply[M, S any](s *Step[S]) (reply M, saved S, sent bool) {
	for _, sent := range s.Sent {
		if m, ok := sent.Message.(M); ok && sent.To == s.From {
			return m, sent.Saved, true
		}
	}
	return reply, saved, false
}
