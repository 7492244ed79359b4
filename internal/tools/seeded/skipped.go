package seeded

import (
	"regexp"
	"strings"
)

// wasSkipped reports whether a process has succeeded without running what the user has asked for.
func (t *test) wasSkipped(o output) bool {
	switch {
	case strings.Contains(o.text, "--- SKIP: "+t.name+" ("), strings.Contains(o.text, "testing: warning: no tests to run"):
		return true
	case o.truncated:
		return false
	case !strings.Contains(o.text, "=== RUN   "+t.name+"\n"):
		return true
	}
	// A test may have checks of its own. So its subtests decide only if the user has asked for subtests.
	return strings.Contains(t.pattern, "/") && allSubtestsSkipped(o.text)
}

// subtestResult matches the result of a subtest in the output of -test.v. Those of its own subtests follow it.
var subtestResult = regexp.MustCompile(`(?m)^ +--- (PASS|SKIP): (\S+) \(`)

// allSubtestsSkipped reports whether there are subtests, and the innermost ones were all skipped.
func allSubtestsSkipped(text string) bool {
	results := subtestResult.FindAllStringSubmatch(text, -1)
	for i, result := range results {
		status, name := result[1], result[2]
		isParent := i+1 < len(results) && strings.HasPrefix(results[i+1][2], name+"/")
		if status == "PASS" && !isParent {
			return false
		}
	}
	return len(results) > 0
}
