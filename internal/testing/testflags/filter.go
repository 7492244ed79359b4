package testflags

import (
	"flag"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// FailFast reports whether go test was called with -failfast.
func FailFast() bool { return valueOf("test.failfast") == "true" }

func valueOf(name string) string {
	if f := flag.Lookup(name); f != nil {
		return f.Value.String()
	}
	return ""
}

// A Filter predicts which tests the -run and -skip flags select. Package testing reveals that only by running a
// subtest, which is too late for work that is done ahead of time or without a subtest.
type Filter struct {
	run, skip []alternative
}

// CurrentFilter returns the filter that go test was called with.
func CurrentFilter() Filter { return newFilter(valueOf("test.run"), valueOf("test.skip")) }

func newFilter(run, skip string) Filter {
	f := Filter{run: parsePattern(run)}
	if skip != "" {
		f.skip = parsePattern(skip)
	}
	return f
}

// Selects reports whether the test with the given full name runs, provided that its parent does.
func (f Filter) Selects(name string) bool {
	levels := strings.Split(name, "/")
	matches := func(a alternative) bool { return a.matches(levels) }
	// Package testing considers only the first -skip alternative that matches.
	if i := slices.IndexFunc(f.skip, matches); i >= 0 && len(f.skip[i]) <= len(levels) {
		return false
	}
	return slices.ContainsFunc(f.run, matches)
}

// SelectsAll reports whether the test with the given full name runs with all its subtests.
func (f Filter) SelectsAll(name string) bool { return f.Selects(name) && !f.Restricts(name) }

// Restricts reports whether the filter may exclude some direct subtests of the running test with the given full name.
func (f Filter) Restricts(parent string) bool {
	levels := strings.Split(parent, "/")
	runsAll := func(a alternative) bool { return a.matches(levels) && a.source(len(levels)) == "" }
	skipsSome := func(a alternative) bool { return a.matches(levels) && len(a) <= len(levels)+1 }
	return !slices.ContainsFunc(f.run, runsAll) || slices.ContainsFunc(f.skip, skipsSome)
}

// GoesBelow reports whether the -run pattern has more levels than the given full test name.
func (f Filter) GoesBelow(name string) bool {
	depth := strings.Count(name, "/") + 1
	return slices.ContainsFunc(f.run, func(a alternative) bool { return len(a) > depth })
}

// Mentions reports whether -run spells out the name of a direct subtest of parent.
func (f Filter) Mentions(parent, subtest string) bool {
	levels := strings.Split(parent, "/")
	return slices.ContainsFunc(f.run, func(a alternative) bool {
		return a.matches(levels) && strings.Contains(a.source(len(levels)), subtest)
	})
}

// NamedSeeds returns the seeds whose subtests -run spells out, as when an editor reruns a failure. The
// name of such a subtest consists of the test's name, any protocol, the group unless it is empty, and the
// seed. A pattern that leaves a level empty must also spell out the top-level test, because a pattern such
// as Test///8 only narrows down the seeds of many tests.
func (f Filter) NamedSeeds(test, group string) (seeds []uint64) {
	above := strings.Split(test, "/")
	var below []string
	if group != "" {
		below = strings.Split(asTestName(group), "/")
	}
	depth := len(above) + 1 + len(below)
	for _, a := range f.run {
		hasEmptyLevel := slices.ContainsFunc(a, func(level *regexp.Regexp) bool { return level.String() == "" })
		isVague := hasEmptyLevel && !slices.Contains(a.names(0), above[0])
		if len(a) <= depth || isVague || !a.matches(above) || !a[len(above)+1:].matches(below) {
			continue
		}
		for _, name := range a.names(depth) {
			if seed, err := strconv.ParseUint(name, 10, 64); err == nil {
				seeds = append(seeds, seed)
			}
		}
	}
	return seeds
}

// quoting removes the anchors and quotes that editors put around a name.
var quoting = strings.NewReplacer("^", "", "$", "", `\Q`, "", `\E`, "", "(", "", ")", "")

// An alternative is one of the "|"-separated branches of a -run or -skip pattern. It contains one
// regular expression for each slash-separated level of a test name.
type alternative []*regexp.Regexp

// matches reports whether each slash-separated level of a test name matches the corresponding
// regular expression in a. Extra levels on either side are ignored.
func (a alternative) matches(levels []string) bool {
	for i := range min(len(a), len(levels)) {
		if !a[i].MatchString(levels[i]) {
			return false
		}
	}
	return true
}

// source returns the text of the regular expression for the given subtest depth, or "" if the
// pattern has no expression at that depth.
func (a alternative) source(level int) string {
	if level >= len(a) {
		return ""
	}
	return a[level].String()
}

// names returns the "|"-separated names at the given subtest depth, without anchors or quotes.
func (a alternative) names(level int) []string {
	return strings.Split(quoting.Replace(a.source(level)), "|")
}

// parsePattern splits a pattern into alternatives at "|", and each alternative into levels at "/".
// It cannot fail, because package testing exits before any test runs if an expression is invalid.
func parsePattern(pattern string) (alternatives []alternative) {
	for _, text := range SplitPattern(pattern, '|') {
		var a alternative
		for _, level := range SplitPattern(text, '/') {
			a = append(a, regexp.MustCompile(asTestName(level)))
		}
		alternatives = append(alternatives, a)
	}
	return alternatives
}

// SplitPattern splits a -run or -skip pattern at each separator that is neither escaped nor inside brackets or parentheses.
func SplitPattern(pattern string, separator byte) (fields []string) {
	start, brackets, parentheses := 0, 0, 0
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[':
			brackets++
		case c == ']':
			brackets = max(brackets-1, 0)
		case brackets > 0:
		case c == '(':
			parentheses++
		case c == ')':
			parentheses--
		case c == separator && parentheses == 0:
			fields = append(fields, pattern[start:i])
			start = i + 1
		}
	}
	return append(fields, pattern[start:])
}

// asTestName replaces spaces and escapes unprintable characters, as package testing does in names and patterns.
func asTestName(text string) string {
	var name strings.Builder
	for _, r := range text {
		switch {
		case unicode.IsSpace(r):
			name.WriteByte('_')
		case strconv.IsPrint(r):
			name.WriteRune(r)
		default:
			name.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return name.String()
}
