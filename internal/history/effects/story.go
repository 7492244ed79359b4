package effects

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
)

// Kind classifies a timeline entry, and determines whether the entry is kept when a long timeline
// is abridged.
type Kind int

// Kinds of timeline entry.
const (
	Routine Kind = iota
	Effect
	Removal // a queue discards the message
	Fault   // a consumer crashes or pauses
)

type step struct {
	at       time.Duration
	sentence string
	kind     Kind
}

// Add appends a routine entry to the message's timeline.
func (l *Life) Add(at time.Duration, sentence string) {
	l.steps = append(l.steps, step{at: at, sentence: sentence})
}

// MarkLast sets the kind of the most recently added timeline entry.
func (l *Life) MarkLast(kind Kind) { l.steps[len(l.steps)-1].kind = kind }

// Story formats the message's timeline with one line per entry. If the timeline is long, routine
// entries in the middle are omitted.
func (l *Life) Story() string {
	var lines []string
	shown := l.shownSteps()
	for i := 0; i < len(l.steps); {
		if hidden := slices.Index(shown[i:], true); hidden > 1 {
			lines = append(lines, describeGap(l.steps[i:i+hidden]))
			i += hidden
		}
		lines = append(lines, fmt.Sprintf("%8.3f s  %s", l.steps[i].at.Seconds(), l.steps[i].sentence))
		i++
	}
	return strings.Join(lines, "\n")
}

// shownSteps selects the timeline entries to print: the first and last few, those that are not
// routine, and those leading up to the first side effects. The per-kind limits keep the output
// short if a handler loops.
func (l *Life) shownSteps() []bool {
	const maxUnabridged, first, last = 30, 12, 4
	const explainedEffects, stepsBeforeEffect = 2, 5
	maxShown := map[Kind]int{Effect: 50, Removal: 5, Fault: 5}
	counts := make(map[Kind]int)
	shown := make([]bool, len(l.steps))
	for i, s := range l.steps {
		counts[s.kind]++
		shown[i] = len(l.steps) <= maxUnabridged || i < first || i >= len(l.steps)-last || counts[s.kind] <= maxShown[s.kind]
		if s.kind == Effect && counts[Effect] <= explainedEffects {
			for before := max(0, i-stepsBeforeEffect); before < i; before++ {
				shown[before] = true
			}
		}
	}
	return shown
}

func describeGap(hidden []step) string {
	effects := 0
	for _, s := range hidden {
		if s.kind == Effect {
			effects++
		}
	}
	if effects == 0 {
		return fmt.Sprintf("%12s(%d more steps)", "", len(hidden))
	}
	return fmt.Sprintf("%12s(%d more steps, including %s)", "", len(hidden), names.Count(effects, "effect"))
}

var messageIDPattern = regexp.MustCompile(`C\d+-\d+`)

// Suspect returns the message that most likely caused a failed check. It prefers messages whose
// consumer crashed or paused, then otherwise disrupted messages, and then messages mentioned in the
// failure text. Ties go to the earliest message, which is the one that a consumer was processing.
func (j Journal) Suspect(failure string) (message string, found bool) {
	named := messageIDPattern.FindAllString(failure, -1)
	best := 0
	for _, candidate := range slices.Sorted(maps.Keys(j)) {
		life, rank := j[candidate], 0
		switch {
		case life.Struck:
			rank = 4
		case life.Disturbed:
			rank = 2
		}
		if slices.Contains(named, candidate) {
			rank++
		}
		if rank > best || rank == best && rank > 0 && life.Start() < j[message].Start() {
			message, best = candidate, rank
		}
	}
	return message, best > 0
}
