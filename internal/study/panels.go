package study

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Panel is a pair of axes with its curves. Package comparison and the player both draw from it, so their
// figures agree.
type Panel struct {
	Heading  string    `json:"heading"`
	X        Axis      `json:"x"`
	Y        Axis      `json:"y"`
	Curves   []Curve   `json:"curves"`
	Formulas []Curve   `json:"formulas"`
	Shades   []Shade   `json:"shades,omitempty"` // of a timeline
	Controls []Control `json:"controls,omitempty"`
	// HasFinding means that the finding of a Slide is about this panel.
	HasFinding bool `json:"-"`
	// Key says what the names of the curves of a Slide are, if these are values.
	Key string `json:"-"`

	by int // the index of its value of By
}

// Axis is an axis of a panel.
type Axis struct {
	Label string `json:"label"`
	Unit  string `json:"unit,omitempty"` // of the Ticks of a variable
	Log   bool   `json:"log"`
	// Min and Max enclose the data.
	Min float64 `json:"min"`
	Max float64 `json:"max"`
	// Ticks are the values of the variable. If these are no numbers, Names has them, for the places 0, 1, 2, ...
	Ticks []float64 `json:"ticks"`
	Names []string  `json:"names"`
	// Labels replace the numbers of the Ticks, on an axis of percentiles.
	Labels []string `json:"labels,omitempty"`
}

// Curve has points in ascending order of X.
type Curve struct {
	Name     string  `json:"name"`
	Protocol string  `json:"protocol"` // as links have it; empty for a formula
	Points   []Point `json:"points"`
	// Labelled are the points that the finding of a Slide names. Their Text is the number.
	Labelled []Point `json:"-"`
}

// Point is an estimate at a place. Its numbers are NaN if there is none.
type Point struct {
	X       float64 `json:"x"`
	Y       Number  `json:"y"`
	Low     Number  `json:"low"`
	High    Number  `json:"high"`
	AtLeast bool    `json:"atLeast"`
	// Overloaded points have no Y if their measure is a mean.
	Overloaded bool   `json:"overloaded"`
	Text       string `json:"text"` // as the table has it
	// Name has the protocol and the values of the variables, in a panel of means.
	Name string `json:"name,omitempty"`
	// Settings are the values of the variables that are settings, as lab.Scenario.With takes them.
	Settings []string `json:"settings"`
	// Seed is that of the run which has this value, in a distribution over the runs.
	Seed uint64 `json:"seed,omitempty"`

	// ID is for [Table.Example].
	ID int `json:"id"`
	// Parts add up to Y. Only the times of a study with Why have them.
	Parts []TimePart `json:"parts,omitempty"`
	// Limit names what limits the throughput, in a study with Why.
	Limit string `json:"limit,omitempty"`
	// Busy has the resources of such a point.
	Busy []BusyShare `json:"busy,omitempty"`
	// Verdict compares the point of a Slide with that of the first protocol. It may be empty.
	Verdict Verdict `json:"-"`
}

// Title returns the title of the study, or else says what it measures.
func (t *Table) Title() string {
	s := t.plan.study
	if s.Title != "" {
		return s.Title
	}
	title := list(t.Protocols)
	if s.Vary.isSet() {
		title += ", by " + s.Vary.label
	}
	if s.Scenario.Name != "" { // its title may no longer be true with other settings
		title += ", in " + s.Scenario.Name
	}
	return title
}

// maxPanels is how many panels a figure can show before their text gets too small.
const maxPanels = 2 * panelsInRow

const panelsInRow = 3

// Panels lays the results out. Each measure has a panel. The values of a second variable get panels of
// their own if there are several protocols and enough room, and otherwise curves.
func (t *Table) Panels() (panels []Panel) {
	s := t.plan.study
	values := len(s.Vary.orOne())
	separate := len(t.Protocols) > 1 && len(s.Measure)*len(s.By.orOne()) <= maxPanels
	for _, m := range s.Measure {
		shared := Panel{X: t.xAxis(), Y: t.yAxis(m), Formulas: t.formulas(m)}
		together := shared
		for rows := range slices.Chunk(t.rowsOf(m), values) {
			var by string
			if s.By.isSet() {
				by = s.By.assignment(rows[0].at.by)
			}
			if separate {
				own := shared
				own.Heading = by
				own.by = s.By.index(rows[0].By)
				own.Curves = t.curves(rows, "")
				t.addControls(&own, rows, "")
				panels = append(panels, own)
			} else {
				together.Curves = append(together.Curves, t.curves(rows, by)...)
				t.addControls(&together, rows, by)
			}
		}
		if !separate {
			panels = append(panels, together)
		}
	}
	if separate && len(s.Measure) == panelsInRow { // each value of By gets a row
		slices.SortStableFunc(panels, func(a, b Panel) int { return a.by - b.by })
	}
	return panels
}

// curves returns a curve for each protocol, through rows with all values of Vary.
func (t *Table) curves(rows []Row, by string) (curves []Curve) {
	for protocol := range t.Protocols {
		c := t.newCurve(protocol, by)
		for i, row := range rows {
			point := t.pointAt(row, i, row.Estimates[protocol])
			point.Name = t.pointName(row.at, protocol)
			point.Busy = t.busyShares(row, protocol)
			t.explainPoint(&point, row, protocol)
			c.Points = append(c.Points, point)
		}
		slices.SortStableFunc(c.Points, func(a, b Point) int { return cmp.Compare(a.X, b.X) })
		curves = append(curves, c)
	}
	return curves
}

// pointAt returns the point of an estimate, in the row with a place among the values of Vary.
func (t *Table) pointAt(row Row, place int, e Estimate) Point {
	s := t.plan.study
	point := Point{
		X: float64(place), Y: Number(e.Value), Low: Number(e.Low), High: Number(e.High), AtLeast: e.AtLeast,
		Overloaded: e.Overloaded, Text: e.String(), Settings: s.settingsAt(row.at.vary, row.at.by),
	}
	if math.IsInf(e.Value, 0) {
		point.Y = Number(math.NaN())
	}
	if e.AtLeast || math.IsInf(e.Value, 0) { // an interval would promise an upper end
		point.Low, point.High = point.Y, point.Y
	}
	if s.Vary.isNumeric() {
		point.X = row.at.vary.number
	}
	return point
}

func (t *Table) pointName(at position, protocol int) string {
	s := t.plan.study
	words := []string{t.Protocols[protocol]}
	if s.Vary.isSet() {
		words = append(words, s.Vary.assignment(at.vary))
	}
	if s.By.isSet() {
		words = append(words, s.By.assignment(at.by))
	}
	return strings.Join(words, ", ")
}

// newCurve returns the curve of a protocol, without points. The suffix tells it from the protocol's other curves.
func (t *Table) newCurve(protocol int, suffix string) Curve {
	name := t.Protocols[protocol]
	if t.plan.isQueue && len(t.Protocols) == 1 { // the curve is about the queue, not about what replicates it
		name = t.worded("queue on ") + name
	}
	return Curve{Name: strings.TrimSuffix(name+", "+suffix, ", "), Protocol: t.plan.study.Protocols[protocol].Name}
}

func (t *Table) xAxis() Axis {
	v := t.plan.study.Vary
	if !v.isNumeric() {
		axis := Axis{Label: v.label, Max: float64(len(v.orOne()) - 1)}
		for _, one := range v.orOne() {
			axis.Names = append(axis.Names, v.show(one))
		}
		return axis
	}
	axis := Axis{Label: withUnit(v.label, v.unit), Unit: v.unit}
	for _, one := range v.values {
		axis.Ticks = append(axis.Ticks, one.number)
	}
	slices.Sort(axis.Ticks)
	axis.Min, axis.Max = axis.Ticks[0], axis.Ticks[len(axis.Ticks)-1]
	axis.Log = isGeometric(axis.Ticks)
	return axis
}

// isGeometric reports whether ascending values span a factor of ten, and are more evenly spaced on a
// logarithmic axis than on a linear one.
func isGeometric(values []float64) bool {
	first, last := values[0], values[len(values)-1]
	if first <= 0 || last < 10*first || len(values) < 3 {
		return false
	}
	linear, logarithmic := 0.0, 0.0 // the largest step, as a share of the axis
	for i, v := range values[1:] {
		linear = max(linear, (v-values[i])/(last-first))
		logarithmic = max(logarithmic, math.Log(v/values[i])/math.Log(last/first))
	}
	return logarithmic < linear
}

// logarithmicSpan is the factor between the lowest and the highest value from which the lowest would
// disappear on a linear axis.
const logarithmicSpan = 30

// yAxis returns the axis that all panels of a measure share.
func (t *Table) yAxis(m Measure) Axis {
	var values, ends []float64
	for _, row := range t.rowsOf(m) {
		for _, e := range row.Estimates {
			switch {
			case math.IsNaN(e.Value) || math.IsInf(e.Value, 0):
				continue
			case e.AtLeast:
				ends = append(ends, e.Value)
			default:
				ends = append(ends, e.Low, e.High)
			}
			values = append(values, e.Value)
		}
	}
	axis := Axis{Label: withUnit(t.labelOf(m), t.unitOf(m))}
	if m.unit == "ms" && !m.isLatency && m.name != ConfirmTime.name { // "longest" could be read as the longest of all runs
		axis.Label = withUnit(t.labelOf(m)+", mean of the runs", m.unit)
	}
	if len(values) == 0 {
		return axis
	}
	lowest, highest := slices.Min(values), slices.Max(values)
	axis.Log = m.maxValue == 0 && lowest > 0 && highest >= logarithmicSpan*lowest
	// One wide interval must not flatten the curves.
	ends = append(ends, t.predictions(m)...)
	axis.Min, axis.Max = min(lowest, slices.Min(ends)), max(highest, min(slices.Max(ends), 2*highest))
	if lowest <= 0 || !t.plan.study.Vary.isNumeric() { // rare events, signed numbers and error bars need their whole interval
		axis.Max = max(highest, slices.Max(ends))
	}
	switch {
	case axis.Log:
		axis.Min = max(axis.Min, lowest/2)
	case m.margin > 0: // what matters is the distance from 100
		axis.Min, axis.Max = min(axis.Min, m.maxValue-m.margin), m.maxValue
	default:
		axis.Min = min(axis.Min, 0)
	}
	return axis
}

// predictions returns what the formulas of a measure give, where that is finite.
func (t *Table) predictions(m Measure) (all []float64) {
	for _, formula := range t.formulas(m) {
		for _, p := range formula.Points {
			all = append(all, float64(p.Y))
		}
	}
	return all
}

// formulas returns the lines of a measure's formulas. They are smooth, unless the variable is a count.
func (t *Table) formulas(m Measure) (curves []Curve) {
	for _, f := range t.plan.study.Formulas {
		if f.Measure.name != m.name {
			continue
		}
		c := Curve{Name: cmp.Or(f.Name, "formula")}
		for _, x := range t.formulaXs() {
			if y := Number(f.At(x)); y.text() != "" {
				c.Points = append(c.Points, Point{X: x, Y: y, Low: y, High: y})
			}
		}
		curves = append(curves, c)
	}
	return curves
}

func (t *Table) formulaXs() []float64 {
	const steps = 60
	axis := t.xAxis()
	if t.plan.study.Vary.counts {
		return axis.Ticks
	}
	var places []float64
	for step := range steps + 1 {
		share := float64(step) / steps
		if axis.Log {
			places = append(places, axis.Min*math.Pow(axis.Max/axis.Min, share))
		} else {
			places = append(places, axis.Min+(axis.Max-axis.Min)*share)
		}
	}
	return places
}
