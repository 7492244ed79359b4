package study

import (
	"cmp"
	"math"
	"slices"

	"quorumlab/internal/text/digits"
)

// SlideOf returns the slide for a distribution or timeline.
func (t *Table) SlideOf(v View) Slide {
	slideOf := t.timelineSlide
	if v.Name == distributionView {
		slideOf = t.distributionSlide
	}
	slide := slideOf(v)
	slide.Name = v.Name
	slide.Warnings = append(slide.Warnings, t.viewWarnings(slide.Panels)...)
	return slide
}

const oneBandWarning = "For legibility, each panel shows the confidence band of only one curve."

// viewWarnings returns the footnotes for a distribution or timeline figure. They explain the arrows
// that mark values known only as lower bounds, and any confidence band that is omitted or extends
// beyond the plot.
func (t *Table) viewWarnings(panels []Panel) (warnings []string) {
	for _, panel := range panels {
		if len(panel.Curves)+len(panel.Formulas) > 1 && hasIntervals(panel) {
			warnings = append(warnings, oneBandWarning)
		}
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

func removeBand(points []Point) {
	for i := range points {
		points[i].Low, points[i].High = Number(math.NaN()), Number(math.NaN())
	}
}

// viewFinding is the subtitle of a distribution or timeline, together with the values that it
// quotes.
type viewFinding struct {
	sentence string
	about    viewPoint
	numbers  []viewNumber
}

// digitsFor returns the number of significant digits needed to distinguish the numbers in a subtitle.
func digitsFor(numbers ...viewNumber) digits.Count {
	var shown []digits.Number
	for _, n := range numbers {
		shown = append(shown, digits.Number{Value: n.Value, IsLowerBound: n.AtLeast})
	}
	return digits.Needed(shown...)
}

// viewNumber is a value that a subtitle quotes, along with its location on a curve.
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
			index, heading := position, withoutArticle(t.where(at))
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
