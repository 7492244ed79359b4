package report

import (
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestPageIncludesEveryStepOfLongScript(t *testing.T) {
	testflags.OnlySlow(t)
	for wait, wantParts := range map[time.Duration]int{time.Minute: 0, 3 * time.Minute: 2} {
		var r *lab.Result
		t.Run(wait.String(), func(t *testing.T) {
			keep := func(result *lab.Result) error {
				r = result
				return nil
			}
			cluster := lab.Scenario{Protocols: []lab.Protocol{lab.Paxos}, Workload: lab.Messaging{}.Workload(), Bites: keep}.Script(t)
			orders := cluster.Queue("orders")
			orders.Publish("book")
			orders.Receive()
			cluster.Crash(sim.Leader)
			cluster.Wait(wait)
			orders.Receive().Acknowledge()
		})
		path := filepath.Join(t.TempDir(), "report.html")
		require.NoError(t, r.WriteReport(path, lab.Window{}))
		page, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, wantParts, strings.Count(string(page), `href="#part`))
		spans := [][2]time.Duration{recordedSpan(t, string(page), `class="recording"`)}
		for i := range wantParts {
			spans = append(spans, recordedSpan(t, string(page), fmt.Sprintf(`data-name="part%d"`, i+1)))
		}
		for _, o := range r.Operations {
			assert.True(t, slices.ContainsFunc(spans, func(s [2]time.Duration) bool { return s[0] <= o.Called && o.Ended <= s[1] }), o.Text())
		}
	}
}

// recordedSpan returns the times of the first and the last event of a recording.
func recordedSpan(t *testing.T, page, start string) [2]time.Duration {
	var all struct {
		Runs []struct {
			Details []struct{ Events []recording.Event }
		}
	}
	require.NoError(t, json.Unmarshal(unpacked(t, page, start), &all))
	details := all.Runs[0].Details
	last := details[len(details)-1].Events
	return [2]time.Duration{details[0].Events[0].At, last[len(last)-1].At}
}

// tally counts the writes among its commands, which are binary, and responds with the count as one byte.
type tally struct{ count byte }

func (m *tally) Apply(command []byte) []byte {
	if isRead := command[0] == 2; !isRead {
		m.count++
	}
	return []byte{m.count}
}

func (m *tally) Read([]byte) []byte { return []byte{m.count} }
func (m *tally) Snapshot() []byte   { return []byte{m.count} }
func (m *tally) Restore(b []byte) error {
	m.count = b[0]
	return nil
}

type describedTally struct{ tally }

func (*describedTally) DescribeCommand([]byte) string { return "count" }

// ownStore is a key-value store that Quorumlab has no decoder for.
type ownStore struct{ rsm.StateMachine }

func TestOperationsAreNeverShownAsEscapedBytes(t *testing.T) {
	with := func(machine func() rsm.StateMachine) lab.Workload { return lab.Workload{Machine: machine} }
	do := func(command []byte) func(*lab.Script) { return func(c *lab.Script) { c.Do(command) } }
	putAndStart := func(c *lab.Script) {
		c.Put("x", "1")
		c.Client(1).Start(rsm.Put("y", "2"))
		c.Wait(100 * time.Millisecond)
	}
	staleRead := func(c *lab.Script) {
		c.WaitForSameState()
		c.Begin(sim.Filter{From: "S1", To: "S3", Drop: 1})
		c.Do([]byte{1})
		c.Client(3).Read([]byte{2})
	}
	typed := lab.KeyValueWorkload(1, false)
	typed.Machine = func() rsm.StateMachine { return ownStore{rsm.NewKeyValue()} }
	for name, c := range map[string]struct {
		workload  lab.Workload
		script    func(*lab.Script)
		want      string
		violation string
	}{
		"store":     {script: putAndStart, want: `y: write("2") → ok`},
		"own store": {workload: typed, script: putAndStart, want: `x: write("1") → ok`},
		"counter":   {workload: with(func() rsm.StateMachine { return rsm.NewCounter() }), script: do(rsm.Add(2)), want: "add(2)"},
		"register": {
			workload: with(func() rsm.StateMachine { return rsm.NewRegister() }), script: do(rsm.WriteRegister("1")), want: `write("1") → ok`,
		},
		"described": {workload: with(func() rsm.StateMachine { return new(describedTally) }), script: do([]byte{1}), want: `count → "binary(01)"`},
		"opaque":    {workload: with(func() rsm.StateMachine { return new(tally) }), script: do([]byte{1}), want: `binary(01) → "binary(01)"`},
		"violation": {workload: with(func() rsm.StateMachine { return new(tally) }), script: staleRead, want: "binary(02)", violation: "Linearizability"},
	} {
		t.Run(name, func(t *testing.T) {
			testflags.OnlySlow(t)
			if subprocess.IsChild() {
				s := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}, Workload: c.workload, Set: map[string]string{"leader": "S1"}}
				if c.violation != "" {
					s.Set["reads"] = "local"
				}
				s.RunScript(t, func(_ *testing.T, cluster *lab.Script) { c.script(cluster) })
				return
			}
			dir := t.TempDir()
			shown, err := subprocess.Test{Artifacts: dir, Flags: []string{"-test.v"}}.Run(t)
			require.Equal(t, c.violation == "", err == nil, shown)
			require.Contains(t, shown, c.violation)
			assert.Empty(t, escapedByte.FindAllString(shown, 3), "the test's output")
			pages := 0
			require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
				if err != nil || !slices.Contains([]string{".html", ".svg"}, filepath.Ext(path)) {
					return err
				}
				content, err := os.ReadFile(path)
				text := html.UnescapeString(string(content))
				if strings.HasSuffix(path, "-report.html") {
					pages++
					assert.True(t, strings.Contains(text, c.want), "%s does not contain %s", path, c.want)
					text += string(unpacked(t, string(content), `class="recording"`))
				}
				assert.Empty(t, escapedByte.FindAllString(machineState.ReplaceAllString(text, ""), 3), path)
				return err
			}))
			assert.Positive(t, pages)
		})
	}
}

// escapedByte matches one of the bytes in the test's commands and responses, with its context.
var escapedByte = regexp.MustCompile(`.{0,60}\\x0[0-2].{0,30}`)

// machineState matches the description of a state machine's snapshot, which is not an operation.
var machineState = regexp.MustCompile(`"StateDescription":"[^}]*|leaves the value [^,]*`)
