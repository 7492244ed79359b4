package internal_test

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
)

func pages(t *testing.T) []docs.Page {
	pages, err := docs.Pages(root)
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	return pages
}

func TestLinks(t *testing.T) {
	all := pages(t)
	for _, p := range all {
		for _, l := range p.Links() {
			target := p.Path
			if l.Target != "" {
				target = path.Join(path.Dir(p.Path), l.Target)
			}
			_, err := os.Stat(filepath.Join(root, target))
			assert.NoError(t, err, "%s:%d", p.Path, l.Line)
			if l.Anchor == "" {
				continue
			}
			i := slices.IndexFunc(all, func(p docs.Page) bool { return p.Path == target })
			if assert.GreaterOrEqual(t, i, 0, "%s:%d: %s is not a page", p.Path, l.Line, target) {
				assert.Contains(t, all[i].Anchors(), l.Anchor, "%s:%d", p.Path, l.Line)
			}
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	index, err := os.ReadFile(filepath.Join(root, "docs", "README.md"))
	require.NoError(t, err)
	for _, page := range linkedPages(t) {
		if page == "docs/README.md" || isIn(page, "docs/course") || isIn(page, "docs/exercises") {
			continue // the course and the exercises have separate indexes
		}
		link := "(" + strings.TrimPrefix(page, "docs/") + ")"
		assert.True(t, strings.Contains(string(index), link), "docs/README.md has no link to %s", page)
	}
}

// TestGoTestCommands checks that the packages, tests and flags in the manual's go test
// commands exist. It does not run the tests.
func TestGoTestCommands(t *testing.T) {
	known := regexp.MustCompile(`^-(c|json|run|bench|benchtime|short|v|race|count|failfast|timeout|tags|modfile|args|update|rewrite|artifacts|outputdir|coverpkg|seed|seeds|for|schedule|results|link|grade|skeleton|fuzz|fuzztime|histories|first-case|cases|server|default|reports|amqp)$`)
	value := regexp.MustCompile(`^-(run|bench|benchtime|count|timeout|tags|modfile|outputdir|coverpkg|seed|seeds|for|schedule|results|link|fuzz|fuzztime|histories|amqp)$`)
	for _, p := range pages(t) {
		originals := make(map[string]string) // directories that the page asks its reader to copy
		for _, c := range p.Commands("cp -r ") {
			originals["./"+c.Words[1]] = c.Words[0]
		}
		for _, c := range p.Commands("go test ") {
			where := func(what string) []any { return []any{"%s:%d: %s", c.Page, c.Line, what} }
			var packages []string
			run := ""
			for i := 0; i < len(c.Words); i++ {
				word := c.Words[i]
				switch {
				case word == "-run":
					i++
					run = c.Words[i]
				case value.MatchString(word):
					i++
				case strings.HasPrefix(word, "-"):
					name, _, _ := strings.Cut(word, "=")
					assert.Regexp(t, known, name, where(word)...)
				case strings.HasPrefix(word, "."):
					packages = append(packages, word)
				}
			}
			for _, name := range packages {
				if strings.HasSuffix(name, "...") || name == "." {
					continue
				}
				sources, err := filepath.Glob(filepath.Join(root, cmp.Or(originals[name], name), "*_test.go"))
				require.NoError(t, err)
				assert.NotEmpty(t, sources, where(name)...)
				assert.True(t, hasTest(t, sources, run), where(run)...)
			}
		}
	}
}

var testFunction = regexp.MustCompile(`(?m)^func ((?:Test|Example|Fuzz)\w*)\(`)

// hasTest reports whether one of the files has a test that the -run pattern selects.
func hasTest(t *testing.T, sources []string, run string) bool {
	first, _, _ := strings.Cut(run, "/")
	if first == "^$" { // deliberately selects no test
		return true
	}
	pattern, err := regexp.Compile(first)
	require.NoError(t, err)
	return slices.ContainsFunc(sources, func(file string) bool {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		return slices.ContainsFunc(testFunction.FindAllSubmatch(content, -1), func(match [][]byte) bool {
			return pattern.Match(match[1])
		})
	})
}

// TestCopies checks that each block below <!-- copy: FILE --> is an excerpt of that file.
func TestCopies(t *testing.T) {
	for _, p := range pages(t) {
		for _, block := range p.Marked("copy") {
			source, err := os.ReadFile(filepath.Join(root, block.Argument))
			require.NoError(t, err)
			text := strings.ReplaceAll(string(source), "\r\n", "\n")
			assert.True(t, strings.Contains(text, block.Text), "%s:%d differs from %s", p.Path, block.Line, block.Argument)
		}
	}
}

// TestCourse checks that each lesson has all the standard sections. Queue lessons 1 and 5 have no
// player, and use different sections.
func TestCourse(t *testing.T) {
	lesson := regexp.MustCompile(`^docs/course/(\d\d|q[^15])-.*\.md$`)
	picture := regexp.MustCompile(`(?m)^!\[.+\]\((.+\.(svg|png))\)$`)
	count := 0
	for _, p := range pages(t) {
		if !lesson.MatchString(p.Path) {
			continue
		}
		count++
		text := strings.Join(p.Lines, "\n")
		assert.NotEmpty(t, p.Commands("go run ./cmd/quorumlab "), p.Path)
		for _, want := range []string{"## What to watch", "## Why", "## Questions", "## Exercise", "## Read on", "## Challenge"} {
			assert.Contains(t, text, want, p.Path)
		}
		if m := picture.FindStringSubmatch(text); m != nil {
			assert.Contains(t, text, "<!-- picture: ", p.Path)
			file, err := os.Stat(filepath.Join(root, path.Dir(p.Path), m[1]))
			require.NoError(t, err)
			assert.Less(t, file.Size(), int64(160_000), m[1])
		}
	}
	assert.Equal(t, 15, count)
}

func TestPageParsing(t *testing.T) {
	p := docs.Page{Path: "x.md", Lines: strings.Split("# A page, isn't it? `x`\n[a](b.md#c) [w](https://w) ![](p.png)\n<!-- exit: 1 -->\n```\n"+
		"go run ./x a 'b c' --d \"\"\n$ no\n[no](link)\n```\n```go\ngo run ./x no\n```\n| run | `go run ./x d`, `no` |", "\n")}
	assert.Equal(t, []docs.Command{
		{Page: "x.md", Line: 5, Text: `go run ./x a 'b c' --d ""`, Words: []string{"a", "b c", "--d", ""}, Exit: 1},
		{Page: "x.md", Line: 12, Text: "go run ./x d", Words: []string{"d"}},
	}, p.Commands("go run ./x "))
	assert.Equal(t, []docs.Link{{Line: 2, Target: "b.md", Anchor: "c"}, {Line: 2, Target: "p.png"}}, p.Links())
	assert.Equal(t, map[string]bool{"a-page-isnt-it-x": true}, p.Anchors())
}

func TestMarkedBlocks(t *testing.T) {
	p := docs.Page{Lines: strings.Split("```\nold\n```\n<!-- exit: 0 1 -->\n```\na b\nc\n```\n`d`\n<!-- output: exhaustive -->\n```text\none\n```", "\n")}
	assert.Equal(t, []docs.MarkedBlock{{Block: docs.Block{Line: 12, Text: "one\n"}, Argument: "exhaustive"}}, p.Marked("output"))
	assert.Empty(t, p.Marked("file"))
	assert.Equal(t, []docs.Command{{Line: 6, Text: "a b", Words: []string{"a", "b"}}, {Line: 7, Text: "c", Words: []string{"c"}, Exit: 1}}, p.CommandsAbove(12))
}

func TestExcerpt(t *testing.T) {
	const printed = "title\n  took 1.5 s  \n  seeds 12\nend\n\n"
	for shown, want := range map[string]string{
		"anything\n":            "title\n  took 1.5 s\n  seeds 12\nend\n",
		"…\nseeds 7\n…\n":       "…\n  seeds 12\n…\n",
		"title\n  …\nend\n":     "title\n  …\nend\n",
		"title\nseeds 12\n…\n":  "", // omits a line without marking the omission
		"…\nseeds 12\n":         "",
		"…\nend\n…\ntitle\n…\n": "",
	} {
		got, err := docs.Excerpt(shown, printed)
		assert.Equal(t, want, got, shown)
		assert.Equal(t, want == "", err != nil, shown)
	}
}

// Each function that a protocol's package comment cites for a rule must exist in the cited file.
func TestRuleTablesCiteExistingFunctions(t *testing.T) {
	row := regexp.MustCompile(`(?m)^//\t.* (\w+\.go): (\w+)$`)
	for _, protocol := range []string{"raft", "paxos"} {
		comment, err := os.ReadFile(filepath.Join(root, protocol, "doc.go"))
		require.NoError(t, err)
		rules := row.FindAllStringSubmatch(string(comment), -1)
		require.NotEmpty(t, rules, protocol)
		for _, rule := range rules {
			source, err := os.ReadFile(filepath.Join(root, protocol, rule[1]))
			require.NoError(t, err)
			declaration := regexp.MustCompile(`(?m)^func (\(.*?\) )?` + rule[2] + `\(`)
			assert.True(t, declaration.Match(source), "%s/doc.go: %s", protocol, rule[0])
		}
	}
}
