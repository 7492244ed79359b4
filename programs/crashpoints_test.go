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

// TestKillBetweenCalls has a store that empties a file before it writes. The default faults find that, and
// the report has a command with the line.
func TestKillBetweenCalls(t *testing.T) {
	testflags.OnlyExhaustive(t) // it shrinks a long run; TestEveryCrashPoint has the same store
	out := failing(t, "TestInPlace", "-shrink")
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

// TestNothingTried: a test doesn't pass for crashes that never happened.
func TestNothingTried(t *testing.T) {
	assert.Contains(t, failing(t, "TestEveryPointAfterExit"), "Linearizability: ")
	assert.Contains(t, failing(t, "TestEveryPointInFirstStart"), "panic: unknown format")
	assert.Contains(t, failing(t, "TestEveryPointIdle"), "no server reached a crash point")
	assert.Regexp(t, "after points_test.go:1,.* never took effect. .* Update the line number", failing(t, "TestWrongLine"))
	assert.Contains(t, failing(t, "TestNegativeDuration"), "Duration is -1ns")
}

// TestLostServers expects service without a server only of a program that has shown it.
func TestLostServers(t *testing.T) {
	check := func(t *testing.T, flags ...string) {
		assert.Contains(t, failing(t, "TestNeedsAllToStart", flags...), "had been working without the failed ones")
		passing(t, "TestNeedsAll", flags...)
	}
	check(t, "-seed", "17") // S2 never returns
	t.Run("all seeds", func(t *testing.T) {
		testflags.OnlyExhaustive(t)
		check(t)
	})
}

func TestFaultForHandlers(t *testing.T) {
	assert.Contains(t, failing(t, "TestFaultForHandlers"), "cannot affect an external program")
}

// TestDisconnect breaks a connection after the second write of a line. That write still arrives.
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

// TestDrawnFaults checks that the default faults are valid and end, whatever the size of the cluster.
func TestDrawnFaults(t *testing.T) {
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
