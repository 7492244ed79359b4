package study

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/study/control"
	"quorumlab/internal/text/digits"
)

// headlineFinding returns the finding to use as the figure's title, or nil if there are no
// findings. It prefers a difference with a confirmed cause. Otherwise, it chooses the first finding
// whose effect size is close to the largest.
func (t *Table) headlineFinding() *finding {
	var candidates []*finding
	for _, f := range t.findings() {
		if f.explained != nil {
			return f
		}
		candidates = append(candidates, f)
		if f.kind == ofProtocols { // the variable may have a much larger effect than the protocol
			candidates = append(candidates, t.steepestCurve(f.subject.row.Measure)...)
		}
	}
	largest := 0.0
	for _, f := range candidates {
		largest = max(largest, t.weight(f))
	}
	for _, f := range candidates {
		if t.weight(f) >= 0.75*largest {
			return t.untilPlateau(f)
		}
	}
	return nil
}

// untilPlateau adjusts a finding about the effect of a setting, so that it quotes the value at
// which the curve levels off instead of a later one.
func (t *Table) untilPlateau(f *finding) *finding {
	plateau := t.plateau(f)
	if plateau == nil {
		return f
	}
	shorter := *f
	if f.subject.row.at.vary.number > f.other.row.at.vary.number {
		shorter.subject = plateau[0]
	} else {
		shorter.other = plateau[0]
	}
	return &shorter
}

// plateau returns the points at the end of a curve, if the curve levels off there. Their values
// must be statistically equivalent to that of the rightmost point that f quotes. It returns nil
// unless there are at least two such points.
func (t *Table) plateau(f *finding) (points []side) {
	if f.kind != ofCurve || f.isFlat || !t.isCurve() || f.subject.row.By != f.other.row.By {
		return nil
	}
	m, near, far := f.subject.row.Measure, f.other, f.subject
	if near.row.at.vary.number > far.row.at.vary.number {
		near, far = far, near
	}
	rows := t.curveFromItsEnd(far)
	for _, row := range rows {
		point := side{row, far.protocol}
		isLikeEnd := row.index == far.row.index || t.plan.compare(m, point.estimate(), far.estimate(), len(rows)).Verdict == Alike
		if !isLikeEnd || row.index == near.row.index || point.estimate().Overloaded {
			break
		}
		points = slices.Insert(points, 0, point)
	}
	// A gradual rise is not a plateau, even though each step is small.
	const steepest = 0.05 // as a fraction of the total effect
	effect := math.Abs(far.estimate().Value - near.estimate().Value)
	drifts := func(p side) bool { return math.Abs(p.estimate().Value-far.estimate().Value) > steepest*effect }
	if len(points) < 2 || points[0].row.at.vary.number > far.row.at.vary.number || slices.ContainsFunc(points, drifts) {
		return nil
	}
	return points
}

// weight returns the effect size of a finding, from 0 to 1, for choosing the figure's title.
// Differences between protocols are weighted up, because comparing protocols is the purpose of a
// study. Effects of the second variable, Study.By, are weighted down, because it has no axis.
func (t *Table) weight(f *finding) float64 {
	if f.kind == ofPoint {
		return 0
	}
	a, b := f.subject.estimate().Value, f.other.estimate().Value
	// For a percentage such as availability, what matters is how far it is below 100.
	if m := f.subject.row.Measure; m.margin > 0 {
		a, b = m.maxValue-a, m.maxValue-b
	}
	share := math.Abs(a-b) / max(math.Abs(a), math.Abs(b))
	switch {
	case f.isFlat:
		return 0
	case math.IsNaN(share): // one of the values is infinite
		return 1
	case f.kind == ofProtocols:
		return min(1.5*share, 1)
	case f.subject.row.By != f.other.row.By:
		return min(share, 1) / 2
	}
	return min(share, 1)
}

// headline states a finding in one sentence, using the same numbers as the figure.
func (t *Table) headline(f *finding) string {
	switch {
	case f == nil:
		return "No point has a valid value"
	case f.kind == ofProtocols:
		return t.sentenceAt(f.subject.row.at, t.differenceClause(f)+t.because(f))
	case f.kind == ofCurve:
		return t.curveHeadline(f) + t.qualifiers(f)
	case len(t.plan.positions) == 1:
		return t.sentenceAt(f.subject.row.at, t.pointClause(f)+t.because(f)+t.limitClause(f))
	case f.isFlat:
		const format = "%s%s stays near %s in all cases%s"
		return t.sentenceWith("", fmt.Sprintf(format, t.measureOf(f.subject), t.overWholeRun(), t.amountAt(f.subject), t.qualifiers(f)))
	case t.overloadClause(f) != "":
		return t.sentenceAt(f.subject.row.at, t.measureOf(f.subject)+" is "+t.amountAt(f.subject)+t.overloadClause(f))
	}
	var varied []string
	for _, v := range t.variables() {
		varied = append(varied, v.noun())
	}
	best := slices.MinFunc(pointsToCompare(t.rowsOf(f.subject.row.Measure), f.subject.protocol), byBadness)
	const format = "%s ranges from %s to %s, but with %d seeds the effect of the %s is inconclusive"
	return t.sentenceWith("", fmt.Sprintf(format, t.measureOf(f.subject), t.amountAt(best), t.amountAt(f.subject), t.Seeds, list(varied)))
}

// sentenceAt forms a sentence from a clause, prefixed with the variables' values at the given
// position.
func (t *Table) sentenceAt(at position, clause string) string {
	return t.sentenceWith(t.where(at), clause)
}

// sentenceWith forms a sentence from a clause, prefixed with the faults that all positions share
// and the given condition.
func (t *Table) sentenceWith(condition, clause string) string {
	conditions := slices.DeleteFunc([]string{t.sharedFault(), condition}, func(text string) bool { return text == "" })
	if len(conditions) == 0 {
		return capitalised(clause)
	}
	return "With " + list(conditions) + ", " + clause
}

// noun returns a singular noun phrase for metric m.
func (t *Table) noun(m Measure) string {
	label := inWords(m, t.labelOf(m))
	switch {
	case m.isCustom:
		return "value of “" + label + "”"
	case m.name == Answered.name:
		return "percentage of " + label
	case m.unit == "" && !strings.HasPrefix(label, "number of "):
		return "number of " + label
	}
	return label
}

// measureOf returns a noun phrase for a data point's metric. If the study has multiple protocols,
// it includes the protocol, as in "Raft's median latency".
func (t *Table) measureOf(s side) string { return t.measureFor(s.row.Measure, s.protocol) }

func (t *Table) measureFor(m Measure, protocol int) string {
	if len(t.Protocols) == 1 {
		return "the " + t.noun(m)
	}
	return t.Protocols[protocol] + "'s " + t.noun(m)
}

func (t *Table) amountAt(s side) string {
	return t.amount(s.row.Measure, s.estimate().asShown(s.row.Measure), t.digitsOf(s.row.Measure))
}

// digitsOf returns the number of significant digits for the value labels of metric m. A bar chart
// needs enough digits to distinguish all its values. A line chart labels only the values quoted in
// its title, so two digits suffice unless the line is flat.
func (t *Table) digitsOf(m Measure) digits.Count {
	var numbers []digits.Number
	for _, row := range t.rowsOf(m) {
		for _, e := range row.Estimates {
			numbers = append(numbers, digits.Number{Value: e.Value, IsLowerBound: e.AtLeast})
		}
	}
	isFlat := func(f *finding) bool { return f.isFlat && f.subject.row.Measure.name == m.name }
	if t.isCurve() && !slices.ContainsFunc(t.findings(), isFlat) {
		return digits.Two
	}
	return digits.Needed(numbers...)
}

// amount formats an estimate with its unit, rounded in the same way as a bar's label.
func (t *Table) amount(m Measure, e Estimate, count digits.Count) string {
	text := numberOf(m, e, count)
	switch {
	case math.IsNaN(e.Value):
		return "no value"
	case math.IsInf(e.Value, 0):
		return "unbounded"
	}
	if e.AtLeast {
		text = "at least " + text
	}
	return strings.TrimSpace(text + " " + t.unitOf(m))
}

// numberOf formats an estimate without its unit, rounded in the same way as a bar's label.
func numberOf(m Measure, e Estimate, count digits.Count) string {
	if m.margin > 0 {
		return digits.Fixed(e.Value, 1, e.AtLeast)
	}
	return count.Text(e.Value, e.AtLeast)
}

func (t *Table) differenceClause(f *finding) string {
	m := f.subject.row.Measure
	lead := "the " + t.noun(m) + " is higher"
	switch {
	case m.name == LongestGap.name:
		lead = "clients wait longer"
	case m.moreIsBetter:
		lead = "the " + t.noun(m) + " is lower"
	case m.periods != nil:
		lead = "the " + t.noun(m) + " is longer"
	}
	return fmt.Sprintf("%s with %s (%s) than with %s (%s)", lead,
		t.Protocols[f.subject.protocol], t.amountAt(f.subject), t.Protocols[f.other.protocol], t.amountAt(f.other))
}

// because returns a clause that names the finding's confirmed cause, or "" if there is none.
func (t *Table) because(f *finding) string {
	switch {
	case f.explained != nil && f.explained.subject.rules&causesInSentences != 0:
		return ", because " + displayName(f.explained.subject.cause)
	case f.explained != nil:
		return ", because of " + displayName(f.explained.subject.cause)
	case f.hasOneCause():
		return ", because of " + displayName(f.blamed[0].cause)
	}
	return ""
}

func (t *Table) curveHeadline(f *finding) string {
	s, v := t.plan.study, t.variableOfCurve(f)
	valueOf, shared := func(p side) value { return p.row.at.vary }, s.By.phrase(f.subject.row.at.by)
	if v.name != s.Vary.name {
		valueOf, shared = func(p side) value { return p.row.at.by }, s.Vary.phrase(f.subject.row.at.vary)
	}
	first, second := f.other, f.subject
	if v.isNumeric() && valueOf(first).number > valueOf(second).number || !v.isNumeric() && first.row.index > second.row.index {
		first, second = second, first
	}
	m, measure := f.subject.row.Measure, t.measureOf(f.subject)
	from, to := first.estimate().asShown(m), second.estimate().asShown(m)
	if !v.isNumeric() || f.isFlat || math.IsInf(from.Value+to.Value, 0) {
		format := "%s is %s with %s, but %s with %s"
		if f.isFlat {
			format = "%s hardly changes" + t.overWholeRun() + ": it is %s with %s, and %s with %s"
		}
		return t.sentenceWith(shared, fmt.Sprintf(format, measure, t.amountAt(first), v.phrase(valueOf(first)), t.amountAt(second), v.phrase(valueOf(second))))
	}
	verb, opposite := "falls", "rises"
	if from.Value < to.Value {
		verb, opposite = opposite, verb
	}
	const format = "%s %s from %s as the %s grows from %s"
	change, cause := span(t.amountAt(first), t.amountAt(second)), span(v.words(valueOf(first)), v.words(valueOf(second)))
	clause := fmt.Sprintf(format, measure, verb, change, v.noun(), cause)
	switch {
	case t.plateau(f) != nil:
		clause += ", and then levels off"
	case t.turnsBack(first, second):
		clause += ", and then " + opposite + " again"
	}
	return t.sentenceWith(shared, clause)
}

// turnsBack reports whether a curve reverses direction after the second point, so that its final
// value has moved significantly back towards the first point.
func (t *Table) turnsBack(first, second side) bool {
	if first.row.By != second.row.By {
		return false
	}
	rows := t.curveFromItsEnd(second)
	d := t.plan.compare(second.row.Measure, second.estimate(), side{rows[0], second.protocol}.estimate(), len(rows))
	return d.Verdict == Different && d.Value*(second.estimate().Value-first.estimate().Value) < 0
}

// curveFromItsEnd returns the rows of the curve that contains point, in descending order of Vary.
func (t *Table) curveFromItsEnd(point side) []Row {
	rows := slices.DeleteFunc(slices.Clone(t.rowsOf(point.row.Measure)), func(r Row) bool { return r.By != point.row.By })
	slices.SortStableFunc(rows, func(a, b Row) int { return byNumber(b.at.vary, a.at.vary) })
	return rows
}

// span formats a range, such as "5 to 10 ms". If both ends have the same unit, it appears only
// once.
func span(from, to string) string {
	number, unit, _ := strings.Cut(from, " ")
	if _, other, _ := strings.Cut(to, " "); other == unit {
		from = number
	}
	return from + " to " + to
}

// pointClause states the results of a study that has a single position and no differences between
// protocols.
func (t *Table) pointClause(f *finding) string {
	row := f.subject.row
	if len(t.Protocols) == 1 {
		return t.measureOf(f.subject) + " is " + t.amountAt(f.subject)
	}
	var amounts []string
	for protocol := range t.Protocols {
		amounts = append(amounts, t.amountAt(side{row, protocol}))
	}
	format := "the comparison of %s is inconclusive for the %s: %s"
	if t.areEquivalentIn(row.Measure) {
		format = "%s are equivalent in the %s: %s"
	}
	return fmt.Sprintf(format, list(t.Protocols), t.noun(row.Measure), list(amounts))
}

// areEquivalentIn reports whether every protocol is equivalent to the first on metric m, at every
// position.
func (t *Table) areEquivalentIn(m Measure) bool {
	for other := 1; other < len(t.Protocols); other++ {
		if len(t.rowsWith(Alike, m, other)) < len(t.plan.positions) {
			return false
		}
	}
	return true
}

// qualifiers returns clauses that mention overload and the throughput bottleneck, to be appended to
// a sentence about the effect of a varied setting.
func (t *Table) qualifiers(f *finding) string { return t.overloadClause(f) + t.limitClause(f) }

// overloadClause returns a clause that names the first configuration in which the cluster is
// overloaded, or "" if there is none or f already describes an overloaded configuration.
func (t *Table) overloadClause(f *finding) string {
	rows := t.rowsOf(f.subject.row.Measure)
	first := slices.IndexFunc(rows, func(r Row) bool { return r.measured[f.subject.protocol].Overloaded })
	if first < 0 || f.subject.estimate().Overloaded {
		return ""
	}
	return "; with " + t.where(rows[first].at) + ", the service is overloaded"
}

func (t *Table) limitClause(f *finding) string {
	at := f.limited()
	l, ok := t.meanLoad(at.row, at.protocol)
	if !t.plan.study.Why || !at.row.Measure.hasLimit() || !ok {
		return ""
	}
	return "; the bottleneck is " + l.limit()
}

// causesInSentences is the set of control experiments whose causes are worded as full clauses, so
// that a sentence must introduce them with "because" rather than "because of".
const causesInSentences = control.UpToDateLeaders | control.NoHoles | control.PausedTransfers | control.SmallWindow
