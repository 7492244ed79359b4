package main

// This file tests the manual pages that tell the reader to edit a package, or a copy of it,
// and then run a test.

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
)

// withEditedCopy returns the arguments with which to run c. If c tests a package that the page has
// copied with cp -r, the arguments name the original package instead, with an overlay that contains
// the page's edit. An earlier block that is marked as an edit also becomes an overlay. The repository
// therefore stays unchanged.
func withEditedCopy(t *testing.T, clone string, page docs.Page, c docs.Command) []string {
	for _, edit := range page.Marked("edit") {
		if edit.Line < c.Line {
			overlay := writeOverlay(t, filepath.Join(clone, edit.Argument), edit.Text)
			return slices.Insert(slices.Clone(c.Words), slices.Index(c.Words, "test")+1, "-overlay="+overlay)
		}
	}
	for _, cp := range page.Commands("cp -r ") {
		original, copied := cp.Words[0], cp.Words[len(cp.Words)-1]
		i := slices.Index(c.Words, "./"+copied)
		if i < 0 || cp.Line > c.Line {
			continue
		}
		diffs := slices.DeleteFunc(page.Code("diff"), func(b docs.Block) bool { return b.Line < cp.Line || b.Line > c.Line })
		require.Len(t, diffs, 1, "%s:%d needs one diff block between cp -r and the test", c.Page, c.Line)
		overlay := writeOverlay(t, filepath.Join(clone, original), diffs[0].Text)
		return slices.Replace(slices.Clone(c.Words), i, i+1, "-overlay="+overlay, "./"+original)
	}
	return c.Words
}

var oneLineDiff = regexp.MustCompile(`^-(.*\n)\+(.*\n)$`)

// writeOverlay applies a diff to the package in dir, and returns the path of a file for go test
// -overlay. The removed line must occur exactly once in the package.
func writeOverlay(t *testing.T, dir, diff string) string {
	change := oneLineDiff.FindStringSubmatch(diff)
	require.NotNil(t, change, "the diff must replace one line:\n%s", diff)
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	temporary := t.TempDir()
	replace := make(map[string]string)
	matches := 0
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		if n := strings.Count(string(source), change[1]); n > 0 {
			matches += n
			replace[file] = filepath.Join(temporary, filepath.Base(file))
			require.NoError(t, os.WriteFile(replace[file], []byte(strings.Replace(string(source), change[1], change[2], 1)), 0o644))
		}
	}
	require.Equal(t, 1, matches, "occurrences of %q in %s", change[1], dir)
	encoded, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	overlay := filepath.Join(temporary, "overlay.json")
	require.NoError(t, os.WriteFile(overlay, encoded, 0o644))
	return overlay
}

// TestDocumentedEdits checks that the edits in the manual still apply, because only the exhaustive
// tests run the edited packages.
func TestDocumentedEdits(t *testing.T) {
	pages, err := docs.Pages(root(t))
	require.NoError(t, err)
	edited := 0
	for _, p := range pages {
		for _, shown := range p.Marked("output") {
			for _, c := range p.CommandsAbove(shown.Line) {
				if !slices.Equal(c.Words, withEditedCopy(t, root(t), p, c)) {
					edited++
				}
			}
		}
	}
	assert.GreaterOrEqual(t, edited, 3, "what-if.md edits Raft and Paxos, and scenarios/README.md edits Raft")
}
