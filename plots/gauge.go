package plots

import (
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

// Gauge is a value that changes during a run, such as queue depth or clock error.
type Gauge struct {
	Heading string // optional heading above the panel
	Label   string // y axis label, including the unit
	Series  []GaugeSeries
}

// GaugeSeries contains the readings for one machine or queue, in chronological order.
type GaugeSeries struct {
	Name     string
	Readings []Reading
}

// Reading is a gauge's value from time At until the next reading.
type Reading struct {
	At    time.Duration
	Value float64
}

// Gauges returns a figure with one panel per gauge, overlaid with the run's faults and leader
// changes. Series with the same name use the same line style in every panel. A series with more
// than 5,000 readings is downsampled in a way that preserves its peaks and troughs, and a footnote
// reports how many readings were omitted.
func Gauges(title string, run Run, gauges ...Gauge) *Figure {
	figure := &Figure{Title: titled(title, run)}
	end := endOfRun(run)
	names := seriesNames(gauges)
	looks := looksOfNames(names)
	for i, name := range names {
		figure.addLegend(&plotter.Line{LineStyle: looks[i].line()}, "%s", name)
	}
	figure.addBackdropLegend(run)
	thinned := 0
	for i, g := range gauges {
		p := newPlot("", g.Label)
		timeAxis(&p.X, end)
		var values []float64
		var outline []Point
		backdrop(p, run)
		for _, s := range g.Series {
			kept := thinReadings(s.Readings, end, maxMarks)
			thinned += len(s.Readings) - len(kept)
			line := &plotter.Line{LineStyle: looks[slices.Index(names, s.Name)].line(), StepStyle: plotter.PostStep}
			for _, r := range kept {
				line.XYs = append(line.XYs, plotter.XY{X: min(r.At, end).Seconds(), Y: r.Value})
				values = append(values, r.Value)
			}
			if len(kept) > 0 {
				line.XYs = append(line.XYs, plotter.XY{X: end.Seconds(), Y: kept[len(kept)-1].Value})
			}
			layer(p, line)
			outline = append(outline, cornersOf(line.XYs)...)
		}
		if len(values) == 0 {
			layer(p, message("no data"))
		}
		p.Y.Min, p.Y.Max = Axis{}.ends(values)
		p.Y.Tick.Marker = plot.TickerFunc(func(low, high float64) []plot.Tick { return linearTicks(low, high, 5) })
		part := panel{heading: g.Heading, plot: p, outline: outline, height: gaugeHeight(len(gauges))}
		part.x, part.y = Axis{Label: timeLabel}, Axis{Label: g.Label}
		if i == 0 {
			part.faults = slices.Clone(run.Faults)
		}
		if i == len(gauges)-1 {
			p.X.Label.Text = timeLabel
		}
		figure.panels = append(figure.panels, part)
	}
	align(figure.panels)
	if thinned > 0 {
		figure.note("Downsampled: %s omitted, but the minimum and maximum of each short interval are shown.",
			counted(thinned, "reading is", "readings are"))
	}
	return figure
}

func gaugeHeight(panels int) vg.Length {
	if panels == 1 {
		return soloHeight
	}
	return stackHeight
}

// seriesNames returns the distinct series names, in order of first appearance.
func seriesNames(gauges []Gauge) (names []string) {
	for _, g := range gauges {
		for _, s := range g.Series {
			if !slices.Contains(names, s.Name) {
				names = append(names, s.Name)
			}
		}
	}
	return names
}

// thinReadings downsamples readings to roughly limit or fewer. It divides the run into short
// intervals, and keeps the first, last, minimum and maximum reading in each.
func thinReadings(readings []Reading, end time.Duration, limit int) []Reading {
	if len(readings) <= limit {
		return readings
	}
	columns := limit / 4
	column := func(r Reading) int { return int(float64(columns) * float64(r.At) / float64(max(end, 1))) }
	var kept []Reading
	for from := 0; from < len(readings); {
		to, low, high := from, from, from
		for to < len(readings) && column(readings[to]) == column(readings[from]) {
			if readings[to].Value < readings[low].Value {
				low = to
			}
			if readings[to].Value > readings[high].Value {
				high = to
			}
			to++
		}
		indexes := []int{from, low, high, to - 1}
		slices.Sort(indexes)
		for _, i := range slices.Compact(indexes) {
			kept = append(kept, readings[i])
		}
		from = to
	}
	return kept
}
