package slide

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// longScripts contains scripts that send about n requests.
var longScripts = map[string]func(c *lab.Script, n int){
	"writes": putMany,
	"catch-up": func(c *lab.Script, n int) {
		c.Put("x", "first")
		c.Crash(sim.Follower)
		putMany(c, n)
		c.Restart(sim.Follower)
		c.WaitForSameState()
	},
	"failover": func(c *lab.Script, n int) {
		putMany(c, n)
		c.Crash(sim.Leader)
		c.Put("x", "last")
	},
	"faults": func(c *lab.Script, n int) {
		for range n / 8 {
			putMany(c, 7)
			c.Pause(sim.Follower)
			c.Put("x", "paused")
			c.Resume(sim.Follower)
			c.Wait(20 * time.Millisecond)
		}
	},
	"queue": func(c *lab.Script, n int) {
		q := c.Queue("orders")
		for i := range n / 3 {
			q.Publish(fmt.Sprint(i))
			q.Receive().Acknowledge()
		}
	},
}

// The test counts the statements that the layout executes, with coverage counters, because the count
// does not depend on the machine's speed, and includes loops that allocate nothing.
func TestLayoutOfLongScriptIsLinear(t *testing.T) {
	if subprocess.IsChild() {
		layOutLongScript(t, subprocess.Input())
		return
	}
	testflags.OnlySlow(t)
	testflags.NeverCache()
	program := filepath.Join(t.TempDir(), "counting.test")
	const counted = "-coverpkg=.,quorumlab/internal/narrative/..."
	out, err := exec.Command("go", "test", "-c", "-vet=off", "-covermode=count", counted, "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)

	for name := range longScripts {
		statements := func(n int) float64 {
			profile := filepath.Join(t.TempDir(), "profile")
			child := subprocess.Test{Input: fmt.Sprint(name, " ", n), Flags: []string{"-test.coverprofile", profile}}.Command(t)
			child.Path = program
			out, err := child.CombinedOutput()
			require.NoError(t, err, "%s", out)
			return countStatements(t, profile)
		}
		short, long := statements(1500), statements(6000)
		t.Logf("%s: %.0f and %.0f statements", name, short, long)
		assert.Less(t, long/short, 4.5, "%s: four times as many requests must take at most about four times the work", name)
	}
}

// layOutLongScript lays out the script that input specifies by its name and length.
func layOutLongScript(t *testing.T, input string) {
	var name string
	var n int
	_, err := fmt.Sscan(input, &name, &n)
	require.NoError(t, err)
	s := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}}
	if name == "queue" {
		s.Workload = lab.Messaging{}.Workload()
	}
	require.NotEmpty(t, Layout(scriptDiagram(t, s, func(c *lab.Script) { longScripts[name](c, n) })))
}

// countStatements returns the number of executed statements in a coverage profile.
func countStatements(t *testing.T, profile string) (total float64) {
	text, err := os.ReadFile(profile)
	require.NoError(t, err)
	_, blocks, _ := strings.Cut(string(text), "\n") // the first line names the mode
	for line := range strings.Lines(blocks) {
		var position string
		var statements, executions float64
		_, err := fmt.Sscan(line, &position, &statements, &executions)
		require.NoError(t, err, line)
		total += statements * executions
	}
	return total
}
