package effects

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
)

// Story formats the timeline of a message, with one line per step. It includes the relevant steps
// of other jobs, collapses repetitions, and omits routine steps if the timeline is still long.
func (j Journal) Story(message string) string { return j.storyUntil(message, math.MaxInt) }

// StoryUntil is like [Journal.Story], but omits the steps after the given time.
func (j Journal) StoryUntil(message string, end time.Duration) string {
	steps := j.Of(message).steps
	if later := slices.IndexFunc(steps, func(s Step) bool { return s.At > end }); later > 0 {
		return j.storyUntil(message, steps[later-1].Order)
	}
	return j.Story(message)
}

// StoryOfDuplicate is like [Journal.Story], but ends when the message first produces the named
// effect more often than it may.
func (j Journal) StoryOfDuplicate(message, effect string) string {
	life := j.Of(message)
	allowed := life.Due(effect)
	for _, s := range life.steps {
		if s.Kind != Effect || s.Effect != effect {
			continue
		}
		if allowed == 0 {
			return j.storyUntil(message, s.Order)
		}
		allowed--
	}
	return j.Story(message)
}

// line is a step, or a summary of repeated steps, in a formatted timeline.
type line struct {
	at        time.Duration
	text      string
	kind      Kind
	isSummary bool
	isForeign bool // the step belongs to the job of another message
}

func (j Journal) storyUntil(message string, lastOrder int) string {
	own := slices.DeleteFunc(slices.Clone(j.Of(message).steps), func(s Step) bool { return s.Order > lastOrder })
	foreign := j.relatedSteps(message, own, lastOrder)
	isForeign := make(map[int]bool)
	for _, s := range foreign {
		isForeign[s.Order] = true
	}
	steps := slices.Concat(own, foreign)
	slices.SortStableFunc(steps, chronologically)
	texts := make(map[string]bool)
	for _, s := range steps {
		if s.Job.ID != 0 {
			texts[s.Job.Message] = true
		}
	}
	var lines []line
	for _, s := range steps {
		lines = append(lines, line{at: s.At, text: s.sentence(len(foreign) > 0 || len(texts) > 1), kind: s.Kind, isForeign: isForeign[s.Order]})
	}
	lines = collapse(lines, attemptPattern, "repeated")
	if len(lines) > maxLines {
		lines = collapse(lines, numberPattern, "repeated, with other numbers,")
	}
	return format(lines)
}

// maxLines is the length above which a timeline is abridged.
const maxLines = 30

// These patterns match the text that may differ between the repetitions of a step.
var (
	attemptPattern = regexp.MustCompile(`attempt \d+|\bC\d+[ ,]`)
	numberPattern  = regexp.MustCompile(`[\d.]+`)
)

// collapse replaces the consecutive repetitions of a group of lines with a summary. It keeps the
// last line, which shows the violation.
func collapse(lines []line, variable *regexp.Regexp, verb string) (collapsed []line) {
	var shapes []string
	for _, l := range lines[:max(0, len(lines)-1)] {
		shapes = append(shapes, variable.ReplaceAllString(l.text, "#"))
	}
	for i := 0; i < len(lines); {
		size, repeats := repetitionAtStart(shapes[i:])
		collapsed = append(collapsed, lines[i:i+size]...)
		i += size * (1 + repeats)
		if repeats == 0 {
			continue
		}
		subject := "The previous step was"
		if size > 1 {
			subject = fmt.Sprintf("The previous %d steps were", size)
		}
		text := fmt.Sprintf("(%s %s %d more times, until %.3f s.)", subject, verb, repeats, lines[i-1].at.Seconds())
		collapsed = append(collapsed, line{at: lines[i-1].at, text: text, isSummary: true})
	}
	return collapsed
}

// repetitionAtStart returns the size of the smallest group of lines that repeats at least twice at
// the start of shapes, and the number of repetitions. If there is no such group, it returns 1 and 0.
func repetitionAtStart(shapes []string) (size, repeats int) {
	const maxSize, minRepeats = 16, 2
	for size := 1; size <= maxSize; size++ {
		end := size
		for end < len(shapes) && shapes[end] == shapes[end-size] {
			end++
		}
		if repeats := end/size - 1; repeats >= minRepeats {
			return size, repeats
		}
	}
	return 1, 0
}

func format(lines []line) string {
	var texts []string
	shown := shownLines(lines)
	for i := 0; i < len(lines); i++ {
		if hidden := slices.Index(shown[i:], true); hidden > 1 {
			texts = append(texts, describeGap(lines[i:i+hidden]))
			i += hidden
		}
		if l := lines[i]; l.isSummary {
			texts = append(texts, fmt.Sprintf("%12s%s", "", l.text))
		} else {
			texts = append(texts, fmt.Sprintf("%8.3f s  %s", l.at.Seconds(), l.text))
		}
	}
	return strings.Join(texts, "\n")
}

// shownLines selects the lines to print: the first and last few, those that are not routine, and
// those leading up to the first side effects and faults. The per-kind limits keep the output short
// if a handler loops.
func shownLines(lines []line) []bool {
	const first, last = 12, 4
	const explained, linesBefore = 2, 5
	const maxForeign = 12
	maxShown := map[Kind]int{Effect: 50, Removal: 5, Fault: 5, Injected: 5}
	counts := make(map[Kind]int)
	foreign := 0
	shown := make([]bool, len(lines))
	for i, l := range lines {
		counts[l.kind]++
		shown[i] = len(lines) <= maxLines || i < first || i >= len(lines)-last || counts[l.kind] <= maxShown[l.kind]
		if l.isSummary {
			shown[i] = shown[i-1]
		}
		if l.isForeign && foreign < maxForeign {
			foreign++
			shown[i] = true
		}
		if (l.kind == Effect || l.kind == Injected) && counts[l.kind] <= explained {
			for before := max(0, i-linesBefore); before < i; before++ {
				shown[before] = true
			}
		}
	}
	return shown
}

func describeGap(hidden []line) string {
	if slices.ContainsFunc(hidden, func(l line) bool { return l.isSummary }) {
		return fmt.Sprintf("%12s(more steps, some of them repeated)", "")
	}
	effects := 0
	for _, l := range hidden {
		if l.kind == Effect {
			effects++
		}
	}
	if effects == 0 {
		return fmt.Sprintf("%12s(%d more steps)", "", len(hidden))
	}
	return fmt.Sprintf("%12s(%d more steps, including %s)", "", len(hidden), names.Count(effects, "effect"))
}
