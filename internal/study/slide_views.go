package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/stats"
	"quorumlab/internal/text/digits"
)

// SlideOf returns the contents of the figure for a distribution or timeline.
func (t *Table) SlideOf(v View) Slide {
	headline, panelsOf := t.timelineHeadline, t.timelineSlide
	if v.Name == distributionView {
		headline, panelsOf = t.distributionHeadline, t.distributionSlide
	}
	f := headline()
	panels := panelsOf(f)
	slide := t.newSlide(f.sentence, bandsInWords(panels), v.Caption)
	slide.Verdict = t.viewVerdictLine(v.Name)
	slide.Panels = panels
	if v.Name == timelineView && len(t.timelineNotes()) > 0 {
		slide.Warnings = append(slide.Warnings, "Some runs are excluded or truncated.")
	}
	if v.Name == timelineView && t.hasGapInLatency() {
		slide.Warnings = append(slide.Warnings, "Latency is not shown where too few "+t.jobs()+" complete.")
	}
	if v.Name == distributionView && t.hasUnfinishedRuns() {
		slide.Warnings = append(slide.Warnings, "A curve stops below 100 % if the remaining runs provide only lower bounds.")
	}
	slide.Warnings = append(slide.Warnings, t.viewWarnings(panels)...)
	return slide
}

// viewWarnings returns the footnotes for a distribution or timeline figure. They explain the arrows
// that mark values known only as lower bounds, and any confidence band that extends beyond the
// plot.
func (t *Table) viewWarnings(panels []Panel) (warnings []string) {
	for _, panel := range panels {
		for p := range pointsOf([]Panel{panel}) {
			if float64(p.High) > panel.Y.Max {
				warnings = append(warnings, "The confidence band extends above the plot.")
			}
			if p.AtLeast {
				warnings = append(warnings, lowerBoundWarning(t.whyAtLeast(Mean, Estimate{})))
			}
		}
	}
	return distinct(warnings)
}

// fitAxisToBands extends the panels' shared y axis to include the confidence bands. The extension
// is limited, so that a very wide band does not flatten the curves.
func fitAxisToBands(panels []Panel) {
	const maxGrowth = 3
	low, high := math.Inf(1), math.Inf(-1)
	for p := range pointsOf(panels) {
		if p.Low < p.High {
			low, high = min(low, float64(p.Low)), max(high, float64(p.High))
		}
	}
	for i := range panels {
		y := &panels[i].Y
		if y.Max > 0 {
			high = min(high, maxGrowth*y.Max)
		}
		y.Max = max(y.Max, high)
		y.Min = min(y.Min, max(low, y.Min/maxGrowth))
	}
}

func (t *Table) hasGapInLatency() bool {
	lines := t.timelines()
	for i, m := range lines.measures {
		if m.isLatency && slices.ContainsFunc(slices.Concat(lines.estimates[i]...), func(e Estimate) bool { return math.IsNaN(e.Value) }) {
			return true
		}
	}
	return false
}

func (t *Table) hasUnfinishedRuns() bool {
	return t.anyEstimate(func(m Measure, e Estimate) bool { return !m.isLatency && e.AtLeast })
}

// bandsInWords returns a phrase that explains the panels' confidence bands, or "" if there are no
// bands.
func bandsInWords(panels []Panel) string {
	for p := range pointsOf(panels) {
		if p.Low < p.High {
			return "95 % confidence band"
		}
	}
	return ""
}

func removeBand(points []Point) {
	for i := range points {
		points[i].Low, points[i].High = Number(math.NaN()), Number(math.NaN())
	}
}

// viewFinding is the title of a distribution or timeline figure: a one-sentence conclusion and the
// values that it quotes.
type viewFinding struct {
	sentence string
	about    viewPoint
	numbers  []viewNumber
}

// digitsFor returns the number of significant digits needed to distinguish the numbers in a title.
func digitsFor(numbers ...viewNumber) digits.Count {
	var shown []digits.Number
	for _, n := range numbers {
		shown = append(shown, digits.Number{Value: n.Value, IsLowerBound: n.AtLeast})
	}
	return digits.Needed(shown...)
}

// viewNumber is a value that a title quotes, along with its location on a curve.
type viewNumber struct {
	viewPoint
	x float64
	Estimate
}

// viewPoint identifies one curve in a distribution or timeline.
type viewPoint struct {
	measure            Measure
	position, protocol int
}

// overlaid returns one panel per protocol with a curve for each position if byProtocol is true, and
// one panel per position with a curve for each protocol otherwise. Only one curve in each panel
// keeps its confidence band, because overlapping bands would blend into a misleading colour.
func (t *Table) overlaid(m Measure, byProtocol bool, f viewFinding, points func(position, protocol int) []Point) []Panel {
	s, about := t.plan.study, f.about
	panels := make([]Panel, len(t.plan.positions))
	if byProtocol {
		panels = make([]Panel, len(t.Protocols))
	}
	for position, at := range t.plan.positions {
		for protocol := range t.Protocols {
			c := t.newCurve(protocol, "")
			c.Points = points(position, protocol)
			for _, n := range f.numbers {
				if n.measure.name == m.name && n.position == position && n.protocol == protocol {
					c.label(n.x, m, n.Estimate, digitsFor(f.numbers...))
				}
			}
			if byProtocol && position != about.position || !byProtocol && protocol != about.protocol {
				removeBand(c.Points)
			}
			index, heading := position, t.where(at)
			if byProtocol {
				index = protocol
				c.Name, heading = heading, c.Name
			}
			panel := &panels[index]
			if byProtocol && !s.By.isSet() {
				c.Name = s.Vary.words(at.vary)
				panel.Key = s.Vary.axisLabel()
			}
			if len(panels) > 1 {
				panel.Heading = heading
			}
			panel.Curves = append(panel.Curves, c)
			panel.HasFinding = panel.HasFinding || about.measure.name == m.name && about.position == position && about.protocol == protocol
		}
	}
	return panels
}

// distributionSlide returns the panels of the distribution figure, with one panel per metric and
// protocol. If there is only one position, the protocols share a panel. Latency is plotted against
// the percentile, because the slowest 1% would be only a few pixels high on a cumulative curve.
func (t *Table) distributionSlide(f viewFinding) (all []Panel) {
	for _, m := range t.plan.study.distributed() {
		panels := t.overlaid(m, len(t.plan.positions) > 1, f, func(position, protocol int) []Point {
			return t.distributionAt(m, position, protocol).points()
		})
		t.addDistributionAxes(panels, m)
		if m.isLatency {
			fitAxisToBands(panels)
		}
		lowest, highest := rangeOf(panels)
		for _, p := range panels {
			if m.isLatency {
				p.X = withHalfNines(p.X)
			} else {
				p.X.Ticks = slices.Sorted(slices.Values(slices.Concat(p.X.Ticks, tailsOf(m))))
				// on a linear axis, a few slow runs would compress all the others
				if m.maxValue == 0 && lowest > 0 && highest >= 10*lowest {
					p.Y = Axis{Label: p.Y.Label, Log: true, Min: lowest, Max: highest}
				}
				p = Cumulative(p)
			}
			all = append(all, p)
		}
	}
	return all
}

// withHalfNines adds ticks at 75%, 95%, 98% and 99.5% to a percentile axis that ends before 99.9%.
func withHalfNines(axis Axis) Axis {
	axis.Ticks, axis.Labels = slices.Clone(axis.Ticks), slices.Clone(axis.Labels)
	for _, percent := range []float64{75, 95, 98, 99.5} {
		if x := ninesOf(percent); x <= axis.Max && axis.Max < 3 {
			i, _ := slices.BinarySearch(axis.Ticks, x)
			axis.Ticks = slices.Insert(axis.Ticks, i, x)
			axis.Labels = slices.Insert(axis.Labels, i, fmt.Sprint(percent))
		}
	}
	return axis
}

// ninesOf converts a percentage to a number of nines: 90 becomes 1, and 99 becomes 2.
func ninesOf(percent float64) float64 { return math.Log10(100 / (100 - percent)) }

// tailsOf returns the percentiles that can represent the unfavourable tail of metric m, in order of
// preference.
func tailsOf(m Measure) []float64 {
	switch {
	case m.isLatency:
		return []float64{99, 90}
	case m.moreIsBetter:
		return []float64{10}
	}
	return []float64{90}
}

// distributionHeadline returns a title that contrasts the worst tail percentile of the study's
// first metric with that of a better protocol or configuration. If there is only one distribution,
// it contrasts its tail with its median.
func (t *Table) distributionHeadline() viewFinding {
	m := t.plan.study.distributed()[0]
	numberAt := func(p viewPoint, percent float64) viewNumber {
		n := viewNumber{p, percent, t.distributionAt(m, p.position, p.protocol).quantile(percent / 100)}
		if m.isLatency {
			n.x = ninesOf(percent)
		}
		return n
	}
	for _, percent := range tailsOf(m) {
		points := t.distributionsByTail(m, percent)
		if len(points) == 0 || len(points) < len(t.plan.positions)*len(t.Protocols) && percent == 99 {
			continue
		}
		worst := points[len(points)-1]
		tail, at := numberAt(worst, percent), t.plan.positions[worst.position]
		other, hasOther := t.contrastTo(worst, points)
		contrast := numberAt(other, percent)
		if !hasOther {
			contrast = numberAt(worst, 50)
		}
		amount := func(n viewNumber) string { return t.amount(m, n.Estimate, digitsFor(tail, contrast)) }
		subject := fmt.Sprintf("the %gth percentile of ", percent)
		var sentence string
		switch {
		case !hasOther:
			const format = "%s is %s at the median, and %s at the %gth percentile"
			sentence = t.sentenceAt(at, fmt.Sprintf(format, t.measureFor(m, worst.protocol), amount(contrast), amount(tail), percent))
		case other.protocol != worst.protocol:
			const format = "%sthe %s is %s with %s, and %s with %s"
			sentence = t.sentenceAt(at, fmt.Sprintf(format, subject, t.noun(m),
				amount(tail), t.Protocols[worst.protocol], amount(contrast), t.Protocols[other.protocol]))
		default:
			const format = "%s%s is %s with %s, and %s with %s"
			sentence = t.sentenceWith("", fmt.Sprintf(format, subject, t.measureFor(m, worst.protocol),
				amount(contrast), t.where(t.plan.positions[other.position]), amount(tail), t.where(at)))
		}
		return viewFinding{sentence, worst, []viewNumber{tail, contrast}}
	}
	return viewFinding{sentence: "There is too little data for the tail of the " + t.noun(m)}
}

// distributionsByTail ranks the curves of metric m from best to worst at the given percentile,
// omitting curves with too little data.
func (t *Table) distributionsByTail(m Measure, percent float64) []viewPoint {
	return t.ranked(m, func(position, protocol int) float64 {
		value := t.distributionAt(m, position, protocol).quantile(percent / 100).Value
		if m.moreIsBetter {
			return -value
		}
		return value
	})
}

// ranked returns the curves of metric m in ascending order of numberOf, omitting curves for which
// it returns NaN.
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

// contrastTo chooses the distribution that a figure's title compares with the worst one. If the
// protocols differ in that configuration, it chooses the best other protocol. Otherwise, it prefers
// the same protocol's best other configuration. If there is no other distribution, it returns worst
// and false.
func (t *Table) contrastTo(worst viewPoint, ranked []viewPoint) (viewPoint, bool) {
	protocol := slices.IndexFunc(ranked, func(p viewPoint) bool { return p.position == worst.position && p.protocol != worst.protocol })
	position := slices.IndexFunc(ranked, func(p viewPoint) bool { return p.position != worst.position && p.protocol == worst.protocol })
	switch differs := t.rowsOf(t.plan.study.Measure[0])[worst.position].differs(); {
	case protocol >= 0 && (differs || position < 0):
		return ranked[protocol], true
	case position >= 0:
		return ranked[position], true
	}
	return worst, false
}

// aside returns a short remark that states fact about curve p, to be appended to a title about the
// curve subject. For another protocol, it has the form " (Paxos: fact)". For another configuration,
// it is a clause in which lead precedes fact.
func (t *Table) aside(p, subject viewPoint, lead, fact string) string {
	if p.protocol != subject.protocol {
		return fmt.Sprintf(" (%s: %s)", t.Protocols[p.protocol], fact)
	}
	where, said := t.where(t.plan.positions[p.position]), t.where(t.plan.positions[subject.position])
	if rate := rateInBrackets.FindString(where); rate != "" && strings.Replace(where, rate, rateInBrackets.FindString(said), 1) == said {
		where = strings.Trim(rate, "()") // the two descriptions differ only in the rate
	}
	return fmt.Sprintf("; with %s, %s %s", where, lead, fact)
}

// timelineSlide returns the panels of the timeline figure. Each bin is drawn as a flat step,
// because interpolating between bins would make a curve appear to change before the fault starts.
func (t *Table) timelineSlide(f viewFinding) (all []Panel) {
	lines := t.timelines()
	positions := len(t.plan.positions)
	byProtocol := lines.hasSameShades() && positions > 1 && (len(t.Protocols) == 1 || positions > panelsInRow)
	for i, m := range lines.measures {
		b := lines.bins[i]
		panels := t.overlaid(m, byProtocol, f, func(position, protocol int) (points []Point) {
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
		fitAxisToBands(panels)
		for p := range panels {
			panels[p].Y.Label = inWords(m, panels[p].Y.Label)
		}
		all = append(all, panels...)
	}
	return all
}

// timelineHeadline returns a title that states how high a metric peaks after the fault. If no
// metric has a clear peak, it describes how throughput recovers instead.
func (t *Table) timelineHeadline() viewFinding {
	for i := range t.timelines().measures[1:] {
		if f := t.peakHeadline(i + 1); f.sentence != "" {
			return f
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
		sentence := t.sentenceWith("", "the throughput shows no clear dip after the "+event+" begins")
		return viewFinding{sentence: sentence, about: viewPoint{measure: Throughput}}
	}
	back := func(p viewPoint) string {
		if after := float64(recoveryAt(p.position, p.protocol).BackAfter); stats.IsFinite(after) {
			return "back after " + durationText(after)
		}
		return "not back in the time shown"
	}
	worst := dips[len(dips)-1]
	r := recoveryAt(worst.position, worst.protocol)
	clause := fmt.Sprintf("%s falls from %s to %s, and is %s", t.measureFor(Throughput, worst.protocol),
		twoDigits(float64(r.Before)), t.amount(Throughput, Estimate{Value: float64(r.Lowest)}, digits.Two), back(worst))
	if other, ok := t.contrastTo(worst, dips); ok {
		clause += t.aside(other, worst, "it is", back(other))
	}
	return viewFinding{sentence: t.sentenceAt(t.plan.positions[worst.position], clause), about: worst}
}

// peakHeadline returns a title that describes the peak of the timeline metric with the given index.
// It returns the zero value unless the metric at least doubles after the fault, with
// non-overlapping confidence intervals.
func (t *Table) peakHeadline(index int) viewFinding {
	lines := t.timelines()
	m, b := lines.measures[index], lines.bins[index]
	rise := func(position, protocol int) (before, peak viewNumber) {
		curve := position*len(t.Protocols) + protocol
		before.Estimate, peak.Estimate = noEstimate(), noEstimate()
		for bin, e := range lines.estimates[index][curve] {
			number := viewNumber{viewPoint{m, position, protocol}, (b.start(b.first+bin) + b.width/2) / 1000, e}
			switch {
			case !stats.IsFinite(e.Value):
			case b.first+bin < 0:
				before = number
			case math.IsNaN(peak.Value) || e.Value > peak.Value:
				peak = number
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
		return viewFinding{}
	}
	worst := peaks[len(peaks)-1]
	before, peak := rise(worst.position, worst.protocol)
	named := m
	if m.name == Leaderless.name {
		named.label = "percentage of " + m.label
	}
	numbers := []viewNumber{peak, before}
	other, hasOther := t.contrastTo(worst, peaks)
	if hasOther {
		_, otherPeak := rise(other.position, other.protocol)
		numbers = append(numbers, otherPeak)
	}
	amount := func(n viewNumber) string { return t.amount(m, n.Estimate, digitsFor(numbers...)) }
	clause := fmt.Sprintf("%s rises from %s to a peak of %s after the %s begins",
		t.measureFor(named, worst.protocol), amount(before), amount(peak), t.plan.study.alignedEvent())
	if hasOther {
		clause += t.aside(other, worst, "the peak is", amount(numbers[2]))
	}
	return viewFinding{t.sentenceAt(t.plan.positions[worst.position], clause), worst, numbers}
}
