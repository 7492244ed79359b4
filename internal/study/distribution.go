package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"quorumlab/internal/study/stats"
	"quorumlab/internal/text/latency"
	"quorumlab/lab"
)

// A distribution is drawn as its quantile function: the percentile is on the x axis, and the measure on the y axis.
// So a lower bound has the same arrow as in the figure of the means.

// distribution has the values of a measure at one point: one for each run, or for latency, one for each operation.
type distribution struct {
	sorted []float64
	// exactBelow is the lowest value that is only a lower bound. Its true value may lie above any other, so all
	// quantiles from there on are lower bounds.
	exactBelow float64
	seeds      []uint64    // of each value, if these are of runs
	bySeed     []latencies // if they are of operations
}

// distributionOfRuns returns the distribution of one number for each run. Runs without a number are left out.
func distributionOfRuns(readings []reading, seeds []uint64) distribution {
	var order []int
	d := distribution{exactBelow: math.Inf(1)}
	for i, r := range readings {
		if math.IsNaN(r.value) {
			continue
		}
		order = append(order, i)
		if r.atLeast {
			d.exactBelow = min(d.exactBelow, r.value)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(readings[a].value, readings[b].value) })
	for _, i := range order {
		d.sorted = append(d.sorted, readings[i].value)
		d.seeds = append(d.seeds, seeds[i])
	}
	return d
}

func distributionOfOperations(bySeed []latencies) distribution {
	d := distribution{exactBelow: math.Inf(1), bySeed: bySeed}
	for _, l := range bySeed {
		d.sorted = append(d.sorted, l.sorted...)
		d.exactBelow = min(d.exactBelow, l.exactBelow)
	}
	slices.Sort(d.sorted)
	return d
}

// distributionAt returns the distribution of a measure at a point. It is empty if the table leaves the point out.
func (t *Table) distributionAt(m Measure, position, protocol int) distribution {
	valid, seeds := t.validRuns(position, protocol)
	if m.isLatency {
		return distributionOfOperations(collect(valid, func(o *outcome) latencies { return o.latencies }))
	}
	index := indexOf(t.plan.study.Measure, m)
	return distributionOfRuns(collect(valid, func(o *outcome) reading { return o.reading(m, index) }), seeds)
}

// quantile returns a quantile with its interval. An end that the runs can't give is infinite.
func (d distribution) quantile(q float64) Estimate {
	n := len(d.sorted)
	switch {
	case n == 0:
		return noEstimate()
	case d.bySeed != nil && q < 1:
		return d.quantileOfOperations(q)
	}
	value := latency.Quantile(d.sorted, q)
	e := Estimate{Value: value, Low: math.Inf(-1), High: math.Inf(1), AtLeast: value >= d.exactBelow}
	if q <= 0 || q >= 1 {
		return e
	}
	// The number of runs below the true quantile is binomial, whatever their distribution.
	const tail = (1 - confidence) / 2
	if below := stats.BinomialQuantile(n, q, tail); below > 0 {
		e.Low = d.sorted[below-1]
	}
	if above := stats.BinomialQuantile(n, 1-q, tail); above > 0 && d.sorted[n-above] < d.exactBelow {
		e.High = d.sorted[n-above]
	}
	return e
}

// Percentile returns a percentile of a measure over the runs, at values as for At. For a measure of latency, it
// is over the operations of all runs.
func (t *Table) Percentile(p lab.Protocol, m Measure, percent float64, values ...any) Estimate {
	if !(percent >= 0 && percent <= 100) {
		panic(fmt.Sprintf("%v is no percentile; want a number from 0 to 100", percent))
	}
	row := t.row(m, values)
	position := slices.IndexFunc(t.rowsOf(m), func(r Row) bool { return r.Vary == row.Vary && r.By == row.By })
	e := t.distributionAt(m, position, t.protocolIndex(p)).quantile(percent / 100)
	if e.AtLeast {
		e.High = math.Inf(1)
	}
	return e
}

// distributed returns the measures that have a distribution. Those of latency share one.
func (s Study) distributed() (measures []Measure) {
	hasLatency := false
	for _, m := range s.Measure {
		switch {
		case !m.isLatency:
			measures = append(measures, m)
		case !hasLatency:
			m.name, m.label, m.queueLabel = "latency", "latency", "time from publish to acknowledgement"
			measures = append(measures, m)
			hasLatency = true
		}
	}
	return measures
}

// distributionPanels lays out the distributions of all measures.
func (t *Table) distributionPanels() []Panel {
	var byMeasure [][]Panel
	for _, m := range t.plan.study.distributed() {
		panels := t.panelsByPosition(true, func(position, protocol int) []Point {
			points := t.distributionAt(m, position, protocol).points()
			for i := range points {
				if points[i].Seed != 0 {
					points[i].ID = t.pointID(m, position, protocol)
				}
			}
			return points
		})
		t.addDistributionAxes(panels, m)
		byMeasure = append(byMeasure, panels)
	}
	return inGrid(byMeasure)
}

func (t *Table) addDistributionAxes(panels []Panel, m Measure) {
	x := RunsAxis()
	if m.isLatency {
		x = ninesAxis("percentile of the "+t.jobs(), panels)
	}
	y := axisAround(panels, withUnit(t.labelOf(m), t.unitOf(m)), m)
	for i := range panels {
		panels[i].X, panels[i].Y = x, y
	}
}

// RunsAxis returns the x axis of a distribution over runs.
func RunsAxis() Axis {
	return Axis{Label: "percentile of the runs", Max: 100, Ticks: []float64{0, 25, 50, 75, 100}}
}

// jobs names what has a latency.
func (t *Table) jobs() string {
	if t.plan.isQueue {
		return "messages"
	}
	return "operations"
}

// maxSteps limits the points of a distribution. Each is a few pixels wide.
const maxSteps = 200

// points returns the curve of a distribution.
func (d distribution) points() (points []Point) {
	if d.bySeed != nil {
		return d.tailPoints()
	}
	n := len(d.sorted)
	steps := min(n, maxSteps)
	for step := range steps {
		first, last := step*n/steps, (step+1)*n/steps
		// Where a step has several runs, it shows the most extreme one, so that the curve reaches both ends.
		run := first
		if 2*step >= steps {
			run = last - 1
		}
		point := pointOf(d.quantile((float64(run) + 0.5) / float64(n)))
		point.Seed = d.seeds[run]
		for _, edge := range []int{first, last} {
			point.X = 100 * float64(edge) / float64(n)
			points = append(points, point)
		}
	}
	return points
}

// tailPoints returns the quantiles of operations, as far as enough operations lie beyond them.
func (d distribution) tailPoints() (points []Point) {
	const perNine = 20
	for step := 1; ; step++ {
		x := float64(step) / perNine
		q := fractionOfNines(x)
		if q > latency.Highest(len(d.sorted)) {
			return points
		}
		point := pointOf(d.quantile(q))
		point.X = x
		points = append(points, point)
	}
}

// fractionOfNines returns 0.9 for 1, and 0.99 for 2.
func fractionOfNines(nines float64) float64 { return 1 - math.Pow(10, -nines) }

// ninesAxis returns an axis on which 90, 99 and 99.9 % are at 1, 2 and 3, as in HdrHistogram's plots.
func ninesAxis(label string, panels []Panel) Axis {
	axis := Axis{Label: label, Max: 1, Ticks: []float64{0, math.Log10(2)}, Labels: []string{"0", "50"}}
	for p := range pointsOf(panels) {
		axis.Max = max(axis.Max, p.X)
	}
	for nines := 1; float64(nines) <= axis.Max; nines++ {
		axis.Ticks = append(axis.Ticks, float64(nines))
		axis.Labels = append(axis.Labels, strconv.FormatFloat(100-100/math.Pow10(nines), 'f', max(0, nines-2), 64))
	}
	return axis
}

// distributionCaption says how to read the figure of the distributions.
func (t *Table) distributionCaption() (sentences []string) {
	measures := t.plan.study.distributed()
	if slices.ContainsFunc(measures, func(m Measure) bool { return !m.isLatency }) {
		sentences = append(sentences, fmt.Sprintf("A curve over the runs has its %d runs in ascending order.", t.Seeds))
	}
	if slices.ContainsFunc(measures, func(m Measure) bool { return m.isLatency }) {
		const format = "A curve of latency has the %s of all %d seeds, and ends where only %d are slower."
		sentences = append(sentences, fmt.Sprintf(format, t.jobs(), t.Seeds, latency.LeastBeyond))
	}
	return append(sentences, "Bands are 95 % intervals of each percentile, where there are enough runs.")
}
