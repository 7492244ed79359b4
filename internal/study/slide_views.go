package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"quorumlab/internal/study/stats"
)

// SlideOf returns the figure of one of the table's views.
func (t *Table) SlideOf(v View) Slide {
	var finding string
	var about viewPoint
	var panels []Panel
	if v.Name == distributionView {
		finding, about = t.distributionHeadline()
		panels = t.distributionSlide(about)
	} else {
		finding, about = t.timelineHeadline()
		panels = t.timelineSlide(about)
	}
	intervals := "95 % intervals"
	if slices.ContainsFunc(panels, func(p Panel) bool { return len(p.Curves) > mostBands }) {
		intervals = ""
		removeBands(panels)
	}
	slide := t.newSlide(finding, intervals, v.Caption)
	slide.Panels = panels
	if v.Name == timelineView && len(t.timelineNotes()) > 0 {
		slide.Warnings = append(slide.Warnings, "Some runs, or their ends, are left out.")
	}
	return slide
}

// mostBands is the number of curves in a panel whose intervals don't yet hide each other.
const mostBands = 4

func removeBands(panels []Panel) {
	for _, panel := range panels {
		for _, c := range panel.Curves {
			for i := range c.Points {
				c.Points[i].Low, c.Points[i].High = Number(math.NaN()), Number(math.NaN())
			}
		}
	}
}

// viewPoint is the curve that the finding of a view is about.
type viewPoint struct {
	measure            Measure
	position, protocol int
}

// overlaid returns a panel for each protocol with a curve for each position, or else the other way round.
func (t *Table) overlaid(m Measure, byProtocol bool, about viewPoint, points func(position, protocol int) []Point) []Panel {
	panels := make([]Panel, len(t.plan.positions))
	if byProtocol {
		panels = make([]Panel, len(t.Protocols))
	}
	for position, at := range t.plan.positions {
		for protocol := range t.Protocols {
			c := t.newCurve(protocol, "")
			c.Points = points(position, protocol)
			index, heading := position, t.where(at)
			if byProtocol {
				index = protocol
				c.Name, heading = heading, c.Name
			}
			panel := &panels[index]
			if len(panels) > 1 {
				panel.Heading = heading
			}
			panel.Curves = append(panel.Curves, c)
			panel.HasFinding = panel.HasFinding || about.measure.name == m.name && about.position == position && about.protocol == protocol
		}
	}
	return panels
}

// distributionSlide has a panel for each protocol. With a single position, the protocols share one.
func (t *Table) distributionSlide(about viewPoint) (all []Panel) {
	for _, m := range t.plan.study.distributed() {
		panels := t.overlaid(m, len(t.plan.positions) > 1, about, func(position, protocol int) []Point {
			return t.distributionAt(m, position, protocol).points()
		})
		t.addDistributionAxes(panels, m)
		all = append(all, panels...)
	}
	return all
}

// distributionHeadline gives the median and the tail of the first measure, where that tail is worst.
func (t *Table) distributionHeadline() (string, viewPoint) {
	m := t.plan.study.distributed()[0]
	tails := []float64{90}
	switch {
	case m.isLatency:
		tails = []float64{99, 90}
	case m.moreIsBetter:
		tails = []float64{10}
	}
	for _, tail := range tails {
		points := t.distributionsByTail(m, tail)
		if len(points) == 0 {
			continue
		}
		worst := points[len(points)-1]
		amounts := func(p viewPoint) (median, atTail string) {
			d := t.distributionAt(m, p.position, p.protocol)
			return t.amount(m, d.quantile(0.5)), t.amount(m, d.quantile(tail/100))
		}
		median, atTail := amounts(worst)
		clause := fmt.Sprintf("%s is %s at the median, and %s at the %gth percentile", t.measureFor(m, worst.protocol), median, atTail, tail)
		if other, name := t.contrastTo(worst, points); name != "" {
			median, atTail = amounts(other)
			clause += fmt.Sprintf(" (%s: %s and %s)", name, median, atTail)
		}
		return t.sentenceAt(t.plan.positions[worst.position], clause), worst
	}
	return "There is too little data for the tail of the " + t.noun(m), viewPoint{}
}

// distributionsByTail returns those that have a percentile, from the best to the worst.
func (t *Table) distributionsByTail(m Measure, percent float64) []viewPoint {
	return t.ranked(m, func(position, protocol int) float64 {
		value := t.distributionAt(m, position, protocol).quantile(percent / 100).Value
		if m.moreIsBetter {
			return -value
		}
		return value
	})
}

// ranked returns the curves in ascending order of a number, without those for which it is NaN.
func (t *Table) ranked(m Measure, numberOf func(position, protocol int) float64) (points []viewPoint) {
	numbers := make([][]float64, len(t.plan.positions))
	for position := range t.plan.positions {
		for protocol := range t.Protocols {
			numbers[position] = append(numbers[position], numberOf(position, protocol))
			if !math.IsNaN(numbers[position][protocol]) {
				points = append(points, viewPoint{m, position, protocol})
			}
		}
	}
	slices.SortStableFunc(points, func(a, b viewPoint) int {
		return cmp.Or(cmp.Compare(numbers[a.position][a.protocol], numbers[b.position][b.protocol]), b.protocol-a.protocol)
	})
	return points
}

// contrastTo returns the best other protocol at the position of a curve, or else the best other position, and its
// name. That is empty if there is neither.
func (t *Table) contrastTo(worst viewPoint, ranked []viewPoint) (viewPoint, string) {
	for _, p := range ranked {
		if p.position == worst.position && p.protocol != worst.protocol {
			return p, t.Protocols[p.protocol]
		}
	}
	for _, p := range ranked {
		if p.position != worst.position && p.protocol == worst.protocol {
			return p, "with " + t.where(t.plan.positions[p.position])
		}
	}
	return viewPoint{}, ""
}

// timelineSlide draws each bin as a step. A line between two bins would seem to rise before the fault begins.
func (t *Table) timelineSlide(about viewPoint) (all []Panel) {
	lines := t.timelines()
	positions := len(t.plan.positions)
	byProtocol := lines.hasSameShades() && positions > 1 && (len(t.Protocols) == 1 || positions > panelsInRow)
	for i, m := range lines.measures {
		b := lines.bins[i]
		panels := t.overlaid(m, byProtocol, about, func(position, protocol int) (points []Point) {
			for bin, e := range lines.estimates[i][position*len(t.Protocols)+protocol] {
				point := pointOf(e)
				for _, edge := range []int{bin, bin + 1} {
					point.X = b.start(b.first+edge) / 1000
					points = append(points, point)
				}
			}
			return points
		})
		t.addTimelineAxes(panels, m)
		for p := range panels {
			panels[p].Y.Label = inWords(m, panels[p].Y.Label)
		}
		all = append(all, panels...)
	}
	return all
}

// timelineHeadline says how high a measure of the study rises after the fault, or else how throughput recovers.
func (t *Table) timelineHeadline() (string, viewPoint) {
	for i := range t.timelines().measures[1:] {
		if sentence, about := t.peakHeadline(i + 1); sentence != "" {
			return sentence, about
		}
	}
	lines, event := t.timelines(), t.plan.study.alignedEvent()
	recoveryAt := func(position, protocol int) recovery { return lines.recovery(position*len(t.Protocols) + protocol) }
	dips := t.ranked(Throughput, func(position, protocol int) float64 {
		switch r := recoveryAt(position, protocol); {
		case !r.Dips:
			return math.NaN()
		case stats.IsFinite(float64(r.BackAfter)):
			return float64(r.BackAfter)
		}
		return math.Inf(1)
	})
	if len(dips) == 0 {
		return "Throughput shows no clear dip after the " + event + " begins", viewPoint{measure: Throughput}
	}
	back := func(p viewPoint) string {
		if after := float64(recoveryAt(p.position, p.protocol).BackAfter); stats.IsFinite(after) {
			return "back after " + durationText(after)
		}
		return "not back in the time shown"
	}
	worst := dips[len(dips)-1]
	r := recoveryAt(worst.position, worst.protocol)
	clause := fmt.Sprintf("the %s takes %s from %s to %s, and it is %s", event, t.measureFor(Throughput, worst.protocol),
		twoDigits(float64(r.Before)), t.amount(Throughput, Estimate{Value: float64(r.Lowest)}), back(worst))
	if other, name := t.contrastTo(worst, dips); name != "" {
		clause += fmt.Sprintf(" (%s: %s)", name, back(other))
	}
	return t.sentenceAt(t.plan.positions[worst.position], clause), worst
}

// peakHeadline is empty unless the measure with an index at least doubles after the fault, beyond its intervals.
func (t *Table) peakHeadline(index int) (string, viewPoint) {
	lines := t.timelines()
	m, b := lines.measures[index], lines.bins[index]
	rise := func(position, protocol int) (before, peak Estimate) {
		curve := position*len(t.Protocols) + protocol
		before, peak = noEstimate(), noEstimate()
		for bin, e := range lines.estimates[index][curve] {
			switch {
			case !stats.IsFinite(e.Value):
			case b.first+bin < 0:
				before = e
			case math.IsNaN(peak.Value) || e.Value > peak.Value:
				peak = e
			}
		}
		return before, peak
	}
	peaks := t.ranked(m, func(position, protocol int) float64 {
		if before, peak := rise(position, protocol); peak.Value >= 2*before.Value && peak.Low > before.High {
			return peak.Value
		}
		return math.NaN()
	})
	if len(peaks) == 0 {
		return "", viewPoint{}
	}
	worst := peaks[len(peaks)-1]
	before, peak := rise(worst.position, worst.protocol)
	named := m
	if m.name == Leaderless.name {
		named.label = "share of " + m.label
	}
	clause := fmt.Sprintf("%s rises from %s to a peak of %s after the %s begins",
		t.measureFor(named, worst.protocol), t.amount(m, before), t.amount(m, peak), t.plan.study.alignedEvent())
	if other, name := t.contrastTo(worst, peaks); name != "" {
		_, peak = rise(other.position, other.protocol)
		clause += fmt.Sprintf(" (%s: %s)", name, t.amount(m, peak))
	}
	return t.sentenceAt(t.plan.positions[worst.position], clause), worst
}
