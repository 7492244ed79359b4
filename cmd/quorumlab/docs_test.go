package main

import (
	"bytes"
	"flag"
	"image"
	"image/draw"
	"image/png"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
)

var update = flag.Bool("update", false, "regenerate the sample outputs and figures in the documentation")

// commandPrefix is the prefix with which the documentation invokes this program.
const commandPrefix = "go run ./cmd/quorumlab "

// root returns the repository's root directory.
func root(t *testing.T) string {
	dir, err := filepath.Abs("../..")
	require.NoError(t, err)
	return dir
}

func documented(t *testing.T) (all []docs.Command) {
	pages, err := docs.Pages(root(t))
	require.NoError(t, err)
	for _, p := range pages {
		all = append(all, p.Commands(commandPrefix)...)
	}
	return all
}

// TestDocumentedCommands checks the flags and names of every command in the documentation.
// TestDocumentedRuns also runs the quick commands.
func TestDocumentedCommands(t *testing.T) {
	for _, c := range documented(t) {
		checkCommand(t, c.Words, c)
	}
	for _, c := range newRoot(&bytes.Buffer{}, &bytes.Buffer{}).Commands() {
		for line := range strings.Lines(c.Example) {
			if words, ok := strings.CutPrefix(strings.TrimSpace(line), programName+" "); ok {
				words, _, _ = strings.Cut(words, " > ")
				words, _, _ = strings.Cut(words, " | ")
				assert.True(t, docs.IsPortable(words), "the example is not portable across shells: %s", line)
				checkCommand(t, strings.Fields(words), line)
			}
		}
	}
}

// Without arguments, the program prints a few lines that suggest valid commands to try.
func TestNoArgumentsSuggestsFirstSteps(t *testing.T) {
	code, out, complaint := call()
	assert.Equal(t, exitOK, code)
	assert.Empty(t, complaint)
	assert.Less(t, strings.Count(out, "\n"), 10)
	commands := 0
	for line := range strings.Lines(out) {
		assert.LessOrEqual(t, len(line), helpColumns+1, line)
		if _, words, ok := strings.Cut(strings.TrimSpace(line), programName+" "); ok && words != "--help" {
			checkCommand(t, strings.Fields(words), line)
			commands++
		}
	}
	assert.Equal(t, 4, commands)
}

// checkCommand checks a command line without running it.
func checkCommand(t *testing.T, line []string, where any) {
	c, rest, err := newRoot(&bytes.Buffer{}, &bytes.Buffer{}).Find(line)
	if !assert.NoError(t, err, "%v", where) || !assert.NotEqual(t, "quorumlab", c.Name(), "%v: no such command", where) {
		return
	}
	if !assert.NoError(t, c.ParseFlags(rest), "%v", where) {
		return
	}
	names := c.Flags().Args()
	if strings.Contains(c.Use, "FILE") {
		for _, file := range names {
			if strings.HasPrefix(file, "docs/") {
				_, err := os.Stat(filepath.Join(root(t), file))
				assert.NoError(t, err, "%v", where)
			}
		}
		return
	}
	if c.ValidArgsFunction == nil || strings.HasSuffix(c.Use, " DIR") || c.Flags().Changed("dir") {
		return
	}
	words, _ := c.ValidArgsFunction(c, nil, "")
	words = append(words, "NAME") // a placeholder that the reader replaces
	for _, name := range names {
		if strings.Contains(name, "/") {
			_, err := recording.ParseLink(strings.Trim(name, "'"))
			assert.NoError(t, err, "%v", where)
			continue
		}
		assert.True(t, slices.ContainsFunc(words, func(w string) bool { return strings.HasPrefix(w+"\t", name+"\t") }), "%v: no %q", where, name)
	}
	if p := c.Flags().Lookup("protocol"); p != nil {
		listed := strings.FieldsFunc(p.Value.String(), func(r rune) bool { return strings.ContainsRune("[,]", r) })
		assert.Subset(t, []string{"raft", "paxos", "alone", "backup"}, listed, "%v", where)
	}
}

// quick matches the commands that take at most a second. The other commands take longer or
// build programs, so these tests only parse them, although .ci/run runs some of them.
var quick = regexp.MustCompile(`^(list|compare \S+ --vary |check |bugs --list$|run |story |experiment (dueling-proposers --trials 200|paxos-raft-logs) )`)

// canRun reports whether a command is quick and all its files exist.
func canRun(c docs.Command) bool {
	for _, word := range c.Words {
		if word == "--seeds" || word == "FILE" {
			return false
		}
		if _, err := os.Stat(word); err != nil && strings.HasPrefix(filepath.Ext(word), ".json") {
			return false
		}
	}
	return quick.MatchString(strings.Join(c.Words, " "))
}

// TestDocumentedRuns runs the quick commands in the docs, in sequence, in an empty directory.
// It compares the figures that they generate with the figures in the docs, which -update
// replaces.
func TestDocumentedRuns(t *testing.T) {
	if !testflags.Slow() && !*update {
		t.Skip("runs some 60 commands")
	}
	from, all := root(t), documented(t)
	shown := documentedFigures(t, from)
	for _, s := range shown {
		all = append(all, s.by)
	}
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink(filepath.Join(from, "docs"), "docs"))
	pages, err := docs.Pages(from)
	require.NoError(t, err)
	for _, p := range pages {
		saveFiles(t, p)
	}
	var ran, parsed []string
	for _, c := range all {
		line := strings.Join(c.Words, " ")
		if slices.Contains(ran, line) || slices.Contains(parsed, line) {
			continue
		}
		if !canRun(c) {
			parsed = append(parsed, line)
			continue
		}
		code, _, complaint := call(c.Words...)
		assert.Equal(t, c.Exit, code, "%s:%d: %s\n%s", c.Page, c.Line, line, complaint)
		ran = append(ran, line)
		for _, s := range shown {
			if strings.Join(s.by.Words, " ") == line {
				s.compare(t, line)
			}
		}
	}
	for _, s := range shown {
		assert.Contains(t, ran, strings.Join(s.by.Words, " "), "%s was not generated", s.committed)
	}
	t.Logf("ran %d commands; these were only parsed:\n%s", len(ran), strings.Join(parsed, "\n"))
}

// docFigure is a figure shown in the docs.
type docFigure struct {
	generated string // the file that the command writes, relative to its working directory
	committed string // the file that the page shows
	by        docs.Command
}

func (s docFigure) compare(t *testing.T, line string) {
	content, err := os.ReadFile(s.generated)
	if !assert.NoError(t, err, line) {
		return
	}
	if *update {
		require.NoError(t, os.WriteFile(s.committed, content, 0o644))
	}
	committed, err := os.ReadFile(s.committed)
	require.NoError(t, err)
	if filepath.Ext(s.committed) == ".png" { // the compressed bytes depend on the Go release
		content, committed = pixelsOf(t, content), pixelsOf(t, committed)
	}
	assert.True(t, bytes.Equal(content, committed), "%s differs from the figure that %q generates; %s", s.committed, line, howToUpdate)
}

// pixelsOf returns the dimensions and the uncompressed pixels of a PNG file.
func pixelsOf(t *testing.T, file []byte) []byte {
	decoded, err := png.Decode(bytes.NewReader(file))
	require.NoError(t, err)
	pixels := image.NewNRGBA(decoded.Bounds())
	draw.Draw(pixels, pixels.Rect, decoded, decoded.Bounds().Min, draw.Src)
	return append([]byte(pixels.Rect.String()), pixels.Pix...)
}

// figureComment matches a comment that names the next figure's source file and, optionally,
// the command that writes it. The default is the page's first command with --out.
var figureComment = regexp.MustCompile(`(?m)^<!-- picture: (out/\S+?)(?:, (.+))? -->\n!\[.+\]\((\S+)\)$`)

// documentedFigures returns all figures in the docs that are marked with a figureComment.
func documentedFigures(t *testing.T, from string) (all []docFigure) {
	pages, err := docs.Pages(from)
	require.NoError(t, err)
	for _, p := range pages {
		for _, m := range figureComment.FindAllStringSubmatch(strings.Join(p.Lines, "\n"), -1) {
			s := docFigure{generated: m[1], committed: filepath.Join(from, path.Dir(p.Path), m[3])}
			if m[2] != "" {
				s.by = docs.Command{Page: p.Path, Words: strings.Fields(m[2])}
			} else if commands := p.Commands(commandPrefix); assert.NotEmpty(t, commands, p.Path) {
				s.by = commands[max(slices.IndexFunc(commands, func(c docs.Command) bool { return slices.Contains(c.Words, "--out") }), 0)]
			}
			all = append(all, s)
		}
	}
	return all
}
