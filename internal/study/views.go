package study

import (
	"iter"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/stats"
	"quorumlab/internal/text/names"
)

// View is an additional figure that shows more detail than the main figure: either a distribution
// or a timeline.
type View struct {
	Name    string  `json:"name"` // "distribution" or "timeline"
	Panels  []Panel `json:"panels"`
	Caption string  `json:"caption"`
}

// Values of View.Name.
const (
	distributionView = "distribution"
	timelineView     = "timeline"
)

// Shade is a shaded region that marks a fault in a timeline. Start and End are in seconds.
type Shade struct {
	Start float64 `json:"start"`
	End   float64 `json:"end"`
	Label string  `json:"label"`
}

// Views returns the additional figures enabled by Study.Distribution and Study.Timeline.
func (t *Table) Views() (views []View) {
	if t.plan.study.Distribution {
		views = append(views, t.view(distributionView, t.distributionPanels(), t.distributionCaption()))
	}
	if t.plan.study.Timeline {
		views = append(views, t.view(timelineView, t.timelinePanels(), t.timelineCaption()))
	}
	return slices.DeleteFunc(views, func(v View) bool { return len(v.Panels) == 0 })
}

func (t *Table) view(name string, panels []Panel, method []string) View {
	sentences := slices.Concat(t.setup(), method, t.options(), t.warnings())
	for p := range pointsOf(panels) {
		if p.AtLeast {
			sentences = append(sentences, "Arrows mark lower bounds, where a run ended or a client timed out before the measurement was complete.")
			break
		}
	}
	return View{Name: name, Panels: panels, Caption: strings.Join(sentences, " ")}
}

// Limits on the size of a view.
const (
	maxViewPanels = 36
	maxCurves     = 5 // maximum number of positions that can share a panel
)

// validateViews checks that the requested distribution and timeline figures can be drawn.
func (p *Plan) validateViews() error {
	if err := p.study.validatePanels(len(p.positions)); err != nil {
		return err
	}
	return p.validateTimeline()
}

func (s Study) validatePanels(positions int) error {
	const format = "the figure would have %d panels, one for each value and metric, but the limit is %d; use fewer values or metrics"
	if n := len(s.distributed()) * positions; s.Distribution && n > maxViewPanels {
		return names.Errorf("distribution", format, n, maxViewPanels)
	}
	if n := len(s.overTime()) * positions; s.Timeline && n > maxViewPanels {
		return names.Errorf("timeline", format, n, maxViewPanels)
	}
	return nil
}

// panelsByPosition returns one panel per position, with one curve per protocol. If mayShare is true
// and the study has a single protocol and few positions, it instead returns a single panel with one
// curve per position. The caller must set the axes.
func (t *Table) panelsByPosition(mayShare bool, points func(position, protocol int) []Point) (panels []Panel) {
	s := t.plan.study
	together := mayShare && len(t.Protocols) == 1 && len(t.plan.positions) <= maxCurves
	for position, at := range t.plan.positions {
		heading, suffix := t.plan.describe(at), ""
		if together {
			heading, suffix = "", heading
		}
		if !together || position == 0 {
			panels = append(panels, Panel{Heading: heading})
		}
		for protocol := range t.Protocols {
			c := t.newCurve(protocol, suffix)
			if suffix != "" { // drop the protocol's name, so that each curve has a different colour
				c.Name = suffix
			}
			c.Points = points(position, protocol)
			settings := s.settingsAt(at.vary, at.by)
			for i := range c.Points {
				c.Points[i].Settings = settings
			}
			last := &panels[len(panels)-1]
			last.Curves = append(last.Curves, c)
		}
	}
	return panels
}

// inGrid arranges the panels of multiple metrics in a grid. Each metric occupies a row, or a column
// if its panels do not fit in a row.
func inGrid(byMeasure [][]Panel) (panels []Panel) {
	if len(byMeasure) == 0 || len(byMeasure[0]) <= panelsInRow {
		return slices.Concat(byMeasure...)
	}
	for position := range byMeasure[0] {
		for _, ofMeasure := range byMeasure {
			panels = append(panels, ofMeasure[position])
		}
	}
	return panels
}

// pointOf converts an estimate to a point for a view. The caller must set X.
func pointOf(e Estimate) Point {
	p := Point{Y: Number(e.Value), Low: Number(e.Low), High: Number(e.High), AtLeast: e.AtLeast}
	if e.AtLeast || !stats.IsFinite(e.High-e.Low) {
		p.Low, p.High = Number(math.NaN()), Number(math.NaN())
	}
	if math.IsInf(e.Value, 0) { // an infinite value cannot be plotted
		p.Y = Number(math.NaN())
	}
	p.Text = plainText(e)
	return p
}

// plainText formats an estimate's value with three significant digits, without its confidence
// interval.
func plainText(e Estimate) string {
	e.Low, e.High = e.Value, e.Value
	return valueText(e)
}

// pointsOf yields every point in the panels that has a finite value.
func pointsOf(panels []Panel) iter.Seq[Point] {
	return func(yield func(Point) bool) {
		for _, panel := range panels {
			for _, c := range panel.Curves {
				for _, p := range c.Points {
					if stats.IsFinite(float64(p.Y)) && !yield(p) {
						return
					}
				}
			}
		}
	}
}

// axisAround returns a y axis that covers the values in the panels. The axis is logarithmic if the
// low values would otherwise be invisible.
func axisAround(panels []Panel, label string, m Measure) Axis {
	lowest, highest := rangeOf(panels)
	if m.maxValue == 0 && lowest > 0 && highest >= logarithmicSpan*lowest {
		return Axis{Label: label, Log: true, Min: lowest, Max: highest}
	}
	return linearAxisAround(panels, label, m)
}

func linearAxisAround(panels []Panel, label string, m Measure) Axis {
	lowest, highest := rangeOf(panels)
	switch {
	case lowest > highest:
		return Axis{Label: label}
	case m.margin > 0: // for a percentage such as availability, what matters is how far it is below 100
		return Axis{Label: label, Min: min(lowest, m.maxValue-m.margin), Max: m.maxValue}
	}
	return Axis{Label: label, Min: min(lowest, 0), Max: max(highest, 0)}
}

// rangeOf returns the minimum and maximum value in the panels, or +Inf and -Inf if there are no
// values.
func rangeOf(panels []Panel) (lowest, highest float64) {
	lowest, highest = math.Inf(1), math.Inf(-1)
	for p := range pointsOf(panels) {
		lowest, highest = min(lowest, float64(p.Y)), max(highest, float64(p.Y))
	}
	return lowest, highest
}
