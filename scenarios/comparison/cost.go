package comparison

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
)

// The cost of a command: on its path, and in total.
var cost = Aspect{
	Name:  "cost",
	Title: "What a command costs",
	Setup: "Five servers. Every message takes 10 ms and every disk sync 1 ms. One client writes one value after another, then 64 clients write at the same time, " +
		"then the cluster is idle. Only messages between servers are counted; the client's request and the reply add two. " +
		"Network delays and disk writes are those that a client waits for, one after the other.",
	Cases: []string{"one at a time", "64 at a time", "idle"},
	Metrics: []Metric{
		{Name: "latency", Unit: "ms"}, {Name: "delays on the path", Label: "network delays"}, {Name: "disk writes on the path", Label: "disk writes"},
		{Name: "messages per command"}, {Name: "bytes per command"}, {Name: "bytes per copy sent", Label: "bytes per entry sent"}, {Name: "syncs per command"}, {Name: "messages per second"}, {Name: "heartbeats per command"},
	},
	Trials:  3,
	measure: measureCost,
	where: func(which string) string {
		return map[string]string{"one at a time": "With one client, ", "64 at a time": "With 64 clients, ", "idle": "Without clients, "}[which]
	},
	choices: []choice{{
		when: "there are few clients", what: "messages per command", low: true,
		which: "one at a time", effect: claim{metric: "messages per command", text: "{P} sends {more} messages per command"},
		reasons: []claim{{metric: "heartbeats per command", text: "{P} sends more heartbeats between the commands"}},
	}},
	explain: explainCost,
	draw:    drawCost,
}

func measureCost(p lab.Protocol, which string, seed uint64) (numbers, error) {
	b := bench{servers: 5, world: constantWorld(syncTime), warm: time.Second, span: 2 * time.Second}
	switch which {
	case "idle":
	case "one at a time":
		b.clients = closedLoops(1, 0)
	default:
		b.clients = closedLoops(64, 0)
	}
	o, err := b.run(p, seed)
	if err != nil {
		return nil, err
	}
	if which == "idle" {
		measured := numbers{"messages per second": float64(o.messages) / o.span.Seconds()}
		for t, count := range o.byType {
			measured[kindPrefix+t.Name()] = float64(count) / o.span.Seconds()
		}
		return measured, nil
	}
	if o.commands() == 0 {
		return nil, errSilence
	}
	measured := perCommand(o)
	measured["latency"] = o.quantile(0.5)
	if which == "one at a time" {
		measured["delays on the path"], measured["disk writes on the path"], err = path(p, seed, b)
	}
	return measured, err
}

// perCommand divides the counts by the number of answered commands.
func perCommand(o *observed) numbers {
	n := o.commands()
	measured := numbers{
		"messages per command":   float64(o.messages) / n,
		"bytes per command":      float64(o.bytes) / n,
		"syncs per command":      float64(o.syncs) / n,
		"heartbeats per command": float64(o.heartbeats) / n,
	}
	if o.copies > 0 {
		measured["bytes per copy sent"] = float64(o.bytes) / float64(o.copies)
	}
	for t, count := range o.byType {
		measured[kindPrefix+t.Name()] = float64(count) / n
	}
	return measured
}

// Reasons for a difference in latency, if commands run one at a time.
var (
	pathDelays = claim{metric: "delays on the path", text: "{P} clients wait for {more} network delays"}
	pathWrites = claim{metric: "disk writes on the path", text: "{P} clients wait for {more} disk writes"}
)

func explainCost(t *Table) (all []string) {
	for _, which := range t.Aspect.Cases {
		if which == "idle" {
			all = append(all, t.compareMessages(which, "messages per second", "per second")...)
			continue
		}
		all = append(all, t.compare(which, claim{metric: "latency", text: "{P}'s latency is {higher}"}, pathDelays, pathWrites)...)
		all = append(all, t.compareMessages(which, "messages per command", "per command")...)
		all = append(all, t.compare(which, claim{metric: "bytes per command", text: "{P} sends {more} bytes per command"},
			claim{metric: "bytes per copy sent", text: "{P} needs {more} bytes for each entry that it sends"})...)
		all = append(all, t.compare(which, claim{metric: "syncs per command", text: "{P} needs {more} disk syncs per command"})...)
	}
	return all
}

// compareMessages compares the number of messages. If it differs, it lists the most frequent
// types of each protocol.
func (t *Table) compareMessages(which, metric, per string) []string {
	all := t.compare(which, claim{metric: metric, text: "{P} sends {more} messages " + per})
	if len(all) == 0 {
		return nil
	}
	const most = 4 // so that the sentence stays short
	for i, name := range t.Protocols {
		var counts []string
		types := t.kinds(which, i)
		for _, kind := range types[:min(len(types), most)] {
			counts = append(counts, rounded(t.Mean(which, kindPrefix+kind, i), 2)+" "+kind)
		}
		if len(counts) > 0 {
			all = append(all, sentence(t.Aspect.where(which)+name+" sends "+join(counts)+" "+per))
		}
	}
	return all
}

func drawCost(t *Table) []Picture {
	var matrices []plots.Matrix
	for _, which := range t.Aspect.Cases {
		if m := t.matrix(which); len(m.Rows) > 0 {
			matrices = append(matrices, m)
		}
	}
	return []Picture{{"compare-cost", plots.Matrices("Cost of a command", matrices...)}}
}

// matrix shows the measurements of a case. Where the protocols differ, the larger number is
// shaded.
func (t *Table) matrix(which string) plots.Matrix {
	m := plots.Matrix{Heading: which, Columns: t.Protocols}
	for _, metric := range t.Aspect.Metrics {
		if len(t.Sorted(which, metric.Name, 0)) == 0 && len(t.Sorted(which, metric.Name, 1)) == 0 {
			continue
		}
		c := t.contrast(which, metric.Name)
		high, differs := c.higher()
		row := plots.MatrixRow{Name: withUnit(metric.label(), metric.Unit)}
		for i, v := range c.values {
			shade := plots.Empty
			if differs && i == high {
				shade = plots.Middling
			}
			row.Cells = append(row.Cells, plots.Cell{Text: digits(v), Shade: shade})
		}
		m.Rows = append(m.Rows, row)
	}
	return m
}

// caseNumbers returns the numbers in the names of cases, such as 5 in "n=5".
func caseNumbers(cases []string, prefix string) (values []float64, names []string) {
	for _, which := range cases {
		var v float64
		if _, err := fmt.Sscanf(strings.TrimPrefix(which, prefix), "%g", &v); err == nil && strings.HasPrefix(which, prefix) {
			values, names = append(values, v), append(names, which)
		}
	}
	return slices.Clip(values), names
}
