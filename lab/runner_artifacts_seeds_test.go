package lab

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/slide"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/plots"
)

// seedDirectory returns the path of the "latest" link to the artifacts for one seed of
// quickScenario.
func seedDirectory(t *testing.T, output string, seed int) string {
	link := strings.ReplaceAll(fmt.Sprint(t.Name(), "/raft/scenario/", seed), "/", "_")
	return filepath.Join(output, "_artifacts", link, "latest")
}

// drawInPairs makes a child process render real slides and plots, which share fonts and caches.
// Unless -parallel is 1, rendering of the first run blocks until a second run is being rendered
// concurrently.
func drawInPairs(t *testing.T) {
	var started atomic.Int32
	paired := make(chan struct{})
	draw := func(r *Result) []Artifact {
		if int(started.Add(1)) == min(2, testWorkers()) {
			close(paired)
		}
		select {
		case <-paired:
		case <-time.After(time.Minute): // only prevents a deadlock
			t.Error("the seeds must be rendered concurrently")
		}
		assert.NotEmpty(t, sharedDrawingLimit().slots, "rendering must count towards the concurrency limit")
		assert.NotEmpty(t, r.Overview().Times)
		figure := plots.LatencyOverTime(r.Plot())
		return []Artifact{{reportPage, func(path string) error {
			svg, err := figure.SVG()
			return errors.Join(err, os.WriteFile(path, svg, 0o644))
		}}}
	}
	renderer = fakeRenderer{run: draw, diagram: slide.Render, history: slide.RenderHistory}
}

func TestSeedsAreRenderedInParallel(t *testing.T) {
	testflags.OnlySlow(t) // renders figures
	// Use enough seeds that a single worker must render them in two batches.
	const seeds = 5
	if subprocess.IsChild() {
		drawInPairs(t)
		s := quickScenario().WithSeeds(seeds)
		s.Servers = 3
		Test(t, s)
		return
	}
	checksums := func(workers string) map[string][sha256.Size]byte {
		dir := t.TempDir()
		out, err := subprocess.Test{Artifacts: dir, Flags: []string{"-test.parallel=" + workers}}.Run(t)
		require.NoError(t, err, out) // a data race also fails the child
		page, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
		require.NoError(t, err)
		sums := make(map[string][sha256.Size]byte)
		previous := -1
		for seed := 1; seed <= seeds; seed++ {
			files, err := os.ReadDir(seedDirectory(t, dir, seed))
			require.NoError(t, err)
			for _, file := range files {
				content, err := os.ReadFile(filepath.Join(seedDirectory(t, dir, seed), file.Name()))
				require.NoError(t, err)
				sums[fmt.Sprint(seed, "/", file.Name())] = sha256.Sum256(content)
			}
			for _, name := range []string{"history.jsonl", "report.html"} {
				assert.Contains(t, sums, fmt.Sprintf("%d/scenario-raft-%[1]d-%s", seed, name))
			}
			listed := strings.Index(string(page), fmt.Sprintf("scenario-raft-%d-", seed))
			assert.Greater(t, listed, previous, "position of seed %d on the results page", seed)
			previous = listed
		}
		return sums
	}
	assert.Equal(t, checksums("1"), checksums("3"))
}

func TestSeedsAreRenderedDespiteErrors(t *testing.T) {
	const broken, seeds = 2, 10
	for name, c := range map[string]struct {
		write func(string) error
		want  string
	}{
		"error": {func(string) error { return errors.New("planted") }, "planted"},
		"panic": {func(string) error { panic("planted") }, "panic in the test: planted"},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				renderer = fakeRenderer{run: func(r *Result) []Artifact {
					if r.Seed == broken {
						return []Artifact{{reportPage, c.write}}
					}
					return nil
				}}
				Test(t, quickScenario().WithSeeds(seeds))
				return
			}
			// With -failfast, the test stops after the first batch.
			for flag, drawn := range map[string]int{"-test.failfast=false": seeds, "-test.failfast": 8} {
				dir := t.TempDir()
				out := runChild(t, "-test.artifacts", "-test.outputdir="+dir, "-test.parallel=2", flag)
				assert.Regexp(t, "writing the files of seed 2: .*"+regexp.QuoteMeta(c.want), out)
				assert.Contains(t, out, "--- FAIL: "+t.Name()+"/raft ")
				assert.Len(t, strings.Fields(listedSeeds(out)), drawn, out)
				for seed := 1; seed <= drawn; seed++ {
					assert.FileExists(t, filepath.Join(seedDirectory(t, dir, seed), fmt.Sprintf("scenario-raft-%d-history.jsonl", seed)))
				}
			}
		})
	}
}

func TestFailFastRendersEarlierSeeds(t *testing.T) {
	if subprocess.IsChild() {
		printInsteadOfDrawing()
		Test(t, failingInSeed(2))
		return
	}
	dir := t.TempDir()
	out := runChild(t, "-test.artifacts", "-test.outputdir="+dir, "-test.parallel=2", "-test.failfast")
	assert.Equal(t, "1 2", listedSeeds(out), out)
	assert.Equal(t, 2, strings.Count(out, "drawn\n"), out)
}

func TestRenderingConcurrencyLimit(t *testing.T) {
	for _, workers := range []int{1, 2, 7, 64} {
		for _, messages := range []int{0, 1000, 116_000, maxDrawnMessages / 2, maxDrawnMessages, 10 * maxDrawnMessages} {
			limit := &drawingLimit{slots: make(chan struct{}, workers)}
			release := limit.acquire(messages)
			concurrent := workers / len(limit.slots)
			assert.LessOrEqual(t, concurrent*messages, max(messages, maxDrawnMessages), "%d workers", workers)
			if messages <= 1000 {
				assert.Equal(t, workers, concurrent, "small runs should use every worker")
			}
			release()
			assert.Empty(t, limit.slots)
		}
	}
}
