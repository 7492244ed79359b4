// Package effects records what the handlers of a queue's consumers do outside their machines, and tells the
// story of each message.
package effects

import (
	"errors"
	"maps"
	"slices"
	"time"
)

// Journal has the life of each message of a producer, by its text. What happens to a message that a handler
// publishes belongs to the life of the message that it was handling.
type Journal map[string]*Life

// Life is what has happened to a message, and to those that follow from it.
type Life struct {
	// Effects has the times of its effects, by name.
	Effects map[string][]time.Duration
	// Disturbed means that a consumer has crashed while it held the message, or that a queue has repeated it or
	// given it up.
	Disturbed bool
	// Struck means that the story has a crash or a pause of a consumer.
	Struck bool
	// Excused means that a queue gave the message up because a consumer was paused at a place. The test chooses
	// the length of such a pause, and no limit of a queue can outlast every length.
	Excused bool
	// BadEnd is nil unless the handlers have failed to finish the message.
	BadEnd *BadEnd
	// Panicked means that a handler has ended the run with a panic.
	Panicked bool
	// ReadTime means that a handler has asked for the time.
	ReadTime bool
	// SawOthers means that a handler has seen what the job of another message did to the database or to a key.
	SawOthers bool

	keys  map[string]*keys // by the name of the effect
	steps []step
}

// BadEnd says why a message was neither acknowledged nor rejected.
type BadEnd struct {
	At   time.Duration
	Text string // words that can follow "but"
	// Endless means that a handler would have gone on for ever, so all of them were stopped.
	Endless bool
}

// ErrOutsideState is the error of a run that differs when it is repeated.
var ErrOutsideState = errors.New("the run differs when it is repeated. A handler must keep nothing between two jobs in a variable, " +
	"and must not use the real time or random numbers. To remember something, use the database of its Job: Get, Set and CompareAndSet")

// Of returns the life of a message. It is empty if nothing has happened.
func (j Journal) Of(message string) *Life {
	if life := j[message]; life != nil {
		return life
	}
	return &Life{Effects: make(map[string][]time.Duration)}
}

// Names returns those of all effects, sorted.
func (j Journal) Names() []string {
	seen := make(map[string]bool)
	for _, life := range j {
		for name := range life.Effects {
			seen[name] = true
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// Endless returns the message whose handlers would have gone on for ever, if there is one.
func (j Journal) Endless() (message string, found bool) {
	for message, life := range j {
		if life.BadEnd != nil && life.BadEnd.Endless {
			return message, true
		}
	}
	return "", false
}

// Panicked returns the message whose handler has panicked, if there is one.
func (j Journal) Panicked() (message string, found bool) {
	for message, life := range j {
		if life.Panicked {
			return message, true
		}
	}
	return "", false
}

// SameStories reports whether two runs have done the same to each message.
func (j Journal) SameStories(other Journal) bool {
	return maps.EqualFunc(j, other, func(a, b *Life) bool { return slices.Equal(a.steps, b.steps) })
}

// Start returns the time of the first sentence, or zero.
func (l *Life) Start() time.Duration {
	if len(l.steps) == 0 {
		return 0
	}
	return l.steps[0].at
}

// End returns the time of the last sentence, or zero.
func (l *Life) End() time.Duration {
	if len(l.steps) == 0 {
		return 0
	}
	return l.steps[len(l.steps)-1].at
}

// Repetitions returns how often the most frequent effect has happened again.
func (l *Life) Repetitions() (maxRepeats int) {
	for name, times := range l.Effects {
		maxRepeats = max(maxRepeats, len(times)-l.Due(name))
	}
	return maxRepeats
}
