// Package effects records what the handlers of a queue's consumers do outside their machines, and tells the
// story of each message.
package effects

import (
	"fmt"
	"maps"
	"slices"
	"strings"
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

	steps []step
}

type step struct {
	at       time.Duration
	sentence string
}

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

// Add adds a sentence to the story.
func (l *Life) Add(at time.Duration, sentence string) { l.steps = append(l.steps, step{at, sentence}) }

// End returns the time of the last sentence, or zero.
func (l *Life) End() time.Duration {
	if len(l.steps) == 0 {
		return 0
	}
	return l.steps[len(l.steps)-1].at
}

// Repetitions returns how often the most frequent effect has happened again.
func (l *Life) Repetitions() (most int) {
	for _, times := range l.Effects {
		most = max(most, len(times)-1)
	}
	return most
}

// Story returns a line for each sentence. A long story has only its beginning and its end.
func (l *Life) Story() string {
	const first, last = 16, 4
	var lines []string
	for _, s := range l.steps {
		lines = append(lines, fmt.Sprintf("%8.3f s  %s", s.at.Seconds(), s.sentence))
	}
	if hidden := len(lines) - first - last; hidden > 1 {
		lines = slices.Replace(lines, first, first+hidden, fmt.Sprintf("%12s(%d more steps)", "", hidden))
	}
	return strings.Join(lines, "\n")
}
