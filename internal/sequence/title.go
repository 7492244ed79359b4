package sequence

import (
	"fmt"
	"slices"
)

// Title returns a title that is true of all the given episodes, such as "Leader crash with five
// servers".
func Title(episodes []*Episode) string {
	if title := queueTitle(episodes); title != "" {
		return title
	}
	first := episodes[0]
	subject := first.Subject
	if slices.ContainsFunc(episodes, func(e *Episode) bool { return e.Subject != first.Subject }) {
		subject = "Message flow"
		if !slices.ContainsFunc(episodes, func(e *Episode) bool { return e.Outcome != "to elect" }) {
			subject = "Leader change"
		}
	}
	if first.Violation != nil || slices.ContainsFunc(episodes, func(e *Episode) bool { return e.Servers != first.Servers }) {
		return subject
	}
	numbers := []string{"no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}
	switch n := first.Servers; {
	case n == 1:
		return subject + " with one server"
	case n < len(numbers):
		return fmt.Sprintf("%s with %s servers", subject, numbers[n])
	default:
		return fmt.Sprintf("%s with %d servers", subject, n)
	}
}
