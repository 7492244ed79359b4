package programs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// When two processes execute the same run, their first difference is reported together with the
// code that caused it.
func TestFirstDifferenceBetweenRunsIsReported(t *testing.T) {
	var all pairs
	a, b := new(process), new(process)
	a.pair, b.pair = all.join("run"), all.join("run")
	require.Same(t, a.pair, b.pair)
	same := batch{Turn: 1, At: time.Second, All: []record{{Kind: send, Life: 1, Data: []byte("x"), Goroutine: 7}}}
	require.NoError(t, a.pair.compare(a, same))
	require.NoError(t, a.pair.compare(a, same))
	require.NoError(t, b.pair.compare(b, same))
	other := batch{Turn: 1, At: time.Second, All: []record{{Kind: send, Life: 1, Data: []byte("y"), Goroutine: 8, Caller: "lib.f (a.go:1)\nmain.g (b.go:2)\n"}}}
	err := b.pair.compare(b, other)
	var d *difference
	require.ErrorAs(t, err, &d)
	text := new(run).describeDifference(d)
	assert.Contains(t, text, `in one run, S1 sends "x" on connection 0 at 1s`)
	assert.Contains(t, text, "goroutine 8\n    called from lib.f (a.go:1)\n    called from main.g (b.go:2)\n")

	stuck := &earlyExit{text: "here", stuck: true}
	assert.Same(t, stuck, a.pair.explain(stuck))
	assert.Same(t, stuck, b.pair.explain(&earlyExit{text: "there", stuck: true}), "both stuck processes must be reported as the same loop")
	panics := &earlyExit{text: "panic"}
	assert.Same(t, panics, b.pair.explain(panics))

	alone := all.join("another run")
	assert.NoError(t, alone.compare(a, same))
	assert.NotSame(t, alone, all.join("another run"), "a process must not join a pair that has already started")
}

// A nondeterminism report must never describe two different actions identically.
func TestDifferentActionsHaveDistinctDescriptions(t *testing.T) {
	server := &host{conns: endpoints{byID: map[uint64]*endpoint{7: {peer: firstClient}}}}
	r := &run{incarnations: []*host{nil, server}}
	long := strings.Repeat("x", 1000)
	for want, records := range map[string][2]record{
		`(?s)closes connection 3 to C1 .*closes connection 4 at`: {{Kind: hangUp, Life: 1, ID: 7}, {Kind: hangUp, Life: 1, ID: 9}},
		`(?s)prints …"x+a".*prints …"x+b"`:                       {{Kind: output, Data: []byte(long + "a")}, {Kind: output, Data: []byte(long + "b")}},
		`(?s)port 80 .*the other run takes no further action`:    {{Kind: listen, Life: 5, Number: 80}, {}},
	} {
		assert.Regexp(t, want, r.describeDifference(&difference{records: records}))
	}
}

func TestRemoveUnusedDeletesOnlyOldFiles(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	for name, age := range map[string]time.Duration{"old": time.Hour, "new": time.Minute} {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, nil, 0o644))
		require.NoError(t, os.Chtimes(path, now, now.Add(-age)))
	}
	require.NoError(t, removeUnused(dir, now.Add(-30*time.Minute)))
	assert.NoFileExists(t, filepath.Join(dir, "old"))
	assert.FileExists(t, filepath.Join(dir, "new"))
}

func TestBuildProgress(t *testing.T) {
	for build, wanted := range map[time.Duration]string{
		time.Second:      `^$`,
		50 * time.Second: `^TestX: building your packages .*\nTestX: still building after 25s\nTestX: still building after 45s\n$`,
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			stop := showProgress(&out, "TestX")
			time.Sleep(build)
			stop()
			assert.Regexp(t, wanted, out.String())
		})
	}
}

func TestNonLinuxErrorSuggestsDockerOrWSL(t *testing.T) {
	assert.ErrorContains(t, needsLinux("darwin"), "\n\tdocker run ")
	assert.ErrorContains(t, needsLinux("windows"), "wsl --install")
	page, err := os.ReadFile("../docs/tools/programs.md")
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(page), dockerCommand), "docs/tools/programs.md must show the same Docker command")
}

// When a process exits early, the error gives advice that matches the process's output.
func TestEarlyExitAdvice(t *testing.T) {
	for printed, advice := range map[string]string{
		"life 2 panics\npanic: http: multiple registrations for /\n": "Give each server separate state",
		"PASS\n": "must not depend on flags",
		"SIGQUIT: quit\nPC=0\n\ngoroutine 0 gp=0 m=0 [idle]:\nruntime.x()\n\ngoroutine 9 gp=0 m=nil [runnable, synctest bubble 1]:\nruntime.Gosched()\nmine.wait()\n": "mine.wait()",
	} {
		assert.Contains(t, newEarlyExit(printed, nil).text, advice)
	}
	assert.Equal(t, int32(2), newEarlyExit("life 2 panics\npanic: x\n", nil).incarnation)
}
