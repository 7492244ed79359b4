// Package maelstrom tests a node for Maelstrom or the Gossip Glomers challenges from go test, as the
// command quorumlab maelstrom test does. The node may be in any language.
//
//	func TestBroadcast(t *testing.T) {
//		maelstrom.Test(t, maelstrom.Options{
//			Workload: "broadcast", Bin: maelstrom.Build(t, "./testdata/node"), Args: []string{"broadcast"},
//			NodeCount: 3, TimeLimit: 2 * time.Second, Rate: 10, Nemesis: []string{"partition"},
//		})
//	}
//
// go test -seed 7 repeats a run, and -seeds 100 runs more. With -artifacts, the test keeps the logs,
// the history and a page that shows every message.
//
// The node runs with your rights. docs/tools/maelstrom.md says where it runs in virtual time, and what differs
// from Maelstrom.
package maelstrom

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/maelstrom"
	"quorumlab/linearizability"
)

// Options are the flags of quorumlab maelstrom test with the same names. A zero field has the flag's
// default.
type Options struct {
	Workload string
	Bin      string // a program, or a .wasm file for wasip1
	Args     []string

	NodeCount   int
	Concurrency int // the number of clients
	TimeLimit   time.Duration
	Rate        float64
	Latency     time.Duration
	LatencyDist string
	Topology    string

	Nemesis         []string
	NemesisInterval time.Duration

	Availability      float64 // 1 is total
	ConsistencyModels []string

	Seeds    int
	RealTime bool
}

// Result has the figures that the challenges ask you to improve.
type Result struct {
	// MessagesPerOperation counts the messages between servers.
	MessagesPerOperation float64
	// MedianStableLatency and MaxStableLatency say how long values of broadcast and g-set took to be
	// in every read.
	MedianStableLatency, MaxStableLatency time.Duration
}

// Test runs the workload, and returns the figures of the first seed. Unless all seeds are ok, it ends the
// test with an explanation.
func Test(t testing.TB, o Options) Result {
	t.Helper()
	options, err := o.convert(t)
	if err != nil {
		t.Fatal(err)
	}
	report, err := maelstrom.Test(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	text := report.Text(func(verdict string) string { return verdict })
	if report.Outcome != linearizability.VerdictOK {
		t.Fatal(text)
	}
	t.Log(text)
	stable := func(quantile string) time.Duration {
		return time.Duration(report.StableLatenciesMs[quantile] * float64(time.Millisecond))
	}
	return Result{report.Messages.ServersPerOp, stable("0.5"), stable("1")}
}

func (o Options) convert(t testing.TB) (maelstrom.Options, error) {
	c := maelstrom.Defaults()
	c.Workload = cmp.Or(o.Workload, c.Workload)
	c.Bin = o.Bin
	c.Args = o.Args
	c.Nemesis = o.Nemesis
	c.RealTime = o.RealTime
	c.TimeLimit, c.Rate = cmp.Or(o.TimeLimit.Seconds(), c.TimeLimit), cmp.Or(o.Rate, c.Rate)
	c.Latency = 1000 * o.Latency.Seconds()
	c.LatencyDist = cmp.Or(o.LatencyDist, c.LatencyDist)
	c.Topology = cmp.Or(o.Topology, c.Topology)
	c.NemesisInterval = cmp.Or(o.NemesisInterval.Seconds(), c.NemesisInterval)
	if o.Concurrency != 0 {
		c.Concurrency = fmt.Sprint(o.Concurrency)
	}
	if o.Availability != 0 {
		c.Availability = fmt.Sprint(o.Availability)
	}
	if len(o.ConsistencyModels) > 0 {
		c.ConsistencyModels = o.ConsistencyModels
	}
	if testflags.Artifacts() {
		c.Out = testflags.ArtifactDir(t)
	}
	c.Command = func(flags ...string) string {
		if flags[0] != "--seed" {
			return ""
		}
		return shell.GoTest(t.Name(), testflags.Name("seed"), flags[1])
	}
	seeds, err := testflags.Chosen(cmp.Or(o.Seeds, 1))
	c.Seeds = len(seeds)
	if c.Seeds > 0 {
		c.Seed = seeds[0]
	}
	if err == nil && o.NodeCount != 0 {
		c.Nodes, err = maelstrom.NodeNames(o.NodeCount)
	}
	return c, err
}

// Build compiles a Go package, such as ".", and returns the path of the program.
func Build(t testing.TB, pkg string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.exe") // Windows needs the extension
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-o", path, pkg).CombinedOutput(); err != nil {
		t.Fatalf("go build %s: %v\n%s", pkg, err, output)
	}
	return path
}
