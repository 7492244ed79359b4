package queue

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// resembles reports whether o differs from some of the routine outputs only in its message, and in
// numbers that could count attempts or measure time.
func (o *output) resembles(routine []*output) bool {
	location, value := wordsOf(o.location()), wordsOf(o.value)
	var similar [][]string
	for _, other := range routine {
		hasSameWords := slices.Equal(wordsOf(other.location()), location) && slices.Equal(wordsOf(other.value), value)
		if other.isRow() == o.isRow() && hasSameWords {
			similar = append(similar, other.fields())
		}
	}
	return len(similar) > 0 && !o.changesConstant(similar)
}

// changesConstant reports whether o differs from the similar outputs in a field on which they all agree,
// such as a status code that changes from 200 to 500.
func (o *output) changesConstant(similar [][]string) bool {
	own := o.fields()
	if slices.ContainsFunc(similar, func(other []string) bool { return len(other) != len(own) }) {
		return false
	}
	for i, field := range own {
		usual := similar[0][i]
		varies := slices.ContainsFunc(similar, func(other []string) bool { return other[i] != usual })
		if !varies && !o.mayDrift(usual, field) {
			return true
		}
	}
	return false
}

// mayDrift reports whether a field could change from one value to another merely because the job is a
// later attempt.
func (o *output) mayDrift(from, to string) bool {
	if !slices.Equal(wordsOf(from), wordsOf(to)) {
		return false
	}
	a, errFrom := strconv.Atoi(from)
	b, errTo := strconv.Atoi(to)
	if errFrom != nil || errTo != nil { // a tally, or a number with a unit
		return true
	}
	life := o.task.message.life
	return life.ReadTime || life.SawOthers || max(a-b, b-a) <= int(o.task.delivery.Attempt)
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
