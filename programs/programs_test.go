package programs_test

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/programs"
	"quorumlab/sim"
)

// store is a single-server key-value store with a line-based protocol.
func store(*programs.Machine) error {
	l, err := net.Listen("tcp", ":7000")
	if err != nil {
		return err
	}
	var mu sync.Mutex
	values := make(map[string]string)
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer c.Close()
			lines := bufio.NewScanner(c)
			for lines.Scan() {
				f := strings.Fields(lines.Text())
				mu.Lock()
				if len(f) == 3 {
					values[f[1]] = f[2]
				}
				fmt.Fprintf(c, "%s\n", values[f[1]])
				mu.Unlock()
			}
		}()
	}
}

// storeClient returns a client for the store on S1.
func storeClient(*programs.Machine) func(programs.Operation) (any, error) {
	return storeClientAt("s1:7000")
}

func storeClientAt(address string) func(programs.Operation) (any, error) {
	return func(o programs.Operation) (any, error) {
		c, err := net.DialTimeout("tcp", address, time.Second)
		if err != nil {
			return nil, programs.NoEffect(err)
		}
		defer c.Close()
		w, writes := o.Input.(linearizability.Write)
		if writes {
			fmt.Fprintf(c, "put %s %s\n", o.Key, w.Value)
		} else {
			fmt.Fprintf(c, "get %s\n", o.Key)
		}
		line, err := bufio.NewReader(c).ReadString('\n')
		if err != nil || writes || line == "\n" {
			return nil, err
		}
		return strings.TrimSpace(line), nil
	}
}

// slow skips the test unless the slow tier is enabled.
func slow(t *testing.T) {
	t.Helper()
	testflags.OnlySlow(t)
}

// TestVolatileStoreFailureReport runs the example program from docs/tools/programs.md, which loses all of its data
// in a crash, and checks the failure report.
func TestVolatileStoreFailureReport(t *testing.T) {
	out := shrunk(t, "TestStore", "-seed", "2", "-seeds", "3")
	assert.Regexp(t, `(?s)seed \d failed: Linearizability: .* -seed \d.*_test.go:\d+: Linearizability: `, out, "the failure must be printed before shrinking")
	assert.Contains(t, out, ", shrunk to ")
	assert.Regexp(t, `(?s)C\d sends write.* db crashes\..*C\d receives the response null`, out)
	assert.Contains(t, out, "and 1 fault:", "the run must shrink to a single fault")
	command := replayCommand.FindString(out)
	require.NotEmpty(t, command, out)
	t.Run("again", func(t *testing.T) {
		testflags.OnlyExhaustive(t) // links the test again; TestDocumentedOutput also replays a run
		again, err := exec.Command("sh", "-c", command+" -vet=off").CombinedOutput()
		require.Error(t, err)
		assert.Contains(t, string(again), "Linearizability: ")
	})
}

// TestExample runs the example from the package comment.
func TestExample(t *testing.T) {
	out, err := testdata(t, "example", "TestMyStore", "-seeds", "3").CombinedOutput()
	assert.NoError(t, err, "%s", out)
}

func TestPanicsAreReported(t *testing.T) {
	out := failing(t, "TestPanics")
	assert.Contains(t, out, "panic: out of ideas")
	assert.NotContains(t, out, "panic: panic:")
	assert.Contains(t, out, "on S2")
	assert.Contains(t, out, "others_test.go", "the report must include the source position")
	assert.Contains(t, failing(t, "TestPanicsInRecovery"), "panic: can't recover")
}

func TestCheckVerdicts(t *testing.T) {
	assert.Contains(t, failing(t, "TestUnsyncedBeforeExit"), "Files Stay: the text is gone")
	assert.Contains(t, failing(t, "TestNoStepWorks"), "no verdict")
}

func TestRepeatedExitsAreReported(t *testing.T) {
	out := failing(t, "TestExits")
	assert.Contains(t, out, "Servers Stay Up: S1 is still exiting repeatedly")
	assert.Contains(t, out, "exit status 3, last line: this is s1")
	assert.Regexp(t, `S1 exits: exit status 3\. This happens \d+ times`, out, "the server must be restarted")
}

// A server that is a function must stay up, even if the clients can do without it.
func TestCrashLoopInFunctionFails(t *testing.T) {
	assert.Contains(t, failing(t, "TestReplicaExits"), "Servers Stay Up: S2 is still exiting repeatedly 5s after the last fault: Main returned an error: damaged log")
	passing(t, "TestReplicaExitsWithSafetyOnly")
}

// If a program cannot work in the simulator, the error explains how to change it.
func TestUnsupportedProgramAdvice(t *testing.T) {
	shared := failing(t, "TestShared")
	assert.Contains(t, shared, "instead of flag.CommandLine")
	assert.Contains(t, shared, ": panic: ", "the report must show the panic, although other events at the same time precede it")
}

// A busy loop that stops virtual time is reported, both in a Func and in a Command.
func TestBusyLoopIsReported(t *testing.T) {
	testflags.OnlyExhaustive(t) // a run counts as stuck only after ten seconds of CPU time
	command, _ := commands(t, "TestLoop", "-shrink=false")
	for _, out := range []string{failing(t, "TestBusy"), command} {
		assert.Contains(t, out, "spinning in a loop without sleeping")
		assert.NotContains(t, out, "not deterministic")
	}
}

// TestStore runs a correct program on a network that loses messages.
func TestStore(t *testing.T) {
	slow(t) // builds the standard library
	programs.Test(t, programs.Cluster{
		Servers: 1, Main: store, Client: storeClient, Seeds: 5,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			start := time.Duration(r.IntN(5000)) * time.Millisecond
			return sim.Schedule{sim.Disturbance{Span: sim.Between(start, start+2*time.Second), Loss: 0.2, Reordering: 0.2, Duplication: 0.2}}
		},
	})
}
