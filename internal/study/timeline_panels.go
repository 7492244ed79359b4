package study

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/stats"
)

// timelines has the timelines of all points, and the time that is shown of them.
type timelines struct {
	curves      []aligned // in the order of the runs of a seed
	from, until float64
	isZoomed    bool
	measures    []Measure      // the first is throughput
	bins        []bins         // of each measure
	estimates   [][][]Estimate // by measure, curve and bin
}

// newTimelines aligns the runs of all points.
func (t *Table) newTimelines() *timelines {
	all := &timelines{measures: t.plan.study.overTime()}
	for position := range t.plan.positions {
		for protocol := range t.Protocols {
			valid, _ := t.validRuns(position, protocol)
			a := align(collect(valid, func(o *outcome) *timeline { return o.Timeline }))
			from, until := a.extent()
			all.from, all.until = min(all.from, from), max(all.until, until)
			all.curves = append(all.curves, a)
		}
	}
	if all.until == 0 {
		return &timelines{curves: all.curves}
	}
	// A short outage would be a thin line in a long run.
	if end := max(2*settledAt(all.measures, all.curves, all.until), minTimelineLength); end < all.until {
		all.until = end
		all.isZoomed = true
	}
	all.from = max(all.from, -all.until/4)
	for _, m := range all.measures {
		b := binsBetween(all.from, all.until, binWidth(m, all.curves, all.from, all.until))
		var byCurve [][]Estimate
		for _, a := range all.curves {
			byCurve = append(byCurve, a.estimates(m, b))
		}
		all.bins = append(all.bins, b)
		all.estimates = append(all.estimates, byCurve)
	}
	return all
}

// timelinePanels lays out the timelines. Their x axis is in seconds.
func (t *Table) timelinePanels() []Panel {
	all := t.timelines()
	var byMeasure [][]Panel
	for i, m := range all.measures {
		panels := t.panelsByPosition(all.hasSameShades(), func(position, protocol int) (points []Point) {
			b := all.bins[i]
			for bin, e := range all.estimates[i][position*len(t.Protocols)+protocol] {
				point := pointOf(e)
				point.X = (b.start(b.first+bin) + b.width/2) / 1000
				points = append(points, point)
			}
			return points
		})
		t.addTimelineAxes(panels, m)
		byMeasure = append(byMeasure, panels)
	}
	return inGrid(byMeasure)
}

// addTimelineAxes gives the panels of a measure their axes and their faults.
func (t *Table) addTimelineAxes(panels []Panel, m Measure) {
	all := t.timelines()
	x := Axis{Label: "time since the " + t.plan.study.alignedEvent() + " began (s)", Min: all.from / 1000, Max: all.until / 1000}
	label := t.labelOf(m)
	if m.isBacklog {
		label = strings.TrimPrefix(label, "mean ")
	}
	y := axisAround(panels, withUnit(label, t.unitOf(m)), m)
	if !m.isLatency { // the others must show zero
		y = linearAxisAround(panels, y.Label, m)
	}
	each := len(all.curves) / len(panels) // if a panel has several positions, all have the same faults
	for p := range panels {
		panels[p].X, panels[p].Y = x, y
		panels[p].Shades = sharedShades(all.curves[p*each:(p+1)*each], x)
	}
}

// sharedShades returns the faults of the curves in a panel, as far as they are on its axis.
func sharedShades(curves []aligned, x Axis) (shades []Shade) {
	for _, a := range curves {
		for _, s := range a.shades {
			s.Start, s.End = max(s.Start, x.Min), min(s.End, x.Max)
			if s.Start <= s.End && !slices.Contains(shades, s) {
				shades = append(shades, s)
			}
		}
	}
	return shades
}

// hasSameShades reports whether the faults of all points look the same, so that one panel can show them.
func (ts *timelines) hasSameShades() bool {
	return !slices.ContainsFunc(ts.curves, func(a aligned) bool { return !slices.Equal(a.shades, ts.curves[0].shades) })
}

// timelineCaption says how to read the timelines.
func (t *Table) timelineCaption() []string {
	all := t.timelines()
	if len(all.measures) == 0 {
		return nil
	}
	const format = "Each run is shifted so that its %s begins at 0. Curves combine %d runs in bins of %s, and bands are 95 %% intervals."
	fault := "first fault"
	if n := t.plan.study.alignedFault(); n > 1 {
		fault = fmt.Sprintf("fault number %d", n)
	} else if t.plan.study.alignsAtBurst {
		fault = "burst"
	}
	var widths []string
	for _, b := range all.bins {
		if width := durationText(b.width); !slices.Contains(widths, width) {
			widths = append(widths, width)
		}
	}
	sentences := []string{fmt.Sprintf(format, fault, t.Seeds, list(widths))}
	if slices.ContainsFunc(all.measures, func(m Measure) bool { return m.isLatency }) {
		sentences = append(sentences, fmt.Sprintf("A latency is that of the %s that end in a bin, if there are enough.", t.jobs()))
	}
	if slices.ContainsFunc(all.curves, func(a aligned) bool { return a.endsVary }) {
		sentences = append(sentences, "The length of a fault varies, and its shade ends at the median.")
	}
	if all.isZoomed {
		sentences = append(sentences, "The curves change little after the time that is shown.")
	}
	return append(sentences, t.timelineNotes()...)
}

// timelineNotes says which runs, or parts of them, a timeline leaves out.
func (t *Table) timelineNotes() (notes []string) {
	s := t.plan.study
	if !s.Timeline {
		return nil
	}
	all := t.timelines()
	if t.anyRun(func(o *outcome) bool { return o.Timeline == nil && o.NoVerdict == "" }) {
		notes = append(notes, "The timeline leaves out the runs that don't have its "+s.alignedEvent()+".")
	}
	if slices.ContainsFunc(all.curves, func(a aligned) bool { return a.isCut }) {
		const format = "The time to the next fault varies, so each run counts only until that fault, but for at least a second. %s aligns the runs there."
		next := s.alignedFault() + 1
		notes = append(notes, fmt.Sprintf(format, s.option(fmt.Sprintf("--align-at %d", next), fmt.Sprintf("AlignAt: %d", next))))
	}
	return notes
}

// durationText formats milliseconds: "20 ms" or "1.5 s".
func durationText(ms float64) string {
	if ms >= 1000 {
		return fmt.Sprintf("%.6g s", ms/1000)
	}
	return fmt.Sprintf("%.6g ms", ms)
}

// recovery sums up the throughput of a timeline. Numbers that the runs don't give are NaN.
type recovery struct {
	Before Number `json:"before"`
	Lowest Number `json:"lowest"` // of the bins after the fault
	AtEnd  Number `json:"atEnd"`  // in the last tenth of the timeline
	// Dips means that some bins are below recoveredShare of Before, beyond chance. BackAfter is the start of the
	// first later bin that reaches this share again, in milliseconds.
	Dips      bool   `json:"dips"`
	BackAfter Number `json:"backAfter"`
}

const recoveredShare = 0.9

func (ts *timelines) recovery(curve int) recovery {
	nan := Number(math.NaN())
	r := recovery{Before: nan, Lowest: nan, AtEnd: nan, BackAfter: nan}
	a := ts.curves[curve]
	if len(a.runs) == 0 {
		return r
	}
	from, until := a.extent()
	from, until = max(from, ts.from), min(until, ts.until)
	if from < 0 {
		r.Before = Number(a.estimate(Throughput, from, 0).Value)
	}
	r.AtEnd = Number(a.estimate(Throughput, 0.9*until, until).Value)

	b := ts.bins[0]
	after := ts.estimates[0][curve][-b.first:]
	lowest := -1
	for i, e := range after {
		if stats.IsFinite(e.Value) && (lowest < 0 || e.Value < after[lowest].Value) {
			lowest = i
		}
	}
	if lowest < 0 {
		return r
	}
	r.Lowest = Number(after[lowest].Value)
	recovered := recoveredShare * float64(r.Before)
	first, end := deepestDip(after, recovered)
	if first == end {
		return r
	}
	// Any bin could have been the lowest, and any row of bins the dip. In narrow bins, only the row is beyond chance.
	choices := float64(len(after))
	_, ofBin := after[lowest].bounds(1 - (1-confidence)/choices)
	_, ofRow := a.estimate(Throughput, b.start(first), b.start(end)).bounds(1 - (1-confidence)/(choices*choices))
	r.Dips = ofBin < recovered || ofRow < recovered
	if r.Dips && end < len(after) && stats.IsFinite(after[end].Value) {
		r.BackAfter = Number(b.start(end))
	}
	return r
}

// deepestDip returns the row of bins below a level that lacks the most in all. It is empty if no bin is below.
func deepestDip(bins []Estimate, level float64) (first, end int) {
	start, deficit, maxDeficit := 0, 0.0, 0.0
	for i, e := range bins {
		if !(e.Value < level) {
			start, deficit = i+1, 0
			continue
		}
		deficit += level - e.Value
		if deficit > maxDeficit {
			first, end, maxDeficit = start, i+1, deficit
		}
	}
	return first, end
}
