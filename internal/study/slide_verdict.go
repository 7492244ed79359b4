package study

import (
	"fmt"
	"slices"
	"strings"
)

// If two curves overlap, a reader cannot tell whether the protocols are equivalent or the
// comparison is inconclusive. Every figure therefore states its verdicts explicitly.

// verdictOrder is the order in which a sentence lists verdicts.
var verdictOrder = []Verdict{Different, Alike, Undecided}

// VerdictLabel returns the word that tables and figures use for v. JSON and CSV output use the
// value of v instead.
func VerdictLabel(v Verdict) string {
	switch v {
	case Alike:
		return "equivalent"
	case Undecided:
		return "inconclusive"
	}
	return string(v)
}

// Sign returns a one-character symbol for the verdict, for use where a figure has no space for a
// word.
func (v Verdict) Sign() string {
	return map[Verdict]string{Different: "≠", Alike: "=", Undecided: "?"}[v]
}

// rowsByVerdict groups rows by the verdict of comparing the given protocol with the first.
func rowsByVerdict(rows []Row, other int) map[Verdict][]Row {
	groups := make(map[Verdict][]Row)
	for _, row := range withOperations(rows) {
		verdict := row.Differences[other-1].Verdict
		groups[verdict] = append(groups[verdict], row)
	}
	return groups
}

// verdictLine summarises how each protocol compares with the first, across all metrics. If the
// verdict varies between data points, markVerdicts labels them individually.
func (t *Table) verdictLine() string {
	rows := withOperations(t.Rows)
	if len(rows) == 0 || len(t.Rows) == 1 && len(t.Protocols) == 2 { // the finding already states the only verdict
		return ""
	}
	var sentences []string
	for other := 1; other < len(t.Protocols); other++ {
		groups := rowsByVerdict(t.Rows, other)
		if len(groups) == 1 {
			sentences = append(sentences, t.sameVerdict(rows[0].Differences[other-1].Verdict, other, t.everywhere()))
			continue
		}
		var counts []string
		for _, v := range verdictOrder {
			if n := len(groups[v]); n > 0 {
				counts = append(counts, fmt.Sprintf("%s (%s) at %d", VerdictLabel(v), v.Sign(), n))
			}
		}
		counts[0] += fmt.Sprintf(" of %d points", len(rows))
		sentences = append(sentences, fmt.Sprintf("%s: %s%s.", t.pairOf(other), list(counts), t.onlyMeasureOf(groups[Different])))
	}
	return strings.Join(sentences, " ")
}

// onlyMeasureOf returns a clause that names the metric in which the protocols differ. It returns ""
// unless the study has multiple metrics and exactly one of them differs.
func (t *Table) onlyMeasureOf(different []Row) string {
	isOther := func(r Row) bool { return r.Measure.name != different[0].Measure.name }
	if len(t.plan.study.Measure) == 1 || len(different) == 0 || slices.ContainsFunc(different, isOther) {
		return ""
	}
	return "; the difference is in the " + t.noun(different[0].Measure)
}

func (t *Table) pairOf(other int) string { return t.Protocols[0] + " and " + t.Protocols[other] }

// everywhere returns a phrase stating that a verdict holds for all rows, or "" if there is only one
// row.
func (t *Table) everywhere() string {
	switch {
	case len(t.plan.positions) > 1:
		return " at every point"
	case len(t.Rows) > 1:
		return " in every metric"
	}
	return ""
}

func (t *Table) sameVerdict(v Verdict, other int, where string) string {
	if v == Undecided {
		return fmt.Sprintf("With %d seeds, the comparison of %s is inconclusive%s.", t.Seeds, t.pairOf(other), where)
	}
	return fmt.Sprintf("%s are %s%s.", t.pairOf(other), VerdictLabel(v), where)
}

// markVerdicts labels each point in the panel with its verdict, unless the verdict is the same
// everywhere and so is stated by verdictLine. The panel must contain one curve per protocol, built
// from rows.
func (t *Table) markVerdicts(p *Panel, rows []Row) {
	for other := 1; other < len(t.Protocols); other++ {
		if len(rowsByVerdict(t.Rows, other)) == 1 {
			continue
		}
		for place, row := range rows {
			if point := p.Curves[other].at(t.xOf(row, place)); point != nil {
				point.Verdict = row.Differences[other-1].Verdict
			}
		}
	}
}

// xOf returns the x coordinate of a row, given its index among the values of Vary.
func (t *Table) xOf(row Row, place int) float64 {
	if t.isCurve() {
		return row.at.vary.number
	}
	return float64(place)
}

// at returns the curve's point at x, or nil if there is no such point.
func (c Curve) at(x float64) *Point {
	if i := slices.IndexFunc(c.Points, func(p Point) bool { return p.X == x }); i >= 0 {
		return &c.Points[i]
	}
	return nil
}

// viewVerdictLine summarises how the protocols compare on the first metric. A distribution or
// timeline has no individual points to label with verdicts, so the sentence names the positions
// instead, if they are few enough.
func (t *Table) viewVerdictLine(view string) string {
	m := t.plan.study.Measure[0]
	rows := withOperations(t.rowsOf(m))
	var clauses []string
	for other := 1; other < len(t.Protocols); other++ {
		groups := rowsByVerdict(rows, other)
		var parts []string
		for _, v := range verdictOrder {
			switch n, label := len(groups[v]), VerdictLabel(v); {
			case n == 0:
			case len(rows) == 1:
				parts = append(parts, label)
			case n == len(rows):
				parts = append(parts, label+" in all cases")
			case v == Undecided:
				parts[len(parts)-1] += " (otherwise inconclusive)"
			case len(parts) == len(groups)-1:
				parts = append(parts, label+" otherwise")
			case n == 1 && len(t.Protocols) == 2:
				parts = append(parts, label+" with "+t.where(groups[v][0].at))
			default:
				parts = append(parts, fmt.Sprintf("%s in %d of %d cases", label, n, len(rows)))
			}
		}
		if len(groups[Undecided]) == len(rows) {
			clauses = append(clauses, "the comparison of "+t.pairOf(other)+" is inconclusive")
		} else {
			clauses = append(clauses, t.pairOf(other)+" are "+list(parts))
		}
	}
	if len(clauses) == 0 {
		return ""
	}
	if view == distributionView && !m.isLatency { // the title already names the metric
		return fmt.Sprintf("On average, %s.", strings.Join(clauses, "; "))
	}
	return fmt.Sprintf("For the %s, %s.", t.noun(m), strings.Join(clauses, "; "))
}
