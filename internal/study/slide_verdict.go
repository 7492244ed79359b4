package study

import (
	"fmt"
	"slices"
	"strings"
)

// Two curves that lie on each other may be alike or undecided, and no reader can see which. So each figure says it.

// verdictOrder is that of a sentence.
var verdictOrder = []Verdict{Different, Alike, Undecided}

// Sign returns what stands for the verdict where a figure has no room for a word.
func (v Verdict) Sign() string {
	return map[Verdict]string{Different: "≠", Alike: "=", Undecided: "?"}[v]
}

// rowsByVerdict groups some rows by how a protocol compares with the first.
func rowsByVerdict(rows []Row, other int) map[Verdict][]Row {
	groups := make(map[Verdict][]Row)
	for _, row := range withOperations(rows) {
		verdict := row.Differences[other-1].Verdict
		groups[verdict] = append(groups[verdict], row)
	}
	return groups
}

// verdictLine says how each protocol compares with the first, in all measures. If that is not the same at all
// points, markVerdicts shows where.
func (t *Table) verdictLine() string {
	rows := withOperations(t.Rows)
	if len(rows) == 0 || len(t.Rows) == 1 && len(t.Protocols) == 2 { // the finding says it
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
				counts = append(counts, fmt.Sprintf("%s (%s) at %d", v, v.Sign(), n))
			}
		}
		counts[0] += fmt.Sprintf(" of %d points", len(rows))
		sentences = append(sentences, fmt.Sprintf("%s are %s%s.", t.pairOf(other), list(counts), t.onlyMeasureOf(groups[Different])))
	}
	return strings.Join(sentences, " ")
}

// onlyMeasureOf names the measure of the rows that are different, if that is one of several.
func (t *Table) onlyMeasureOf(different []Row) string {
	isOther := func(r Row) bool { return r.Measure.name != different[0].Measure.name }
	if len(t.plan.study.Measure) == 1 || len(different) == 0 || slices.ContainsFunc(different, isOther) {
		return ""
	}
	return "; the difference is in the " + t.noun(different[0].Measure)
}

func (t *Table) pairOf(other int) string { return t.Protocols[0] + " and " + t.Protocols[other] }

// everywhere ends a sentence that holds for all rows.
func (t *Table) everywhere() string {
	switch {
	case len(t.plan.positions) > 1:
		return " at every point"
	case len(t.Rows) > 1:
		return " in every measure"
	}
	return ""
}

func (t *Table) sameVerdict(v Verdict, other int, where string) string {
	if v == Undecided {
		return fmt.Sprintf("With %d seeds, it is undecided%s whether %s differ.", t.Seeds, where, t.pairOf(other))
	}
	return fmt.Sprintf("%s are %s%s.", t.pairOf(other), v, where)
}

// markVerdicts gives the points of a panel their verdicts, unless verdictLine has one for all. The curves are those
// of the protocols, through some rows.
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

// xOf returns the X of a row with a place among the values of Vary.
func (t *Table) xOf(row Row, place int) float64 {
	if t.isCurve() {
		return row.at.vary.number
	}
	return float64(place)
}

// at returns the point at an X, or nil.
func (c Curve) at(x float64) *Point {
	if i := slices.IndexFunc(c.Points, func(p Point) bool { return p.X == x }); i >= 0 {
		return &c.Points[i]
	}
	return nil
}

// viewVerdictLine says how the protocols compare in the first measure. A view has no point for a sign, so the
// sentence names the values, as far as it has room.
func (t *Table) viewVerdictLine(view string) string {
	m := t.plan.study.Measure[0]
	rows := withOperations(t.rowsOf(m))
	var clauses []string
	for other := 1; other < len(t.Protocols); other++ {
		groups := rowsByVerdict(rows, other)
		var parts []string
		for _, v := range verdictOrder {
			switch n := len(groups[v]); {
			case n == 0:
			case len(rows) == 1:
				parts = append(parts, string(v))
			case n == len(rows):
				parts = append(parts, string(v)+" in all cases")
			case len(parts) == len(groups)-1:
				parts = append(parts, string(v)+" otherwise")
			case n == 1 && len(t.Protocols) == 2:
				parts = append(parts, string(v)+" with "+t.where(groups[v][0].at))
			default:
				parts = append(parts, fmt.Sprintf("%s in %d of %d cases", v, n, len(rows)))
			}
		}
		if len(groups[Undecided]) == len(rows) {
			clauses = append(clauses, "it is undecided whether "+t.pairOf(other)+" differ")
		} else {
			clauses = append(clauses, t.pairOf(other)+" are "+list(parts))
		}
	}
	if len(clauses) == 0 {
		return ""
	}
	if view == distributionView && !m.isLatency { // the title names the measure
		return fmt.Sprintf("On average, %s.", strings.Join(clauses, "; "))
	}
	return fmt.Sprintf("In the %s, %s.", t.noun(m), strings.Join(clauses, "; "))
}
