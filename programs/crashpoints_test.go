//go:build linux

package programs_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/programs"
	"quorumlab/sim"
)

// The store under test truncates a file before rewriting it. The default faults must find this
// bug, and the report's replay command must identify the source line of the crash.
func TestKillBetweenCalls(t *testing.T) {
	testflags.OnlyExhaustive(t) // shrinks a long run; TestEveryCrashPoint covers the same store
	out := shrunk(t, "TestInPlace")
	assert.Regexp(t, `(?s)and 1 fault:.*(kill|crash) of S1 after points_test.go:36\b`, out)
	assert.Contains(t, out, "of S1 after truncating k")
	run := smallestRun(t, out)
	require.Contains(t, run, `"after":"points_test.go:36"`)
	assert.Contains(t, failing(t, "TestInPlace", "-schedule", run), "Linearizability: ")
}

func TestEveryCrashPoint(t *testing.T) {
	assert.Regexp(t, `kill of S1 after truncating k.* points_test.go:36`, failing(t, "TestEveryPointInPlace"))
	assert.Contains(t, failing(t, "TestEveryPointUnsynced"), "Linearizability: ")
	assert.Regexp(t, `\d\d crash points passed`, passing(t, "TestEveryPointPasses"))
}

// A test must not pass merely because its crashes were never injected.
func TestNoFalsePassWhenCrashesAreNotInjected(t *testing.T) {
	assert.Contains(t, failing(t, "TestEveryPointAfterExit"), "Linearizability: ")
	assert.Contains(t, failing(t, "TestEveryPointInFirstStart"), "panic: unknown format")
	assert.Contains(t, failing(t, "TestEveryPointIdle"), "no server reached a crash point")
	assert.Regexp(t, "after points_test.go:1,.* never took effect. .* Update the line number", failing(t, "TestWrongLine"))
	assert.Contains(t, failing(t, "TestNegativeDuration"), "Duration is -1ns")
}

// After a server is permanently lost, the liveness check applies only if the program has already
// been seen to work without that server.
func TestLivenessAfterPermanentServerLoss(t *testing.T) {
	check := func(t *testing.T, flags ...string) {
		assert.Contains(t, failing(t, "TestNeedsAllToStart", flags...), "had been working without the failed ones")
		passing(t, "TestNeedsAll", flags...)
	}
	check(t, "-seed", "17") // with this seed, S2 never restarts
	t.Run("all seeds", func(t *testing.T) {
		testflags.OnlyExhaustive(t)
		check(t)
	})
}

func TestHandlerOnlyFaultIsRejected(t *testing.T) {
	assert.Contains(t, failing(t, "TestFaultForHandlers"), "cannot affect an external program")
}

// TestDisconnect breaks a connection after the second write from a given source line. That write
// must still be delivered.
func TestDisconnect(t *testing.T) {
	_, _, line, _ := runtime.Caller(0)
	send := func(c net.Conn, text string) error { _, err := io.WriteString(c, text); return err }
	fault := sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "S1", After: fmt.Sprint("crashpoints_test.go:", line+1), Call: 2, By: sim.ByDisconnect}
	inMachine(t, programs.Cluster{Servers: 2}, time.Second, sim.Schedule{fault}, func() func(*programs.Machine) error {
		var arrived []byte
		var ended error
		return func(m *programs.Machine) error {
			if m.Number() == 2 {
				l, _ := net.Listen("tcp", ":1")
				c, _ := l.Accept()
				arrived, ended = io.ReadAll(c)
				return nil
			}
			c, err := net.Dial("tcp", "s2:1")
			c.Write([]byte("a"))
			err = errors.Join(err, send(c, "b"), send(c, "c"), is(send(c, "d"), syscall.ECONNRESET))
			time.Sleep(time.Second)
			return errors.Join(err, want(string(arrived), "abc"), is(ended, syscall.ECONNRESET))
		}
	}())
}

// For any cluster size, the default faults must be valid and must all end.
func TestGeneratedFaultsAreValidAndFinite(t *testing.T) {
	for seed := range uint64(2000) {
		servers := 1 + int(seed%5)
		faults := programs.Faults(rand.New(rand.NewPCG(seed, 0)), servers)
		require.NoError(t, faults.ValidateFor(servers, 2))
		for _, f := range faults {
			_, end := f.Window()
			require.True(t, end > 0 && end < 45*time.Second, "%v", f)
		}
	}
}
