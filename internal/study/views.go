package study

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/measure/stats"
	"quorumlab/internal/text/chartcsv"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/table"
)

// View is an additional figure that shows more detail than the main figure: either a distribution
// or a timeline.
type View struct {
	Name    string  `json:"name"` // "distribution", "timeline" or "cdf"
	Panels  []Panel `json:"panels"`
	Caption string  `json:"caption"`
}

// Values of View.Name.
const (
	distributionView = "distribution"
	timelineView     = "timeline"
	CDFView          = "cdf"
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
		views = append(views, t.view(timelineView, t.timelinePanels(), append(t.timelineMethod(), t.timelineNotes()...)))
	}
	if m, ok := t.plan.study.latencyMeasure(); ok && t.plan.study.Distribution {
		views = append(views, t.cdfView(m))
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
	p := Point{Y: Number(e.Value), Low: Number(e.Low), High: Number(e.High), AtLeast: e.AtLeast, NoUpperBound: e.hasOpenInterval()}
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

// pointName identifies a data point in JSON output.
type pointName struct {
	Settings map[string]string `json:"settings"`
	Protocol string            `json:"protocol"`

	at position
}

// pointNames returns the names of all data points, ordered by position and then by protocol.
func (t *Table) pointNames() (all []pointName) {
	for _, at := range t.plan.positions {
		settings := make(map[string]string)
		for i, v := range t.variables() {
			settings[v.name] = []string{at.vary.text, at.by.text}[i]
		}
		for _, protocol := range t.Protocols {
			all = append(all, pointName{settings, protocol, at})
		}
	}
	return all
}

// distributionRecord is the JSON summary of a distribution.
type distributionRecord struct {
	pointName
	Measure     string       `json:"measure"`
	Unit        string       `json:"unit"`
	Over        string       `json:"over"` // "runs", "operations" or "messages"
	Count       int          `json:"count"`
	Percentiles []percentile `json:"percentiles"`
}

type percentile struct {
	Percent float64 `json:"percent"`
	Value   Number  `json:"value"`
	Low     Number  `json:"low"`
	High    Number  `json:"high"`
	AtLeast bool    `json:"atLeast"`

	NoUpperBound bool `json:"noUpperBound,omitempty"`

	text string
}

func (p percentile) name() string {
	switch p.Percent {
	case 0:
		return "min"
	case 100:
		return "max"
	}
	return Percentile(p.Percent).name
}

func (t *Table) distributionRecords(m Measure) (all []distributionRecord) {
	over, percents := "runs", []float64{0, 10, 50, 90, 100}
	if m.isLatency {
		over, percents = t.jobs(), []float64{50, 90, 99, 99.9, 100}
	}
	for i, name := range t.pointNames() {
		d := t.distributionAt(m, i/len(t.Protocols), i%len(t.Protocols))
		r := distributionRecord{pointName: name, Measure: m.name, Unit: t.unitOf(m), Over: over, Count: len(d.sorted)}
		for _, percent := range percents {
			e := d.quantile(percent / 100)
			p := pointOf(e)
			if p.NoUpperBound { // unlike a band, a record can contain an open interval
				p.Low = Number(e.Low)
			}
			if !stats.IsFinite(float64(p.Y)) && p.Text != infinite {
				p.Text = "-"
			}
			r.Percentiles = append(r.Percentiles, percentile{percent, p.Y, p.Low, p.High, p.AtLeast, p.NoUpperBound, p.Text})
		}
		all = append(all, r)
	}
	return all
}

// distributionHasOpenInterval reports whether a distribution's table marks any percentile as having no
// upper confidence bound.
func (t *Table) distributionHasOpenInterval() bool {
	if !t.plan.study.Distribution {
		return false
	}
	for _, m := range t.plan.study.distributed() {
		for _, r := range t.distributionRecords(m) {
			if slices.ContainsFunc(r.Percentiles, func(p percentile) bool { return p.NoUpperBound }) {
				return true
			}
		}
	}
	return false
}

// addViews adds the summaries of the distributions and timelines to the fields of a JSON object.
func (t *Table) addViews(fields map[string]any) map[string]any {
	s := t.plan.study
	if s.Distribution {
		var all []distributionRecord
		for _, m := range s.distributed() {
			all = append(all, t.distributionRecords(m)...)
		}
		fields["distributions"] = all
	}
	if s.Timeline {
		fields["timelines"] = append([]timelineRecord{}, t.timelineRecords()...)
	}
	return fields
}

// viewTables returns a table for each distribution, followed by the timeline's tables.
func (t *Table) viewTables() (tables []string) {
	s := t.plan.study
	if s.Distribution {
		for _, m := range s.distributed() {
			tables = append(tables, t.distributionTable(m))
		}
	}
	if s.Timeline {
		tables = append(tables, t.timelineTables()...)
	}
	return tables
}

func (t *Table) distributionTable(m Measure) string {
	records := t.distributionRecords(m)
	var columns []string
	for _, p := range records[0].Percentiles {
		columns = append(columns, p.name())
	}
	rows := t.tableOfPoints(columns...)
	for _, r := range records {
		cells := t.cellsOf(r.pointName)
		for _, p := range r.Percentiles {
			cells = append(cells, p.text)
		}
		rows.Add(cells...)
	}
	return fmt.Sprintf("%s, distribution across %s\n%s", withUnit(t.labelOf(m), t.unitOf(m)), records[0].Over, rows)
}

// tableOfPoints returns an empty table whose headings are the variables, the protocol, and then the
// given columns. Use cellsOf to fill in the leading cells of each row.
func (t *Table) tableOfPoints(columns ...string) *table.Table {
	return t.emptyTable(append([]string{"protocol"}, columns...)...)
}

func (t *Table) cellsOf(p pointName) []any {
	return append(t.valueCells(Row{at: p.at}), p.Protocol)
}

// RunsCSV returns the per-run results in CSV format, with one row per run and one column per
// metric. Percentiles are computed from each run's own operations. The "at least" column lists the
// metrics whose values are only lower bounds. A timeline adds each run's recovery time.
func (t *Table) RunsCSV() []byte {
	s := t.plan.study
	heading := collect(t.variables(), Variable.csvHeading)
	heading = append(heading, "protocol", "seed")
	for _, m := range s.Measure {
		heading = append(heading, chartcsv.Text(withUnit(m.name, t.unitOf(m))))
	}
	lines := [][]string{slices.Concat(heading, []string{"at least", "left out"}, t.recoveryHeadings())}
	for i, name := range t.pointNames() {
		position, protocol := i/len(t.Protocols), i%len(t.Protocols)
		whyAll := t.whyExcluded(position, protocol)
		valid, _ := t.validRuns(position, protocol)
		isWithheld := make([]bool, len(s.Measure))
		for m := range s.Measure {
			isWithheld[m] = isTooSparse(valid, m)
		}
		for seed, o := range t.outcomesAt(position, protocol) {
			var line []string
			for _, v := range t.variables() {
				line = append(line, chartcsv.Text(name.Settings[v.name]))
			}
			line = append(line, chartcsv.Text(name.Protocol), strconv.FormatUint(t.plan.seedOf(seed, protocol), 10))
			why := whyAll
			if why == "" && o.missesLeader {
				why = faultsMissed
			}
			lines = append(lines, slices.Concat(line, o.cells(s.Measure, isWithheld), []string{why}, t.recoveryCells(i, o)))
		}
	}
	return chartcsv.Table(lines)
}

// cells returns a CSV cell for the value of each metric, followed by a cell that lists the metrics
// whose values are lower bounds. The cell of a withheld metric is empty.
func (o *outcome) cells(measures []Measure, isWithheld []bool) (cells []string) {
	var bounds []string
	for i, m := range measures {
		read := o.reading(m, i)
		if isWithheld[i] {
			read = noReading()
		}
		text := Number(read.value).text()
		if math.IsInf(read.value, 0) {
			text = strings.TrimPrefix(fmt.Sprint(read.value), "+")
		}
		cells = append(cells, text)
		if read.atLeast {
			bounds = append(bounds, m.name)
		}
	}
	return append(cells, chartcsv.Text(strings.Join(bounds, "; ")))
}

// CSV returns the view's data in CSV format, with one row per point. The x column holds the
// percentile for a distribution, the latency for a CDF, and the midpoint of the bin for a timeline.
func (v View) CSV() []byte {
	var points []chartcsv.Point
	for _, panel := range v.Panels {
		for _, c := range panel.Curves {
			for _, p := range c.Points {
				points = append(points, chartcsv.Point{
					Panel: panel.Heading, Curve: c.Name, AtLeast: p.AtLeast,
					X: chartcsv.Value{Axis: panel.X.Label, Number: panel.X.Shown(p.X), Low: math.NaN(), High: math.NaN()},
					Y: chartcsv.Value{Axis: panel.Y.Label, Number: float64(p.Y), Low: float64(p.Low), High: float64(p.High)},
				})
			}
		}
	}
	return chartcsv.Encode("panel", points)
}
