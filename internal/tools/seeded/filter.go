package seeded

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/testing/testflags"
)

// filter is the value of -run or -skip: alternatives, each with a pattern for each level of subtests.
type filter []alternative

type alternative struct {
	test     *regexp.Regexp
	subtests string // the patterns of the other levels, each after a slash
}

// parseFilter reads a value as go test does. Bars and slashes in brackets belong to a pattern.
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

// only returns a value of -run that selects what the filter selects of one test, or "" if that is nothing.
func (f filter) only(test string) string {
	var parts []string
	for _, a := range f {
		if a.test.MatchString(test) {
			parts = append(parts, "^"+test+"$"+a.subtests)
		}
	}
	return strings.Join(slices.Compact(parts), "|")
}

// covers reports whether the filter matches a test with all its subtests.
func (f filter) covers(test string) bool {
	return slices.ContainsFunc(f, func(a alternative) bool { return a.subtests == "" && a.test.MatchString(test) })
}
