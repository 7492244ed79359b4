package lab

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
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

// firstRun is a protocol's passing run of the first seed in a test with the -artifacts flag.
type firstRun struct {
	*Result
	// subtest is set if the run's files have not been written yet. A test with a single seed writes
	// all its files to one directory, instead of one directory per protocol.
	subtest string
	extra   []Artifact // files in addition to those of Result.WriteArtifacts
}

// jointFiles collects the files that a test writes to its own artifact directory.
type jointFiles struct {
	t       *testing.T
	runs    []firstRun
	dir     string
	reports []string // paths of the runs' HTML reports
}

// writeFirstRuns writes the files of the runs that have not been written yet.
func writeFirstRuns(t *testing.T, runs []firstRun) *jointFiles {
	t.Helper()
	j := &jointFiles{t: t, runs: runs}
	for _, run := range runs {
		if run.subtest == "" {
			continue
		}
		dir := j.directory()
		testflags.LinkLatest(dir, run.subtest)
		_, err := run.write(dir, run.extra)
		written, writeErr := run.WriteArtifacts(dir)
		if err := cmp.Or(err, writeErr); err != nil {
			t.Fatal(err)
		}
		report := slices.IndexFunc(written, func(path string) bool { return strings.HasSuffix(path, "-"+reportPage) })
		if report < 0 {
			t.Logf("Seed %d: %s\n%v", run.Seed, toOpen(written), errNoDrawing)
			continue
		}
		j.reports = append(j.reports, written[report])
	}
	return j
}

// directory returns the test's artifact directory, or a new subdirectory if the test has already
// written another scenario with the same name.
func (j *jointFiles) directory() string {
	j.t.Helper()
	if j.dir != "" {
		return j.dir
	}
	first := j.runs[0]
	j.dir = testflags.ArtifactDir(j.t)
	for _, name := range []string{first.artifactName() + "-history.jsonl", first.artifactPrefix() + "-sequence.svg", first.artifactPrefix() + "-latency.svg"} {
		j.dir = outfile.FolderWithout(j.dir, name)
	}
	if err := os.MkdirAll(j.dir, 0o755); err != nil {
		j.t.Fatal(err)
	}
	return j.dir
}

// finish writes the figures that show the first seed on all protocols, and logs which files to open.
func (j *jointFiles) finish(withLatency bool) {
	j.t.Helper()
	var results []*Result
	for _, run := range j.runs {
		results = append(results, run.Result)
	}
	var files []Artifact
	if drawTogether != nil && len(results) > 0 {
		files = sequenceDiagram(0, results...)
		if withLatency {
			files = append(files, drawTogether(results)...)
		}
	}
	var paths []string
	for _, f := range files {
		path := filepath.Join(j.directory(), results[0].artifactPrefix()+"-"+f.Name)
		if err := outfile.Save(path, f.Write); err != nil {
			j.t.Fatal(err)
		}
		if strings.HasSuffix(path, ".png") {
			paths = append(paths, path)
		}
	}
	paths = append(paths, j.reports...)
	if len(paths) == 0 {
		return
	}
	message := fmt.Sprintf("Seed %d: open %s", results[0].Seed, paths[0])
	var others []string
	for _, path := range paths[1:] {
		others = append(others, filepath.Base(path))
	}
	if len(others) > 0 {
		message += " (also in that directory: " + strings.Join(others, ", ") + ")"
	}
	j.t.Log(message)
}
