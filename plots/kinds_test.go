package plots

import (
	"fmt"
	"maps"
	"math"
	"time"
)

// kindsWithOneChart returns an example of every kind of figure that consists of a single chart.
func kindsWithOneChart() map[string]*Figure {
	raft, paxos := leaderCrash("Raft", 400), leaderCrash("Paxos", 300)
	all := clusterFigures()
	delete(all, "replication")
	delete(all, "gauges")
	maps.Copy(all, map[string]*Figure{
		"latency":       LatencyOverTime(raft),
		"confirmations": ConfirmationsOverTime(raft),
		"distribution":  LatencyDistribution(raft, paxos),
		"throughput":    ThroughputOverTime(raft),
		"run-slide":     LatencyOfRuns(raft),
		"gauge":         Gauges("A queue", raft, depthGauge("Backlog")),
		"intervals":     Intervals(staleRead()),
		"matrix":        Matrices("Downtime by fault", downtime(4, 3)),
		"messages-lost": MessageCounts(raft, MessageCount{"AppendEntriesReply", 12_000, 40}, MessageCount{"AppendEntries", 12_345, 99}),
	})
	for name, chart := range chartKinds() {
		all["charts-"+name] = Charts("How long do clients wait after a crash?", chart)
		all["slide-"+name] = Slide("How long do clients wait after a crash?", chart)
	}
	return withFooters(all)
}

// kindsWithManyCharts returns an example of every kind of figure that has multiple charts or tables.
func kindsWithManyCharts() map[string]*Figure {
	raft, paxos := leaderCrash("Raft", 400), leaderCrash("Paxos", 300)
	charts := chartKinds()
	var grid []Chart
	for _, metric := range []string{"p50 latency (ms)", "p99 latency (ms)"} {
		for _, servers := range []int{3, 5, 7} {
			c := charts["lines"]
			c.Heading, c.Y.Label = fmt.Sprint(servers, " servers"), metric
			grid = append(grid, c)
		}
	}
	const title = "How long do clients wait after a crash?"
	return withFooters(map[string]*Figure{
		"replication-3":  LogReplication(raft, growingLogs(3)...),
		"replication-9":  LogReplication(raft, growingLogs(9)...),
		"gauges":         Gauges("Queues", raft, depthGauge("Backlog"), depthGauge("Retries"), depthGauge("Dead letters"), depthGauge("Lag")),
		"throughputs":    ThroughputOverTime(raft, paxos),
		"throughputs-16": ThroughputOverTime(raft, paxos).Slides()[0],
		"runs-slide":     LatencyOfRuns(raft, paxos),
		"matrices":       Matrices("Downtime by fault", downtime(8, 6), downtime(8, 6)),
		"charts-grid":    Charts(title, grid...),
		"charts-mixed":   Charts(title, charts["stacked"], charts["lines"], charts["categories"]),
		"slide-grid":     Slide(title, grid...),
		"slide-mixed":    Slide(title, charts["lines"], charts["stacked"]),
	})
}

const (
	exampleFinding = "The outage grows with the election timeout; Raft and Paxos are equivalent."
	exampleCaption = "The leader crashes at 1 s and restarts at 2 s. 5 servers, 100 operations per second, 100 seeds.\n" +
		"Note: 3 runs had not recovered at the end."
)

func withFooters(figures map[string]*Figure) map[string]*Figure {
	for _, f := range figures {
		f.Finding, f.Caption = exampleFinding, exampleCaption
	}
	return figures
}

// chartKinds returns an example of every kind of chart.
func chartKinds() map[string]Chart {
	pair := func(style CurveStyle, xs ...float64) (curves []Curve) {
		for n, name := range []string{"Raft", "Paxos"} {
			c := Curve{Name: name, Style: style}
			for i, x := range xs {
				y := float64(120+35*n) * math.Pow(1.8, float64(i))
				c.Points = append(c.Points, Point{x, y})
				c.Band = append(c.Band, Range{x, 0.9 * y, 1.1 * y})
			}
			curves = append(curves, c)
		}
		return curves
	}
	gap := Axis{Label: "longest response gap (ms)"}
	faults := Axis{Label: "fault", Names: []string{"none", "crash of the leader", "network partition", "slow disk on the leader"}}
	stacked := pair(Bars, 0, 1, 2, 3)
	for i, c := range stacked {
		for series, name := range []string{"failure detection", "election", "clients finding the leader"} {
			part := Curve{Name: name, Series: series}
			for _, p := range c.Points {
				part.Points = append(part.Points, Point{p.X, p.Y * []float64{0.6, 0.15, 0.25}[series]})
			}
			stacked[i].Parts = append(stacked[i].Parts, part)
		}
	}
	timeouts := []float64{100, 200, 400, 800}
	lines := pair(Marked, timeouts...)
	lines[0].Labels = []Label{{lines[0].Points[2], "389"}}
	timeline := pair(Line, 0, 1, 2, 3, 4)
	timeline[1].AtLeast = []float64{4}
	return map[string]Chart{
		"lines":      {X: Axis{Label: "election timeout (ms)", Ticks: timeouts}, Y: gap, Curves: lines},
		"log":        {X: Axis{Label: "requests per second", Log: true}, Y: Axis{Label: gap.Label, Log: true}, Curves: pair(Marked, 10, 100, 1e3, 1e4)},
		"categories": {X: faults, Y: gap, Curves: pair(Marked, 0, 1, 2, 3)},
		"bars":       {X: faults, Y: gap, Curves: pair(Bars, 0, 1, 2, 3)},
		"stacked":    {X: faults, Y: gap, Curves: stacked},
		"cdf":        {X: gap, Y: Axis{Label: "fraction of runs", Max: 1}, Curves: []Curve{{Style: Step, Points: Distribution([]float64{130, 150, 170, 320, 500})}}},
		"timeline": {
			X: Axis{Label: "time (s)"}, Y: gap, Curves: timeline,
			Faults: []Band{{Start: 3 * time.Second, End: 4500 * time.Millisecond, Label: "leader down"}},
		},
	}
}

func depthGauge(heading string) Gauge {
	depth := GaugeSeries{Name: "orders"}
	for i := range 40 {
		depth.Readings = append(depth.Readings, Reading{time.Duration(i) * time.Second / 2, float64(i * i % 97)})
	}
	return Gauge{Heading: heading, Label: "messages", Series: []GaugeSeries{depth}}
}

func growingLogs(servers int) (logs []Log) {
	for server := range servers {
		log := Log{Name: fmt.Sprint("S", server+1)}
		for i := range 20 {
			last := uint64(i * (100 - 5*server))
			log.Samples = append(log.Samples, LogSample{At: time.Duration(i) * time.Second, First: 1 + last/2, Committed: last, Last: last + 20})
		}
		logs = append(logs, log)
	}
	return logs
}

func staleRead() Timeline {
	return Timeline{
		Intervals: []Interval{
			{Row: "C1", Start: 1000, End: 4000, Label: "write(x, 1) → ok", Blamed: true},
			{Row: "C2", Start: 2000, End: 3000, Label: "read(x) → 0"},
			{Row: "C2", Start: 5000, End: 9000, Label: "read(x) → 0", Blamed: true},
			{Row: "C3", Start: 6000, Open: true, Label: "write(x, 2)"},
		},
		Spans:   []Span{{Start: 2500, End: 7000, Label: "S1 partitioned"}},
		Moments: []int64{3500},
	}
}

func downtime(rows, columns int) Matrix {
	m := Matrix{Heading: "Election timeouts without a leader"}
	for i := range columns {
		m.Columns = append(m.Columns, []string{"Raft", "Raft with pre-vote", "Paxos"}[i%3])
	}
	for i := range rows {
		row := MatrixRow{Name: []string{"leader crash", "partial partition of the leader"}[i%2]}
		for j := range columns {
			row.Cells = append(row.Cells, []Cell{{"1.5", Good}, {"12", Middling}, {"never recovers", Bad}}[(i+j)%3])
		}
		m.Rows = append(m.Rows, row)
	}
	return m
}
