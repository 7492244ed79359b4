package seeded

import (
	"regexp"
	"strings"
)

// wasSkipped reports whether a process succeeded without running the test or subtests that the user
// selected.
func (t *test) wasSkipped(o output) bool {
	switch {
	case strings.Contains(o.text, "--- SKIP: "+t.name+" ("), strings.Contains(o.text, "testing: warning: no tests to run"):
		return true
	case o.truncated:
		return false
	case !strings.Contains(o.text, "=== RUN   "+t.name+"\n"):
		return true
	}
	// A test may perform checks outside its subtests, so skipped subtests matter only if the user
	// selected subtests explicitly.
	return strings.Contains(t.pattern, "/") && allSubtestsSkipped(o.text)
}

// subtestResult matches a subtest's result line in -test.v output. The results of nested subtests
// follow that of their parent.
var subtestResult = regexp.MustCompile(`(?m)^ +--- (PASS|SKIP): (\S+) \(`)

// allSubtestsSkipped reports whether there is at least one subtest and all leaf subtests were
// skipped.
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
