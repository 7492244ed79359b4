package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
)

// drawTogether makes the figure of one seed on several protocols, see draw.
var drawTogether func(runs []*Result) []Artifact

// DrawTogetherWith is [DrawWith] for the figure in which [Test] shows one seed on all its protocols.
func DrawTogetherWith(f func(runs []*Result) []Artifact) { drawTogether = f }

// writeJointFigure draws the runs that the protocols of a test have made of one seed. It logs the path of the PNG file.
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
			t.Logf("The figure of seed %d: %s", runs[0].Seed, path)
		}
	}
}
