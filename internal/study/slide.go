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

// Slide has what a figure of a study says and shows. Unlike the tables, it uses words instead of name=value.
type Slide struct {
	Title    string // the user's, or empty
	Finding  string // one sentence
	Verdict  string // how the protocols compare; empty if there is one, or if the Finding says it
	Setup    string // one line, or two if the user has set too much for one
	Warnings []string
	// Details are the answer, the method and the options, for which the picture has no room.
	Details string
	Panels  []Panel
	// Cause says where the finding's number comes from, if the Panels can't show that. It may be nil.
	Cause *Panel
}

// Slide returns the figure of the means.
func (t *Table) Slide() Slide {
	f := t.headlineFinding()
	slide := t.newSlide(t.headline(f), "95 % intervals", strings.Join(append(t.Answer(), t.Caption()), "\n"))
	slide.Verdict = t.verdictLine()
	if t.anyEstimate(func(_ Measure, e Estimate) bool { return math.IsNaN(e.Value) || e.missing == infinite }) {
		slide.Warnings = append(slide.Warnings, "Some points have no valid number.")
	}
	if t.hidesFailedRequests() {
		slide.Warnings = append(slide.Warnings, "At some points, over 1 % of the requests were refused or got no answer.")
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
		slide.Warnings = append(slide.Warnings, "Raft and Paxos are not on equal terms.")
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

// isCurve reports whether the values of Vary lie on an axis. Other values get bars.
func (t *Table) isCurve() bool {
	s := t.plan.study
	if len(s.Vary.values) == 2 && s.Why && len(s.Formulas) == 0 { // two points have no knee, and bars have room for parts
		return false
	}
	return s.Vary.isNumeric() && len(s.Vary.values) > 1
}

// slidePanels returns the panels of a measure: one for each value of By, or with a single protocol, one for all.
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

// labelFinding puts the numbers of a finding beside their points, if these are in some rows.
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

// label puts the number of an estimate beside the curve, at an X.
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
		axis.Label = "availability: share of the run outside outages of " + spaced(threshold) + " or more (%)"
	}
	// Over a linear x axis, a logarithmic one would bend a straight line, so only a very wide span gets it.
	const widestLinear = 300
	if axis.Log && !t.xAxis().Log && axis.Max < widestLinear*axis.Min {
		axis.Log = false
		axis.Min = 0
	}
	return axis
}

// barPanel returns a panel with a name for each of some rows, and the controls of a finding among them.
func (t *Table) barPanel(rows []Row, f *finding) Panel {
	s, m := t.plan.study, rows[0].Measure
	p := Panel{X: Axis{Label: s.Vary.axisLabel()}, Y: t.slideAxis(m), Curves: make([]Curve, len(t.Protocols))}
	if s.Vary.name == faultsName && !s.Vary.isNumeric() { // the names say it all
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

// shownProofs returns the experiments that get bars. Beside the values of a variable that the finding is about, a
// bar without a fault would be taken for one more value.
func (f *finding) shownProofs() [][]controlled {
	if f.kind == ofCurve {
		return nil
	}
	return f.proofs()
}

// controlsAt returns the experiments that prove a finding, whose subject is at a place among bars.
func (t *Table) controlsAt(f *finding, place int) (controls []Control) {
	for _, points := range f.shownProofs() {
		control := Control{Label: points[0].control}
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

// causePanel returns the bars that explain a finding: how busy the resources are at the highest throughput, or else
// the parts and controls for which a curve has no place.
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
	contrast := rows[0] // bars for all values would only repeat the curve
	if f.kind == ofCurve && f.other.row.By == contrast.By {
		contrast = f.other.row
	}
	rows = slices.DeleteFunc(rows, func(r Row) bool { return r.index != f.subject.row.index && r.index != contrast.index })
	p := t.barPanel(rows, f)
	p.X.Label = "" // it is below the curve
	for i, row := range rows {
		p.X.Names[i] = s.Vary.phrase(row.at.vary)
	}
	if m.hasBars() && m.unit == "ms" {
		p.Y.Label = "where the time goes (ms)"
	}
	p.Heading = s.By.phrase(f.subject.row.at.by)
	return &p
}

// limited returns the point whose limit a finding about throughput names.
func (f *finding) limited() side {
	if f.kind == ofCurve {
		return f.other
	}
	return f.subject
}

// busyPanel returns a bar for each resource that is busy at a point, or nil.
func (t *Table) busyPanel(at side) *Panel {
	const visible = 5 // percent
	p := Panel{Heading: t.where(at.row.at), X: Axis{Label: "resource"}, Y: Axis{Label: "time in which it is busy (%)"}, HasFinding: true}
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
