package report

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPageListsImportantFilesFirst(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a #1-history.jsonl", "a #1-latency.csv", "a #1-latency.png", "a #12-latency.pdf"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	files := siblingFiles(filepath.Join(dir, "a #1-report.html"))
	require.Len(t, files, 2)
	assert.Equal(t, []fileLink{{"PNG", "./a%20%231-latency.png"}, {"CSV", "./a%20%231-latency.csv"}}, files[0].Formats)
	assert.Empty(t, siblingFiles(filepath.Join(dir, "alone.html")))
}

func TestPageListsEverySlide(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a-sequence.svg", "a-sequence-2.svg", "a-sequence-3.svg"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
	}
	files := siblingFiles(filepath.Join(dir, "a-report.html"))
	require.Len(t, files, 3)
	assert.Equal(t, listedFile{"Sequence diagram, slide 3", []fileLink{{"SVG", "./a-sequence-3.svg"}}}, files[2])
}
