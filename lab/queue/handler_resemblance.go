package queue

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// lookalike returns the first routine output from which o differs only in its message, and in numbers
// that could count attempts or measure time. It returns nil if o stands out from the routine outputs.
func (o *output) lookalike(routine []*output) *output {
	location, value := wordsOf(o.location()), wordsOf(o.value)
	var similar []*output
	for _, other := range routine {
		hasSameWords := slices.Equal(wordsOf(other.location()), location) && slices.Equal(wordsOf(other.value), value)
		if other.isRow() == o.isRow() && hasSameWords {
			similar = append(similar, other)
		}
	}
	if len(similar) == 0 || o.changesConstant(similar) {
		return nil
	}
	return similar[0]
}

// changesConstant reports whether o differs from the similar outputs in a field on which they all agree,
// such as a status code that changes from 200 to 500.
func (o *output) changesConstant(similar []*output) bool {
	own := o.fields()
	var others [][]string
	maxSteps := o.task.retries() - similar[0].task.retries()
	for _, other := range similar {
		fields := other.fields()
		if len(fields) != len(own) {
			return false
		}
		others = append(others, fields)
		if other.task.retries() != similar[0].task.retries() {
			maxSteps = 0 // a field that is the same in different attempts does not count attempts
		}
	}
	for i, field := range own {
		usual := others[0][i]
		varies := slices.ContainsFunc(others, func(other []string) bool { return other[i] != usual })
		if !varies && !o.mayDrift(usual, field, max(maxSteps, -maxSteps)) {
			return true
		}
	}
	return false
}

// mayDrift reports whether a field could change from one value to another merely because the job is
// another attempt. An attempt counter changes by at most maxSteps.
func (o *output) mayDrift(from, to string, maxSteps int) bool {
	if !slices.Equal(wordsOf(from), wordsOf(to)) {
		return false
	}
	a, errFrom := strconv.Atoi(from)
	b, errTo := strconv.Atoi(to)
	if errFrom != nil || errTo != nil { // a tally, or a number with a unit
		return true
	}
	life := o.task.message.life
	return life.ReadTime || life.SawOthers || max(a-b, b-a) <= maxSteps
}

// fields splits the output's value into words and numbers, omitting the text of its message.
func (o *output) fields() []string {
	m := o.task.message
	return strings.FieldsFunc(strings.ReplaceAll(o.value, m.body, " "), isSeparator)
}

var numberWithUnit = regexp.MustCompile(`\d+\pL*`)

// wordsOf returns the set of words in s. It ignores numbers and repetitions, so that all values of a
// counter have the same words, even if the counter is a tally such as "xxx".
func wordsOf(s string) []string {
	s = numberWithUnit.ReplaceAllString(s, " ")
	s = string(slices.Compact([]rune(s)))
	words := strings.FieldsFunc(s, isSeparator)
	slices.Sort(words)
	return slices.Compact(words)
}

func isSeparator(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// containsName is like strings.Contains, but does not find "C1-1" in "C1-10".
func containsName(s, name string) bool {
	if name == "" {
		return false
	}
	endsName := func(rest string) bool { return strings.IndexFunc(rest, unicode.IsDigit) != 0 }
	return slices.ContainsFunc(strings.Split(s, name)[1:], endsName)
}
