package seeded

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/testing/testflags"
)

// filter is a parsed -run or -skip value: a list of alternatives, each with one pattern per subtest
// level.
type filter []alternative

type alternative struct {
	test     *regexp.Regexp
	subtests string // patterns for the subtest levels, each preceded by a slash
}

// parseFilter parses a -run or -skip value in the same way as go test. Bars and slashes inside
// brackets are part of a pattern.
func parseFilter(flag, text string) (f filter, err error) {
	for _, part := range testflags.SplitPattern(text, '|') {
		levels := testflags.SplitPattern(part, '/')
		for _, level := range levels {
			if _, err := regexp.Compile(level); err != nil {
				return nil, fmt.Errorf("--%s: %w", flag, err)
			}
		}
		f = append(f, alternative{regexp.MustCompile(levels[0]), part[len(levels[0]):]})
	}
	return f, nil
}

// only returns a -run value that restricts the filter to the named test, or "" if the filter does
// not match that test.
func (f filter) only(test string) string {
	var parts []string
	for _, a := range f {
		if a.test.MatchString(test) {
			parts = append(parts, "^"+test+"$"+a.subtests)
		}
	}
	return strings.Join(slices.Compact(parts), "|")
}

// covers reports whether the filter matches a test and all its subtests.
func (f filter) covers(test string) bool {
	return slices.ContainsFunc(f, func(a alternative) bool { return a.subtests == "" && a.test.MatchString(test) })
}
