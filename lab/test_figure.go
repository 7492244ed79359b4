package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
)

// drawTogether renders the figure that compares multiple protocols on the same seed. It is nil
// unless package report is imported.
var drawTogether func(runs []*Result) []Artifact

// DrawTogetherWith registers the function that renders the figure in which [Test] compares all its
// protocols on the same seed. It is exported for Quorumlab's own packages. Users should import
// package report instead of calling it.
func DrawTogetherWith(f func(runs []*Result) []Artifact) { drawTogether = f }

// writeJointFigure writes a figure that compares the given runs, which use the same seed with
// different protocols, and logs the path of the PNG file.
func writeJointFigure(t *testing.T, runs []*Result) {
	t.Helper()
	if drawTogether == nil || len(runs) == 0 {
		return
	}
	files := drawTogether(runs)
	if len(files) == 0 {
		return
	}
	prefix := runs[0].artifactPrefix() + "-"
	dir := outfile.FolderWithout(testflags.ArtifactDir(t), prefix+files[0].Name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		path := filepath.Join(dir, prefix+f.Name)
		if err := outfile.Save(path, f.Write); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(path, ".png") {
			t.Logf("Latency plot for seed %d: %s", runs[0].Seed, path)
		}
	}
}
