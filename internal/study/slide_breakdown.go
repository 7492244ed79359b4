package study

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/text/names"
)

const breakdownName = "breakdown"

// Breakdowns returns a slide that explains the result for each metric, if Study.Why is set. It
// returns nil if the main slide already shows the explanation.
func (t *Table) Breakdowns() (slides []Slide) {
	s := t.plan.study
	if !s.Why || t.isOwnBreakdown() {
		return nil
	}
	for _, m := range s.Measure {
		f := t.findingOf(m)
		if f == nil {
			continue
		}
		slide, ok := t.breakdownSlide(f)
		if !ok {
			continue
		}
		slide.Name = breakdownName
		if len(slides) > 0 {
			slide.Name += "-" + names.File(m.name, "-")
		}
		slides = append(slides, slide)
	}
	return slides
}

// isOwnBreakdown reports whether the main slide consists of a single chart of stacked bars.
func (t *Table) isOwnBreakdown() bool {
	s := t.plan.study
	return s.Why && !t.isCurve() && !s.By.isSet() && len(s.Measure) == 1 && s.Measure[0].hasBars()
}

// breakdownSlide returns the slide that explains f with latency components, control experiments or
// resource utilisation. It reports false if there is nothing to show.
func (t *Table) breakdownSlide(f *finding) (Slide, bool) {
	m, hasControls := f.subject.row.Measure, len(f.shownProofs()) > 0
	if m.hasLimit() && !hasControls {
		return t.utilisationSlide(f)
	}
	if !hasControls && (!m.hasBars() || f.subject.breakdown().mean == nil) {
		return Slide{}, false
	}
	rows := t.breakdownRows(f)
	p := t.barPanel(rows)
	p.Heading = setup.WithoutArticle(t.plan.study.By.phrase(f.subject.row.at.by))
	t.addReruns(&p, rows, f)
	subjects := t.subjectsOfKind(breakdownName, []Measure{m})
	if !m.hasBars() {
		subjects = t.subjects("control experiment for %s", []Measure{m})
	}
	var variables []Variable
	if len(rows) > 1 {
		variables = []Variable{t.plan.study.Vary}
	}
	slide := t.resultSlide(t.titleBy(variables, subjects), t.breakdownStatement(f, rows), []Panel{p})
	slide.Warnings = append(slide.Warnings, t.breakdownWarnings(m)...)
	return slide, true
}

// gapStartNote explains why a response gap contains less failure detection than the time without a leader
// does, especially at a low request rate.
const gapStartNote = "A response gap starts with the first unanswered request, so it omits any earlier failure detection."

// gapStart is like gapStartNote, but allows for a queue, whose gaps also include stalled consumers.
func (t *Table) gapStart() string {
	if t.plan.isQueue {
		return "A response gap starts with the first unanswered request or stalled message, so it omits any earlier failure detection."
	}
	return gapStartNote
}

// breakdownWarnings returns the warnings for a slide whose stacked bars show the components of m.
func (t *Table) breakdownWarnings(m Measure) []string {
	if m.isOfGaps && m.hasBars() {
		return []string{t.gapStart()}
	}
	return nil
}

// breakdownRows returns the rows to draw as stacked bars. If the curve has too many rows, it keeps
// only the row that f describes and one to contrast it with.
func (t *Table) breakdownRows(f *finding) []Row {
	const maxBars = 10
	rows := t.inAxisOrder(t.rowsOf(f.subject.row.Measure))[max(0, t.plan.study.By.index(f.subject.row.By))]
	if len(rows)*len(t.Protocols)+len(slices.Concat(f.shownProofs()...)) <= maxBars {
		return rows
	}
	contrast := rows[0]
	switch {
	case f.kind == ofCurve && f.other.row.By == contrast.By:
		contrast = f.other.row
	case contrast.index == f.subject.row.index:
		contrast = rows[len(rows)-1]
	}
	return slices.DeleteFunc(rows, func(r Row) bool { return r.index != f.subject.row.index && r.index != contrast.index })
}

// breakdownStatement states the confirmed cause of f, or else describes the component that contributes
// most to f in the given rows.
func (t *Table) breakdownStatement(f *finding, rows []Row) statement {
	if f.isExplainedByRule() {
		return t.describeCause(f)
	}
	m, claims := f.subject.row.Measure, f.claims
	if len(claims) == 0 || claims[0].Value <= 0 {
		claims = largestPart(f.subject.breakdown().mean, nil)
	}
	if len(claims) == 0 || !m.hasBars() {
		return t.describe(series{noun: t.noun(m), rows: rows})
	}
	part := claims[0].part
	noun := strings.Replace("time spent on "+part.Phrase(), "on waiting ", "waiting ", 1)
	if m.clips(part) {
		noun = part.Phrase() + " within the gap"
	}
	return t.describe(t.derived(noun, m, func(position, protocol int) Estimate {
		s := side{t.rowsOf(m)[position], protocol}
		if s.breakdown().mean == nil || !slices.ContainsFunc(rows, func(r Row) bool { return r.index == s.row.index }) {
			return noEstimate()
		}
		e := s.breakdown().estimate(part)
		e.excluded = s.estimate().excluded
		return e
	}))
}

// isExplainedByRule reports whether changing a protocol rule removed the difference between two
// protocols. Removing a fault may do so too, but a fault that both protocols suffer does not explain
// why they differ.
func (f *finding) isExplainedByRule() bool {
	return f.explained != nil && f.explained.subject.rules != 0
}

// shownProofs returns the control experiments to draw as extra bars: a changed rule, or the removal
// of one fault among multiple. It returns nil if f describes the effect of a varied setting, because
// an extra bar could be mistaken for another value of that setting.
func (f *finding) shownProofs() [][]controlled {
	if f.isExplainedByRule() {
		return f.proofs()
	}
	if f.kind != ofPoint || f.withoutFaults == nil {
		return nil
	}
	return slices.DeleteFunc(f.proofs(), func(c []controlled) bool { return c[0].control == f.withoutFaults.control })
}

// addReruns adds the control experiments that support f to a bar chart of the given rows.
func (t *Table) addReruns(p *Panel, rows []Row, f *finding) {
	place := slices.IndexFunc(rows, func(r Row) bool { return r.index == f.subject.row.index })
	for _, points := range f.shownProofs() {
		control := Control{Label: points[0].controlText()}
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
		p.Controls = append(p.Controls, control)
	}
}

// utilisationSlide returns a slide that shows the bottleneck of a throughput result.
func (t *Table) utilisationSlide(f *finding) (Slide, bool) {
	shown := t.pointsByBottleneck(f)
	resources := t.busyResources(shown)
	if len(resources) == 0 {
		return Slide{}, false
	}
	var panels []Panel
	for _, at := range shown {
		panels = append(panels, t.busyPanel(at, resources))
	}
	at := shown[0]
	sentence := fmt.Sprintf("%s%s is limited by %s", t.at(at.row.at), t.measureOf(at), t.loadAt(at).limit())
	title := t.fitTitle([]string{"utilisation of resources on the critical path"}, []string{""})
	slide := t.resultSlide(title, statement{subtitle: setup.Capitalised(sentence)}, panels)
	sharesSyncs := func(s side) bool {
		_, disks := t.loadAt(s).bottlenecks()
		return len(disks) > 0
	}
	if slices.ContainsFunc(shown, sharesSyncs) {
		slide.Warnings = append(slide.Warnings, "If each sync includes all pending commands, a disk can be always busy without being the bottleneck.")
	}
	return slide, true
}

// pointsByBottleneck returns the point that f describes, or the better point if f compares two
// values of a setting. If another point has a different bottleneck, it returns both, starting with
// one that has a saturated resource.
func (t *Table) pointsByBottleneck(f *finding) []side {
	at := f.subject
	if f.kind == ofCurve {
		at = f.other
	}
	for _, row := range slices.Backward(t.rowsOf(at.row.Measure)) {
		other := side{row, at.protocol}
		if l, ok := t.meanLoad(row, at.protocol); !ok || l.limit() == t.loadAt(at).limit() {
			continue
		}
		if limits, _ := t.loadAt(other).bottlenecks(); len(limits) > 0 {
			return []side{other, at}
		}
		return []side{at, other}
	}
	return []side{at}
}

func (t *Table) loadAt(s side) load {
	l, _ := t.meanLoad(s.row, s.protocol)
	return l
}

// busyResources returns the resources that are not nearly idle at the position of some point.
func (t *Table) busyResources(points []side) (resources []string) {
	const visible = 5 // minimum utilisation to show, in percent
	for _, at := range points {
		for protocol := range t.Protocols {
			for _, share := range t.busyShares(at.row, protocol) {
				if share.Percent >= visible && !slices.Contains(resources, share.Resource) {
					resources = append(resources, share.Resource)
				}
			}
		}
	}
	return resources
}

// busyPanel returns a bar chart of the resources' utilisation at a position.
func (t *Table) busyPanel(at side, resources []string) Panel {
	p := Panel{Heading: setup.WithoutArticle(t.where(at.row.at)), X: Axis{Names: resources}, Y: Axis{Label: "utilisation (%)", Max: 100}}
	for protocol := range t.Protocols {
		l, ok := t.meanLoad(at.row, protocol)
		c := t.newCurve(protocol, "")
		c.sources = []dataPoint{{t.positionOf(at.row), protocol}}
		for place, resource := range resources {
			if percent := Number(100 * l.Busy[critical.Resource(resource)]); ok {
				c.Points = append(c.Points, Point{X: float64(place), Y: percent, Low: percent, High: percent})
			}
		}
		p.Curves = append(p.Curves, c)
	}
	return p
}
