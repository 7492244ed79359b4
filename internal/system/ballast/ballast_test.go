package ballast_test

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/ballast"
	"quorumlab/internal/system/parallel"
	"quorumlab/internal/testing/subprocess"
)

// inOwnProcess reports whether the test is running in a separate process with only the given garbage
// collector settings. If it is not, inOwnProcess reruns the test in such a process.
func inOwnProcess(t *testing.T, settings ...string) bool {
	if subprocess.IsChild() {
		return true
	}
	child := subprocess.Test{Flags: []string{"-test.v"}, Env: append([]string{"GOGC=", "GOMEMLIMIT="}, settings...)}
	output, err := child.Run(t)
	require.NoError(t, err, "%s", output)
	require.Contains(t, output, "--- PASS: "+t.Name())
	return false
}

func metric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// ballasts returns how many ballasts survive a collection. It avoids /gc/heap/live:bytes, which counts
// an object twice if two of the collector's workers mark it at the same time.
func ballasts() int {
	runtime.GC()
	return int(metric("/memory/classes/heap/objects:bytes") / ballast.Size)
}

func collectorSettings() [2]uint64 {
	return [2]uint64{metric("/gc/gogc:percent"), metric("/gc/gomemlimit:bytes")}
}

var garbage []byte

func collectionsOfGarbage() uint64 {
	runtime.GC()
	before := metric("/gc/cycles/total:gc-cycles")
	for range 2000 {
		garbage = make([]byte, 16<<10)
	}
	return metric("/gc/cycles/total:gc-cycles") - before
}

func TestBallastReducesCollections(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	release := ballast.Hold()
	assert.Zero(t, collectionsOfGarbage())
	release()
	assert.NotZero(t, collectionsOfGarbage())
	runtime.KeepAlive(release)
}

func TestBallastIsSharedAndFreed(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	settings := collectorSettings()
	releases := make([]func(), 8)
	var holding sync.WaitGroup
	for i := range releases {
		holding.Go(func() { releases[i] = ballast.Hold() })
	}
	holding.Wait()
	assert.Equal(t, settings, collectorSettings())
	for _, i := range []int{0, 7, 3, 1, 2, 6, 4, 5} {
		assert.Equal(t, 1, ballasts())
		releases[i]()
	}
	assert.Zero(t, ballasts())
	assert.Equal(t, settings, collectorSettings())
}

func TestParallelWorkHoldsTheBallast(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	nested := parallel.Map(2, func(int) []int {
		return parallel.Map(2, func(int) int { return ballasts() })
	})
	assert.Equal(t, [][]int{{1, 1}, {1, 1}}, nested)
	assert.Zero(t, ballasts())
}

func TestBallastRespectsTheEnvironment(t *testing.T) {
	for _, setting := range []string{"GOGC=100", "GOGC=50", "GOGC=400", "GOGC=off", "GOMEMLIMIT=40MiB", "GOMEMLIMIT=8GiB"} {
		t.Run(setting, func(t *testing.T) {
			if inOwnProcess(t, setting) {
				requireNoBallast(t)
			}
		})
	}
}

func TestBallastRespectsRuntimeDebugSettings(t *testing.T) {
	for name, tune := range map[string]func(){
		"percent": func() { debug.SetGCPercent(50) },
		"off":     func() { debug.SetGCPercent(-1) },
		"limit":   func() { debug.SetMemoryLimit(1 << 30) },
	} {
		t.Run(name, func(t *testing.T) {
			if !inOwnProcess(t) {
				return
			}
			release := ballast.Hold() // simulates a parallel test that holds the ballast
			tune()
			tuned := collectorSettings()
			release()
			assert.Equal(t, tuned, collectorSettings())
			requireNoBallast(t)
		})
	}
}

func requireNoBallast(t *testing.T) {
	settings := collectorSettings()
	defer ballast.Hold()()
	require.Zero(t, ballasts())
	require.Equal(t, settings, collectorSettings())
}
