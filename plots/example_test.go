package plots_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"quorumlab/plots"
)

// crash returns a run in which the leader crashes after two seconds, and a new leader is elected
// one second later.
func crash(name string, latency time.Duration) plots.Run {
	run := plots.Run{
		Name:          name,
		Length:        5 * time.Second,
		Faults:        []plots.Band{{Start: 2 * time.Second, End: 4 * time.Second, Label: "crash leader"}},
		LeaderChanges: []time.Duration{3 * time.Second},
	}
	for call := time.Duration(0); call < run.Length; call += 20 * time.Millisecond {
		operation := plots.Operation{Call: call, Latency: latency, Outcome: plots.OK}
		if call > 2*time.Second && call < 3*time.Second {
			operation.Latency, operation.Outcome = 500*time.Millisecond, plots.Unknown
		}
		run.Operations = append(run.Operations, operation)
	}
	return run
}

func ExampleLatencyOverTime() {
	folder, err := os.MkdirTemp("", "plots")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(folder)

	figure := plots.LatencyOverTime(crash("Raft", 4*time.Millisecond))
	figure.Title = "Raft: no operation ends while there is no leader"
	figure.Caption = "seed 7: quorumlab run leader-crash -seed 7"
	for _, name := range []string{"latency.png", "latency.svg", "latency.gif"} {
		fmt.Println(name, figure.Save(filepath.Join(folder, name)) == nil)
	}
	// Output:
	// latency.png true
	// latency.svg true
	// latency.gif false
}

func ExampleLatencyDistribution() {
	figure := plots.LatencyDistribution(crash("Raft", 4*time.Millisecond), crash("Paxos", 6*time.Millisecond))
	fmt.Println(figure.Title)
	// Output: Latency distribution: Raft, Paxos
}

func ExampleThroughputOverTime() {
	figure := plots.ThroughputOverTime(crash("Raft", 4*time.Millisecond), crash("Paxos", 6*time.Millisecond))
	fmt.Println(figure.Title)
	// Output: Throughput over time: Raft, Paxos
}

// To reorder bars, reorder the points of a curve. Each point keeps its X, and therefore its name, its
// error bar and its components.
func ExampleAxis_reorderBars() {
	chart := plots.Chart{
		X:      plots.Axis{Names: []string{"log", "quorum", "lease"}},
		Curves: []plots.Curve{{Style: plots.Bars, Points: []plots.Point{{X: 0, Y: 5}, {X: 1, Y: 4}, {X: 2, Y: 2}}}},
	}
	slices.SortFunc(chart.Curves[0].Points, func(a, b plots.Point) int { return cmp.Compare(a.Y, b.Y) })

	svg, _ := plots.Slide("Read latency, fastest first", chart).SVG()
	fmt.Println(regexp.MustCompile(`log|quorum|lease`).FindAllString(string(svg), -1))
	// Output: [lease quorum log]
}

func ExampleDiagram() {
	ms := time.Millisecond
	d := plots.Diagram{
		Title: "A question and its answer", End: 10 * ms,
		Lifelines: []plots.Lifeline{{Name: "S1"}, {Name: "S2"}},
		Arrows: []plots.Arrow{
			{From: 0, To: 1, Sent: 1 * ms, Arrived: 3 * ms, Type: "Question"},
			{From: 1, To: 0, Sent: 4 * ms, Arrived: 6 * ms, Type: "Answer"},
		},
	}
	fmt.Println(len(d.SVG(600)) > 0)
	// Output: true
}

// plotOutage draws five seconds of operations, which time out for a second after the leader crashes.
func plotOutage(path string) error {
	run := plots.Run{Name: "Raft", Length: 5 * time.Second}
	run.Faults = []plots.Band{{Start: 2 * time.Second, End: 4 * time.Second, Label: "leader crash"}}
	for call := time.Duration(0); call < run.Length; call += 20 * time.Millisecond {
		operation := plots.Operation{Call: call, Latency: 4 * time.Millisecond, Outcome: plots.OK}
		if call >= 2*time.Second && call < 3*time.Second {
			operation.Latency, operation.Outcome = 500*time.Millisecond, plots.Unknown
		}
		run.Operations = append(run.Operations, operation)
	}
	figure := plots.LatencyOverTime(run)
	figure.Title = "Operations time out until a new leader is elected"
	return figure.Save(path)
}

// The README quotes plotOutage.
func Example() {
	dir, err := os.MkdirTemp("", "plots")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	fmt.Println(plotOutage(filepath.Join(dir, "outage.svg")))
	// Output: <nil>
}
