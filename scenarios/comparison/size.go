package comparison

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
)

// size measures how the number of servers affects latency and throughput.
var size = Aspect{
	Name:  "size",
	Title: "Cluster size, from 3 to 9 servers",
	Setup: "The same data centre as in the load comparison. Latency is measured with one client, and throughput with 128 clients.",
	Cases: []string{"n=3", "n=4", "n=5", "n=6", "n=7", "n=8", "n=9"},
	Metrics: []Metric{
		{Name: "p50", Unit: "ms", Label: "median latency"}, {Name: "throughput", Unit: "op/s"}, {Name: "handled per command", Label: "messages handled by the busiest server per command"},
		{Name: "refusals per command", Label: "rejections per command"}, {Name: "messages per command"}, {Name: "messages per command, one session", Label: "messages per command, one client"},
	},
	Trials:  10,
	brief:   "1 ms latency, 1 ms syncs. Throughput is measured with 128 clients, and the other metrics with one.",
	measure: measureSize,
	where:   func(which string) string { return "with " + strings.TrimPrefix(which, "n=") + " servers" },
	noun:    "cluster sizes",
	results: []result{{metric: "throughput", high: true}, {metric: "p50"}},
	explain: func(t *Table) []string { return t.each(t.growth) },
	draw:    drawSize,
}

const sizeCases numberedCases = "n=%g"

func measureSize(p lab.Protocol, at trial) (numbers, error) {
	servers, err := sizeCases.count(at.which)
	if err != nil {
		return nil, err
	}
	b := bench{servers: servers, world: dataCentre(), clients: closedLoops(1, 0), warm: time.Second, span: time.Second}
	alone, err := b.busy(p, at)
	if err != nil {
		return nil, err
	}
	b.clients, b.span = closedLoops(128, 0), 150*time.Millisecond
	measured, err := b.busy(p, at)
	if err != nil {
		return nil, err
	}
	measured["p50"], measured["messages per command, one session"] = alone["p50"], alone["messages per command"]
	return measured, nil
}

// growth returns a sentence that compares the throughput of the smallest and largest clusters.
func (t *Table) growth(protocol int) string {
	small, large := t.Aspect.Cases[0], t.Aspect.Cases[len(t.Aspect.Cases)-1]
	if !t.has(protocol, small, "throughput") || !t.has(protocol, large, "throughput") {
		return ""
	}
	before, after := t.Mean(small, "throughput", protocol), t.Mean(large, "throughput", protocol)
	a, b := amounts(before, after, "op/s")
	change := "falls"
	switch {
	case a == b:
		return ""
	case after > before:
		change = "rises"
	}
	return fmt.Sprintf("throughput %s from %s with %s servers to %s with %s", change, a, strings.TrimPrefix(small, "n="), b, strings.TrimPrefix(large, "n="))
}

func drawSize(t *Table) []Picture {
	x := plots.Axis{Label: "servers"}
	subtitle := cmp.Or(inBoth(t.growth), t.equivalence(t.Aspect.Cases[len(t.Aspect.Cases)-1], "throughput"))
	return []Picture{t.slide("compare-size", "Throughput, latency and messages, by number of servers", subtitle,
		t.chartByNumber(x, plots.Axis{Label: "throughput (operations/s)"}, sizeCases, "throughput"),
		t.chartByNumber(x, plots.Axis{Label: "median latency (ms)"}, sizeCases, "p50"),
		t.chartByNumber(x, plots.Axis{Label: "messages per command"}, sizeCases, "messages per command, one session"))}
}
