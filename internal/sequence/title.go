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
	// During a membership change, there are more lifelines than members, so any count would mislead.
	differs := func(e *Episode) bool { return e.Servers != first.Servers || len(e.serverLanes()) != e.Servers }
	if first.Violation != nil || subject == membershipSubject || slices.ContainsFunc(episodes, differs) {
		return subject
	}
	numbers := []string{"no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}
	count := fmt.Sprint(first.Servers)
	if first.Servers < len(numbers) {
		count = numbers[first.Servers]
	}
	switch {
	case first.Servers == 1:
		return subject + " with one server"
	case subject == clusterCrashSubject:
		return fmt.Sprintf("Crash of all %s servers", count)
	default:
		return fmt.Sprintf("%s with %s servers", subject, count)
	}
}
