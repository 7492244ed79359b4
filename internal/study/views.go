package study

import (
	"iter"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/stats"
	"quorumlab/internal/text/names"
)

// View is a further figure of a study, which shows more than the means. Its curves are lines through many points.
type View struct {
	Name    string  `json:"name"` // "distribution" or "timeline"
	Panels  []Panel `json:"panels"`
	Caption string  `json:"caption"`
}

// The names of the views.
const (
	distributionView = "distribution"
	timelineView     = "timeline"
)

// Shade is a fault in a timeline.
type Shade struct {
	Start float64 `json:"start"`
	End   float64 `json:"end"`
	Label string  `json:"label"`
}

// Views returns those that the study has asked for.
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
			sentences = append(sentences, "Arrows mark lower bounds: a run ended, or a client gave up, before the time that is measured.")
			break
		}
	}
	return View{Name: name, Panels: panels, Caption: strings.Join(sentences, " ")}
}

// The limits of a view.
const (
	maxViewPanels = 36
	maxCurves     = 5 // of one protocol in a panel
)

// validateViews checks that the figures of the views can be drawn.
func (p *Plan) validateViews() error {
	if err := p.study.validatePanels(len(p.positions)); err != nil {
		return err
	}
	return p.validateTimeline()
}

func (s Study) validatePanels(positions int) error {
	const format = "would have %d panels, one for each value and measure; want at most %d, so use fewer values or measures"
	if n := len(s.distributed()) * positions; s.Distribution && n > maxViewPanels {
		return names.Errorf("distribution", format, n, maxViewPanels)
	}
	if n := len(s.overTime()) * positions; s.Timeline && n > maxViewPanels {
		return names.Errorf("timeline", format, n, maxViewPanels)
	}
	return nil
}

// panelsByPosition returns a panel without axes for each position, with a curve for each protocol. A single protocol
// gets one panel with a curve for each position, if these are few and may share a panel.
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
			if suffix != "" { // each curve gets its own colour, instead of the protocol's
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

// inGrid orders the panels of several measures. Each measure gets a row, or a column if it has too many panels.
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

// pointOf returns a point of a view, without its place.
func pointOf(e Estimate) Point {
	p := Point{Y: Number(e.Value), Low: Number(e.Low), High: Number(e.High), AtLeast: e.AtLeast}
	if e.AtLeast || !stats.IsFinite(e.High-e.Low) {
		p.Low, p.High = Number(math.NaN()), Number(math.NaN())
	}
	if math.IsInf(e.Value, 0) { // it has no place on an axis
		p.Y = Number(math.NaN())
	}
	p.Text = plainText(e)
	return p
}

// plainText returns the value of an estimate with three significant digits.
func plainText(e Estimate) string {
	e.Low, e.High = e.Value, e.Value
	return valueText(e)
}

// pointsOf yields the points that have a value.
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

// axisAround returns the y axis for the panels of a measure. It is logarithmic if the low values would disappear.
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
	case m.margin > 0: // what matters is the distance from 100
		return Axis{Label: label, Min: min(lowest, m.maxValue-m.margin), Max: m.maxValue}
	}
	return Axis{Label: label, Min: min(lowest, 0), Max: max(highest, 0)}
}

// rangeOf returns the lowest and the highest value. Without any, the lowest is above the highest.
func rangeOf(panels []Panel) (lowest, highest float64) {
	lowest, highest = math.Inf(1), math.Inf(-1)
	for p := range pointsOf(panels) {
		lowest, highest = min(lowest, float64(p.Y)), max(highest, float64(p.Y))
	}
	return lowest, highest
}
