package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Without the linguist-generated attribute, regenerated figures would dominate the diff in
// a code review.
func TestFiguresAreMarkedAsGenerated(t *testing.T) {
	assert.Contains(t, linesOf(t, filepath.Join(root(t), ".gitattributes")), "docs/**/*.svg linguist-generated\n")
}

// The README refers readers to package plots, but its first figure is a sequence diagram,
// so the package comment must point to the code that draws those diagrams.
func TestPlotsCommentPointsToSequenceDiagrams(t *testing.T) {
	comment, err := os.ReadFile(filepath.Join(root(t), "plots", "doc.go"))
	require.NoError(t, err)
	for _, path := range []string{"docs/teaching/diagrams.md", "internal/narrative/sequence"} {
		assert.Contains(t, string(comment), path)
		_, err := os.Stat(filepath.Join(root(t), path))
		assert.NoError(t, err)
	}
}
