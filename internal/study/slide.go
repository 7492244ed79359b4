package study

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/served"
	"quorumlab/internal/text/digits"
	"quorumlab/lab"
)

// Slide holds the text and panels of a study's figure. Unlike the tables, it describes settings in
// words instead of as name=value.
type Slide struct {
	Title    string // user-specified title, or ""
	Finding  string // the main finding, in one sentence
	Verdict  string // compares the protocols; empty for a single protocol, or if Finding does so
	Setup    string // one line that describes the setup, or two if there are many settings
	Warnings []string
	// Details contains the full findings, method and options, which do not fit in the figure
	// itself.
	Details string
	Panels  []Panel
	// Cause, if not nil, is an extra bar chart, such as a latency breakdown, that explains the
	// result shown in Panels.
	Cause *Panel
}

// Slide returns the contents of the study's main figure.
func (t *Table) Slide() Slide {
	f := t.headlineFinding()
	slide := t.newSlide(t.headline(f), "95 % CIs", strings.Join(append(t.Answer(), t.Caption()), "\n"))
	slide.Verdict = t.verdictLine()
	if t.anyEstimate(func(_ Measure, e Estimate) bool { return math.IsNaN(e.Value) || e.missing == infinite }) {
		slide.Warnings = append(slide.Warnings, "Some points have no valid value.")
	}
	if t.hidesFailedRequests() {
		slide.Warnings = append(slide.Warnings, "At some points, over 1 % of requests were rejected or received no response.")
	}
	if reasons := t.reasonsForBounds(); len(reasons) > 0 {
		slide.Warnings = append(slide.Warnings, lowerBoundWarning(reasons...))
	}
	for _, m := range t.plan.study.Measure {
		slide.Panels = append(slide.Panels, t.slidePanels(m, f)...)
	}
	if f != nil && t.plan.study.Why {
		slide.Cause = t.causePanel(f)
	}
	return slide
}

func (t *Table) newSlide(finding, intervals, details string) Slide {
	slide := Slide{Title: t.plan.study.Title, Finding: finding, Setup: t.setupLine(intervals), Details: details}
	if t.mismatchWarning() != "" {
		slide.Warnings = append(slide.Warnings, "The configurations of Raft and Paxos are not matched.")
	}
	if slices.ContainsFunc(t.plan.study.Protocols, func(p lab.Protocol) bool { return p.Name == lab.Alone.Name }) {
		slide.Warnings = append(slide.Warnings, "“"+lab.Alone.Family+"” has no replicas, and writes nothing to disk.")
	}
	if len(t.NoVerdict()) > 0 {
		slide.Warnings = append(slide.Warnings, "Some runs have no verdict.")
	}
	for _, w := range slices.Concat(t.ignoredWarnings(), t.allWarnings()) {
		if w.brief != "" {
			slide.Warnings = append(slide.Warnings, w.brief)
		}
	}
	return slide
}

func lowerBoundWarning(reasons ...string) string {
	return "“At least” (≥) is a lower bound, because " + strings.Join(reasons, ", or ") + "."
}

// isCurve reports whether the results are plotted as curves over Vary, rather than as bars.
func (t *Table) isCurve() bool {
	s := t.plan.study
	// With only two values, a line has no shape to show, whereas stacked bars can show the latency
	// components.
	if len(s.Vary.values) == 2 && s.Why && len(s.Formulas) == 0 {
		return false
	}
	return s.Vary.isNumeric() && len(s.Vary.values) > 1
}

// slidePanels returns the panels for metric m. There is one panel per value of By, or a single
// combined panel if the study has only one protocol.
func (t *Table) slidePanels(m Measure, f *finding) (panels []Panel) {
	s := t.plan.study
	for rows := range slices.Chunk(t.rowsOf(m), len(s.Vary.orOne())) {
		p := t.barPanel(rows, f)
		if t.isCurve() {
			p = Panel{X: t.xAxis(), Y: t.slideAxis(m), Curves: t.curves(rows, ""), Formulas: t.formulas(m), HasFinding: p.HasFinding}
			p.X.Label = withUnit(s.Vary.axisLabel(), s.Vary.unit)
			t.labelFinding(&p, rows, f)
		}
		t.markVerdicts(&p, rows)
		if by := s.By.phrase(rows[0].at.by); by != "" && len(t.Protocols) == 1 {
			p.nameCurves(by)
		} else {
			p.Heading = by
		}
		if len(t.Protocols) > 1 || len(panels) == 0 {
			panels = append(panels, p)
			continue
		}
		panels[0].Curves = append(panels[0].Curves, p.Curves...)
		panels[0].Controls = append(panels[0].Controls, p.Controls...)
		panels[0].HasFinding = panels[0].HasFinding || p.HasFinding
	}
	return panels
}

// labelFinding prints the values that the figure's title quotes next to their points on the chart,
// if those points are among the given rows.
func (t *Table) labelFinding(p *Panel, rows []Row, f *finding) {
	if f == nil {
		return
	}
	named := []side{f.subject}
	if f.kind != ofPoint {
		named = append(named, f.other)
	}
	for _, s := range named {
		if slices.ContainsFunc(rows, func(r Row) bool { return r.index == s.row.index }) {
			p.Curves[s.protocol].label(s.row.at.vary.number, s.row.Measure, s.estimate().asShown(s.row.Measure), t.digitsOf(s.row.Measure))
		}
	}
}

// label annotates the curve with the value of e at x.
func (c *Curve) label(x float64, m Measure, e Estimate, count digits.Count) {
	text := numberOf(m, e, count)
	if e.AtLeast {
		text = "≥ " + text
	}
	c.Labelled = append(c.Labelled, Point{X: x, Y: Number(e.Value), Text: text})
}

func (p *Panel) nameCurves(name string) {
	p.Curves[0].Name = name
	for i := range p.Controls {
		p.Controls[i].Curves[0].Name = name
	}
}

func (t *Table) slideAxis(m Measure) Axis {
	axis := t.yAxis(m)
	axis.Label = inWords(m, axis.Label)
	if threshold, ok := strings.CutPrefix(m.name, Availability.name); ok && !m.isCustom {
		threshold = cmp.Or(strings.TrimPrefix(threshold, "-"), served.DefaultOutage.String())
		axis.Label = "availability: time outside outages of " + spaced(threshold) + " or more (%)"
	}
	// With a linear x axis, a logarithmic y axis would make a linear relationship look curved, so
	// use it only if the range is very wide.
	const widestLinear = 300
	if axis.Log && !t.xAxis().Log && axis.Max < widestLinear*axis.Min {
		axis.Log = false
		axis.Min = 0
	}
	return axis
}

// barPanel returns a bar chart with one group of bars per row. If f describes one of the rows, the
// chart also shows the control experiments that support f.
func (t *Table) barPanel(rows []Row, f *finding) Panel {
	s, m := t.plan.study, rows[0].Measure
	p := Panel{X: Axis{Label: s.Vary.axisLabel()}, Y: t.slideAxis(m), Curves: make([]Curve, len(t.Protocols))}
	if s.Vary.name == faultsName && !s.Vary.isNumeric() { // the fault names are self-explanatory
		p.X.Label = ""
	}
	for place, row := range rows {
		p.X.Names = append(p.X.Names, s.Vary.words(row.at.vary))
		for protocol, c := range t.curves(rows[place:place+1], "") {
			c.Points[0].X = float64(place)
			c.Points = slices.Concat(p.Curves[protocol].Points, c.Points)
			p.Curves[protocol] = c
		}
		if f != nil && row.index == f.subject.row.index {
			p.HasFinding = true
			p.Controls = t.controlsAt(f, place)
		}
	}
	return p
}

// shownProofs returns the control experiments to draw as extra bars. It returns nil if f describes
// the effect of a varied setting, because an extra bar could be mistaken for another value of that
// setting.
func (f *finding) shownProofs() [][]controlled {
	if f.kind == ofCurve {
		return nil
	}
	return f.proofs()
}

// controlsAt returns the bars for the control experiments that support f. They are assigned the x
// position place, which is that of the measurement that they repeat.
func (t *Table) controlsAt(f *finding, place int) (controls []Control) {
	for _, points := range f.shownProofs() {
		control := Control{Label: displayName(points[0].control)}
		for _, c := range points {
			point := t.controlPoint(c, place)
			point.X = float64(place)
			if c.original.row.Measure.hasBars() {
				point.Parts = c.breakdown.timeParts()
			}
			curve := t.newCurve(c.original.protocol, "")
			curve.Points = []Point{point}
			control.Curves = append(control.Curves, curve)
		}
		controls = append(controls, control)
	}
	return controls
}

// causePanel returns a bar chart that explains a finding, or nil if none is needed. For throughput,
// it shows resource utilisation. Otherwise, it shows the latency components and control
// experiments, which a line chart cannot display.
func (t *Table) causePanel(f *finding) *Panel {
	s, m := t.plan.study, f.subject.row.Measure
	if m.hasLimit() && (len(f.shownProofs()) == 0 || !t.isCurve()) {
		return t.busyPanel(f.limited())
	}
	if !t.isCurve() || !m.hasBars() && len(f.shownProofs()) == 0 {
		return nil
	}
	rows := slices.DeleteFunc(slices.Clone(t.rowsOf(m)), func(r Row) bool { return r.By != f.subject.row.By })
	slices.SortStableFunc(rows, func(a, b Row) int { return byNumber(a.at.vary, b.at.vary) })
	contrast := rows[0] // show bars for only two values, because the line chart already shows them all
	if f.kind == ofCurve && f.other.row.By == contrast.By {
		contrast = f.other.row
	}
	rows = slices.DeleteFunc(rows, func(r Row) bool { return r.index != f.subject.row.index && r.index != contrast.index })
	p := t.barPanel(rows, f)
	p.X.Label = "" // the line chart already labels this axis
	for i, row := range rows {
		p.X.Names[i] = s.Vary.phrase(row.at.vary)
	}
	if m.hasBars() && m.unit == "ms" {
		p.Y.Label = "time by component (ms)"
	}
	p.Heading = s.By.phrase(f.subject.row.at.by)
	return &p
}

// limited returns the data point whose bottleneck the report should name for a throughput result.
// If f compares two values of a setting, this is the one with the higher throughput.
func (f *finding) limited() side {
	if f.kind == ofCurve {
		return f.other
	}
	return f.subject
}

// busyPanel returns a bar chart of resource utilisation at a position, or nil if every resource is
// nearly idle.
func (t *Table) busyPanel(at side) *Panel {
	const visible = 5 // minimum utilisation to show, in percent
	p := Panel{Heading: t.where(at.row.at), X: Axis{Label: "resource"}, Y: Axis{Label: "utilisation (%)"}, HasFinding: true}
	for protocol := range t.Protocols {
		for _, share := range t.busyShares(at.row, protocol) {
			if share.Percent >= visible && !slices.Contains(p.X.Names, share.Resource) {
				p.X.Names = append(p.X.Names, share.Resource)
			}
		}
	}
	if len(p.X.Names) == 0 {
		return nil
	}
	for protocol := range t.Protocols {
		c := t.newCurve(protocol, "")
		for _, share := range t.busyShares(at.row, protocol) {
			if place := slices.Index(p.X.Names, share.Resource); place >= 0 {
				c.Points = append(c.Points, Point{X: float64(place), Y: share.Percent, Low: share.Percent, High: share.Percent})
			}
		}
		p.Curves = append(p.Curves, c)
	}
	return &p
}
