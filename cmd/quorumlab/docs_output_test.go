package main

// This file keeps the sample outputs in the docs up to date. docs/development/manual.md
// explains the comments that mark them.

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
)

// TestDocumentedOutputs runs the commands above each sample output in the docs, and compares
// the sample with the output of the last command. With -update, it rewrites the page.
func TestDocumentedOutputs(t *testing.T) {
	if !*update {
		testflags.OnlySlow(t) // builds test binaries
	}
	clone := root(t)
	pages, err := docs.Pages(clone)
	require.NoError(t, err)
	binaries := t.TempDir()
	for _, p := range pages {
		if len(p.Marked("output")) == 0 {
			continue
		}
		t.Run(strings.ReplaceAll(p.Path, "/", "-"), func(t *testing.T) { checkOutputs(t, clone, binaries, p) })
	}
}

// checkOutputs compares a page's sample outputs with the actual outputs. With -update, it
// rewrites the samples instead.
func checkOutputs(t *testing.T, clone, binaries string, p docs.Page) {
	reader := newPageReader(t, clone, p)
	reader.binaries = binaries
	lines := slices.Clone(p.Lines)
	skipped := false
	for _, shown := range p.Marked("output") {
		t.Run(strconv.Itoa(shown.Line), func(t *testing.T) {
			defer func() { skipped = skipped || t.Skipped() }()
			if shown.Argument == "exhaustive" {
				testflags.OnlyExhaustive(t)
			}
			current := reader.currentOutput(t, shown)
			if !*update {
				assert.Equal(t, current, shown.Text, "%s:%d is out of date; %s", p.Path, shown.Line, howToUpdate)
				return
			}
			first := shown.Line - 1 + len(lines) - len(p.Lines) // rewriting the earlier samples may have shifted this sample's lines
			end := first + strings.Count(shown.Text, "\n")
			lines = slices.Replace(lines, first, end, strings.Split(strings.TrimSuffix(current, "\n"), "\n")...)
			require.NoError(t, os.WriteFile(filepath.Join(clone, p.Path), []byte(strings.Join(lines, "\n")), 0o644))
		})
	}
	if !skipped { // if a command was skipped, its figures may be missing
		reader.compareArtifacts(t)
	}
}

const howToUpdate = "run go test ./cmd/quorumlab -run TestDocumented -update, and review the diff"

// pageReader runs a page's commands in a temporary directory, as a reader would. Only
// go test runs in the repository.
type pageReader struct {
	page      docs.Page
	clone     string
	artifacts string // output directory for go test -artifacts
	binaries  string // directory for test binaries, shared by all pages so that each package is linked only once
}

func newPageReader(t *testing.T, clone string, page docs.Page) *pageReader {
	testflags.NeverCache()
	// Records of earlier failures affect a report, so use a separate user cache directory, but
	// keep the Go build cache.
	cache, err := exec.Command("go", "env", "GOCACHE").Output()
	require.NoError(t, err)
	t.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink(filepath.Join(clone, "docs"), "docs"))
	saveFiles(t, page)
	return &pageReader{page: page, clone: clone, artifacts: t.TempDir()}
}

// saveFiles writes the files that a page asks its reader to save.
func saveFiles(t *testing.T, page docs.Page) {
	for _, file := range page.Marked("file") {
		require.NoError(t, os.WriteFile(file.Argument, []byte(file.Text), 0o644))
	}
}

// currentOutput returns the text that a sample output block should contain.
func (r *pageReader) currentOutput(t *testing.T, shown docs.MarkedBlock) string {
	commands := r.page.CommandsAbove(shown.Line)
	require.NotEmpty(t, commands, "%s:%d has no command above it", r.page.Path, shown.Line)
	var printed string
	for _, c := range commands {
		code, out, complaint := r.run(t, withEditedCopy(t, r.clone, r.page, c))
		require.Equal(t, c.Exit, code, "%s:%d\n%s%s", c.Page, c.Line, out, complaint)
		printed = r.withoutTemporaryPaths(out)
	}
	excerpt, err := docs.Excerpt(shown.Text, printed)
	require.NoError(t, err, "edit %s:%d. The output is:\n%s", r.page.Path, shown.Line, printed)
	return excerpt
}

// withoutTemporaryPaths replaces the directories that differ each time this test runs.
func (r *pageReader) withoutTemporaryPaths(text string) string {
	artifactDir := regexp.MustCompile(regexp.QuoteMeta(r.artifacts) + `\S*/\d+/`)
	return strings.ReplaceAll(artifactDir.ReplaceAllString(text, "…/"), r.artifacts, "…")
}

// run executes one of the page's commands.
func (r *pageReader) run(t *testing.T, words []string) (code int, out, complaint string) {
	line := strings.Join(words, " ")
	for _, program := range []string{commandPrefix, "quorumlab "} {
		if strings.HasPrefix(line, program) {
			code, out, complaint = call(words[len(strings.Fields(program)):]...)
			return code, strings.ReplaceAll(out, programName+" ", program), complaint
		}
	}
	c := exec.Command(words[0], words[1:]...)
	if words[0] == "go" && slices.Contains(words, "test") {
		c.Dir = r.clone
		c.Args = append(c.Args, "-count=1", "-vet=off", "-outputdir="+r.artifacts)
		c.Args = append(c.Args, "-o="+r.binaries+"/")
		c.Env = append(c.Environ(), "QUORUMLAB_SLOW=")
	}
	var errOut strings.Builder
	c.Stderr = &errOut
	printed, err := c.Output()
	require.NotNil(t, c.ProcessState, "%s: %v", line, err)
	return c.ProcessState.ExitCode(), string(printed), errOut.String()
}

// artifactComment matches a comment that names the go test -artifacts file from which the
// next figure is copied.
var artifactComment = regexp.MustCompile(`(?m)^<!-- artifact: (\S+) -->\n!\[.+\]\((\S+)\)$`)

// compareArtifacts compares the figures that the tests generated with the figures on the page.
func (r *pageReader) compareArtifacts(t *testing.T) {
	generated := make(map[string]string)
	err := filepath.WalkDir(r.artifacts, func(file string, _ fs.DirEntry, err error) error {
		generated[filepath.Base(file)] = file
		generated[path.Join(filepath.Base(filepath.Dir(file)), filepath.Base(file))] = file
		return err
	})
	require.NoError(t, err)
	for _, m := range artifactComment.FindAllStringSubmatch(strings.Join(r.page.Lines, "\n"), -1) {
		require.Contains(t, generated, m[1])
		shown := docFigure{generated: generated[m[1]], committed: filepath.Join(r.clone, path.Dir(r.page.Path), m[2])}
		shown.compare(t, "go test -artifacts")
	}
}
