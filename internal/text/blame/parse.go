package blame

import (
	"regexp"
	"slices"
	"strconv"
	"time"

	"quorumlab/node"
)

// A user's Check, invariant or panic provides only text, so we have to look for names in that text.
// They select what a report shows, and never affect a verdict. Do not use these functions on the
// messages of built-in checkers.

var (
	indexPattern   = regexp.MustCompile(`(?i)(?:slots?|index|entry|applied)[ =]?(?:decreased )?(?:from |to )?(\d+)(?: to (\d+))?`)
	serverPattern  = regexp.MustCompile(`\b(?:S|[Ss]ervers? )(\d+)(?: and (\d+))?\b`)
	messagePattern = regexp.MustCompile(`[Mm]essage =? ?(\d+)`)
	timePattern    = regexp.MustCompile(`\b(?:at|by|to|until) ([\d.]+[mµ]?s)\b`)
	valuePattern   = regexp.MustCompile(`[\w-]*\d[\w-]*(?:\.\d\w*)?`)
	commonValue    = regexp.MustCompile(`^[SC]?\d+$`)
)

// Parse returns the servers, log indexes and message numbers that a user's text mentions, and the
// latest time. They need not exist in the run.
func Parse(text string) (s Subject) {
	s.Indexes = numbersIn(text, indexPattern)
	for _, number := range numbersIn(text, serverPattern) {
		if id := node.ID(number); uint64(id) == number {
			s.Servers = append(s.Servers, id)
		}
	}
	for _, number := range numbersIn(text, messagePattern) {
		s.Messages = append(s.Messages, Message{Number: number})
	}
	for _, match := range timePattern.FindAllStringSubmatch(text, -1) {
		if at, err := time.ParseDuration(match[1]); err == nil {
			s.At = max(s.At, at)
		}
	}
	return s
}

// numbersIn returns the distinct positive numbers that a pattern captures.
func numbersIn(text string, pattern *regexp.Regexp) (numbers []uint64) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		for _, digits := range match[1:] {
			if number, err := strconv.ParseUint(digits, 10, 64); err == nil {
				numbers = union(numbers, []uint64{number})
			}
		}
	}
	return numbers
}

// Values returns the words of text that contain a digit, such as "v12" or "S2-1-1". It omits plain
// numbers and machine names, which are too common to identify anything.
func Values(text string) []string {
	return slices.DeleteFunc(valuePattern.FindAllString(text, -1), commonValue.MatchString)
}
