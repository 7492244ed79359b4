package comparison

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
)

// load measures latency and throughput as the number of clients grows.
var load = Aspect{
	Name:  "load",
	Title: "Latency and throughput as the load grows, up to saturation",
	Setup: "Five servers in one data centre. Messages and disk syncs take about 1 ms each, and handling a message takes 20 µs of CPU time. " +
		"Each session is a closed-loop client that writes 100-byte values and waits for each response.",
	Cases: []string{"1 session", "4 sessions", "16 sessions", "64 sessions", "128 sessions", "256 sessions", "512 sessions", "1024 sessions"},
	Metrics: []Metric{
		{Name: "throughput", Unit: "op/s"}, {Name: "p50", Unit: "ms", Label: "median latency"}, {Name: "p99", Unit: "ms", Label: "p99 latency"}, {Name: "busiest server", Unit: "% busy"}, {Name: "handled per command", Label: "messages handled by the busiest server per command"},
		{Name: "messages per command"}, {Name: "copies sent per command", Label: "entries sent per command"}, {Name: "refusals per command", Label: "rejections per command"}, {Name: "bytes per command"}, {Name: "syncs per command"},
	},
	Trials:  10,
	brief:   "5 servers, 1 ms latency, 1 ms syncs, closed-loop clients.",
	measure: measureLoad,
	where: func(which string) string {
		return "with " + strings.Replace(which, "session", "client", 1)
	},
	noun:    "loads",
	results: []result{{metric: "throughput", high: true}, {metric: "p50"}, {metric: "p99"}},
	typical: "256 sessions",
	explain: func(t *Table) []string { return t.each(t.saturation) },
	draw:    drawLoad,
}

const loadCases numberedCases = "%g session"

func measureLoad(p lab.Protocol, at trial) (numbers, error) {
	sessions, err := loadCases.count(at.which)
	if err != nil {
		return nil, err
	}
	// With few sessions, the run must be longer to complete enough commands for the p99 latency.
	span := max(200*time.Millisecond, min(3*time.Second, 10*time.Second/time.Duration(sessions)))
	b := bench{servers: 5, world: dataCentre(), clients: closedLoops(sessions, 0), warm: time.Second, span: span}
	return b.busy(p, at)
}

// busy runs the benchmark under constant load, and returns its throughput, latency and per-command
// costs.
func (b bench) busy(p lab.Protocol, at trial) (numbers, error) {
	b.counts = true
	o, err := b.run(p, at)
	if err != nil {
		return nil, err
	}
	if o.commands() == 0 {
		return nil, errNoResponses
	}
	measured := perCommand(o)
	measured["throughput"] = o.commands() / o.span.Seconds()
	measured["p50"], measured["p99"] = o.quantile(0.5), o.quantile(0.99)
	measured["busiest server"] = 100 * o.busiest() * handlingTime.Seconds() / o.span.Seconds()
	measured["handled per command"] = o.busiest() / o.commands()
	measured["refusals per command"] = float64(o.rejected) / o.commands()
	measured["copies sent per command"] = float64(o.copies) / o.commands()
	return measured, nil
}

// saturatedCase returns the lowest load at which throughput has levelled off, or "" if there is none.
// Throughput has levelled off if the next higher load increases it by at most 25%.
func (t *Table) saturatedCase(protocol int) string {
	cases := t.Aspect.Cases
	for i := 1; i < len(cases); i++ {
		reached := t.Mean(cases[i-1], "throughput", protocol)
		if t.Mean(cases[i], "throughput", protocol) <= 1.25*reached && t.has(protocol, cases[i-1], "busiest server") {
			return cases[i-1]
		}
	}
	return ""
}

// plateau returns a sentence that states where throughput levels off, or "" if it does not.
func (t *Table) plateau(protocol int) string {
	which := t.saturatedCase(protocol)
	if which == "" {
		return ""
	}
	return fmt.Sprintf("throughput levels off %s, at %s", t.Aspect.where(which), amount(t.Mean(which, "throughput", protocol), 2, "op/s"))
}

// saturation is like plateau, but also states the busiest server's utilisation.
func (t *Table) saturation(protocol int) string {
	which := t.saturatedCase(protocol)
	if which == "" {
		return ""
	}
	return fmt.Sprintf("%s (the busiest server is %s %% busy)", t.plateau(protocol), rounded(t.Mean(which, "busiest server", protocol), 2))
}

func drawLoad(t *Table) []Picture {
	x := plots.Axis{Label: "clients", Log: true}
	subtitle := cmp.Or(inBoth(t.plateau), t.equivalence(t.Aspect.typical, "throughput"))
	return []Picture{t.slide("compare-load", "Throughput and latency, by number of clients", subtitle,
		t.chartByNumber(x, plots.Axis{Label: "throughput (operations/s)"}, loadCases, "throughput"),
		t.chartByNumber(x, plots.Axis{Label: "median latency (ms)"}, loadCases, "p50"))}
}
