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

// writeJointFigures writes the figures that show one seed on all protocols of a test: the sequence
// diagram and the latency plot.
func writeJointFigures(t *testing.T, runs []*Result) {
	t.Helper()
	if drawTogether == nil || len(runs) == 0 {
		return
	}
	writeJointFigure(t, runs[0], "Sequence diagram", sequenceDiagram(0, runs...))
	writeJointFigure(t, runs[0], "Latency plot", drawTogether(runs))
}

// writeJointFigure writes the files of one figure, and logs the paths of its PNG files.
func writeJointFigure(t *testing.T, first *Result, name string, files []Artifact) {
	t.Helper()
	if len(files) == 0 {
		return
	}
	prefix := first.artifactPrefix() + "-"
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
			t.Logf("%s for seed %d: %s", name, first.Seed, path)
		}
	}
}

// writeScriptDiagram writes the sequence diagram of a script's first seed on all its protocols.
func writeScriptDiagram(t *testing.T, all []scriptEvidence, seed uint64) {
	t.Helper()
	var runs []*Result
	for i := range all {
		if r := all[i].drawn; r != nil && r.Seed == seed {
			runs = append(runs, r)
		}
	}
	if len(runs) > 0 && !t.Failed() {
		writeJointFigure(t, runs[0], "Sequence diagram", sequenceDiagram(0, runs...))
	}
}
