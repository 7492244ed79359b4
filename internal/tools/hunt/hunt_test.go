package hunt

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// quitter is a server whose handler never returns.
type quitter struct{ node.Handler }

func (quitter) Start()                        {}
func (quitter) Receive(node.ID, node.Message) { runtime.Goexit() }

// A handler that never returns counts as a bug caught by the liveness check.
func TestHungHandlerIsCaught(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	stuck := lab.Protocol{Name: "stuck", Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
		return func(node.Env) node.Handler { return quitter{} }
	}}
	stopped := Guarded(s, func(s lab.Scenario) { lab.Run(s, stuck, 1) })
	require.NotNil(t, stopped)
	p := &progress{w: new(bytes.Buffer)}
	p.tried(lab.Hunted{Seeds: 6, CPUSeconds: 2})
	for judge, want := range map[lab.Judge]bool{"": true, "live": true, anyOutside: true, "outside": false, "inside": false} {
		found := p.catchOf(stopped, Search{Judge: judge}.wants)
		assert.Equal(t, want, found.Caught, judge)
		assert.Equal(t, 7, found.Seeds)
		assert.Equal(t, 2.0, found.CPUSeconds)
		if want {
			assert.Equal(t, lab.Live, found.Judge)
			assert.Equal(t, "Handlers Return", found.Invariant)
		}
	}
	assert.Nil(t, Guarded(s, func(lab.Scenario) {}))

	full := &node.Violation{Invariant: "Memory Is Bounded"}
	assert.Equal(t, full, caughtPanic(full), "recoverViolation must return the violation that the guard panics with when it cannot stop a handler")
}

// caughtPanic panics with value, and returns the violation that recoverViolation extracts.
func caughtPanic(value any) (stopped *node.Violation) {
	defer recoverViolation(&stopped)
	panic(value)
}

func TestSearchProcessCrashAfterPartialOutputLine(t *testing.T) {
	var b output
	require.NoError(t, Catch{Seeds: 8}.print(&b, false))
	fmt.Fprint(&b, `{"caught":tr`) // the process died in the middle of this line
	assert.Equal(t, "8 seeds", b.String())
	found, done := b.line().Catch, b.line().Done
	assert.False(t, done)
	caught, err := found.afterCrash(Search{Bug: "deep"}, nil, "fatal error: stack overflow\n")
	require.NoError(t, err)
	assert.True(t, caught.Caught)
	assert.Equal(t, 9, caught.Seeds)
	assert.True(t, strings.HasSuffix(caught.Violation, "without a message: fatal error: stack overflow"), caught.Violation)
	_, err = found.afterCrash(Search{Bug: "deep", Judge: lab.Outside}, nil, "")
	assert.ErrorContains(t, err, "deep: the build with the bug crashed: it exited")
}

// The output must show the progress of shrinking without discarding the failure that was already found and saved.
func TestShrinkingProgress(t *testing.T) {
	var o output
	found := Catch{Caught: true, Faults: 56, FaultsAll: 56}
	(&progress{w: &o}).shrinking(found)(lab.Shrinking{Faults: 5})
	assert.Equal(t, "shrinking, 5 of 56 faults left", o.String())
	assert.Equal(t, found, o.line().Catch)
}

// An interrupted search must return the results so far.
func TestInterruptedHunt(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	f := Options{Working: func(int, fmt.Stringer) func() { return func() {} }}
	apply := func(string) (map[string][]byte, error) { return map[string][]byte{"raft/log.go": nil}, nil }
	chosen := []Bug{{Name: "one", Apply: apply}, {Name: "two", Apply: apply}}
	report, err := Bugs(ctx, t.TempDir(), chosen, f)
	require.EqualError(t, err, "interrupted after testing 0 of 2 bugs")
	assert.Empty(t, report.Bugs)
}

// faultyControl names an environment variable that makes the control process fail seeds 1 and 2.
const faultyControl = "QUORUMLAB_TEST_FAULTY_CONTROL"

// TestMain lets the test binary act as the control process, which replays runs without the bug, or as a
// failing hunter.
func TestMain(m *testing.M) {
	switch {
	case os.Getenv(failingHunter) != "":
		fmt.Fprintln(os.Stderr, "no such scenario")
		os.Exit(ExitError)
	case len(os.Args) < 2 || os.Args[1] != "control":
		m.Run()
	case os.Getenv(faultyControl) != "":
		serveFaultyControl()
	case ServeControl(os.Stdin, os.Stdout) != nil:
		os.Exit(2)
	}
}

func serveFaultyControl() {
	replays, responses := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var replay struct{ Seed uint64 }
	for replays.Decode(&replay) == nil {
		_ = responses.Encode(controlResponse{Passes: replay.Seed > 2})
	}
}

// Every seed fails with the planted bug. Seeds 1 and 2 also fail without the bug, so the search must report seed 3.
func TestSeedsThatAlsoFailWithoutBugAreSkipped(t *testing.T) {
	testflags.OnlySlow(t) // builds the hunter
	t.Setenv(faultyControl, "1")
	bug := Bug{Name: "always", Scenarios: []string{"steady"}, Protocols: []string{"raft"}}
	bug.Apply = func(string) (map[string][]byte, error) {
		return map[string][]byte{"internal/tools/hunter/bug.go": []byte(`package main

import (
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

func init() {
	lab.Raft.Server = func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
		return func(node.Env) node.Handler { panic("planted") }
	}
}
`)}, nil
	}
	f := Options{Seed: 1, Budget: lab.Budget{Runs: 5}, Working: func(int, fmt.Stringer) func() { return func() {} }}
	report, err := Bugs(t.Context(), "../../..", []Bug{bug}, f)
	require.NoError(t, err)
	row := report.Bugs[0]
	require.Empty(t, row.Error)
	assert.True(t, row.Caught)
	assert.EqualValues(t, 3, row.Seed)
	assert.Contains(t, row.Violation, "planted")
}

// The hunter binary is rebuilt for every bug, so it must not import the embedded source or the plotting packages.
func TestHunterAvoidsLargeDependencies(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.NeverCache()
	out, err := exec.Command("go", "list", "-deps", "../hunter").Output()
	require.NoError(t, err)
	packages := strings.Fields(string(out))
	require.Contains(t, packages, "quorumlab/lab")
	for _, large := range []string{"quorumlab", "quorumlab/plots", "quorumlab/report", "quorumlab/host", "net/http"} {
		assert.NotContains(t, packages, large)
	}
}

// The control process must respond to each replay, and stay running between replays.
func TestControlProcessServesReplays(t *testing.T) {
	testflags.OnlySlow(t)
	self, err := os.Executable()
	require.NoError(t, err)
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	good := lab.Run(s, lab.Raft, 1).Freeze()
	staleReads, err := s.With("reads=local", "faults=partition,start=1s,end=3s,side=follower")
	require.NoError(t, err)
	bad := lab.Run(staleReads, lab.Raft, 1).Freeze()
	require.NotZero(t, bad.Failure)
	clean := &cleanProgram{path: self}
	for _, c := range []struct {
		replay lab.Replay
		want   bool
	}{{good, true}, {bad, false}, {good, true}} {
		passes, err := clean.passes(c.replay)
		require.NoError(t, err)
		assert.Equal(t, c.want, passes)
	}
	good.Scenario = "unknown"
	_, err = clean.passes(good)
	assert.Error(t, err, "an unknown scenario must make the control process exit")
}

// failingHunter is an environment variable that makes the test binary act as a hunter that exits with an error.
const failingHunter = "QUORUMLAB_TEST_FAILING_HUNTER"

func TestHunterErrorDoesNotCountAsCaught(t *testing.T) {
	t.Setenv(failingHunter, "1")
	found, err := Options{output: &output{}}.runHunter(t.Context(), os.Args[0], Search{Bug: "any"})
	assert.ErrorContains(t, err, "no such scenario")
	assert.False(t, found.Caught)
}
