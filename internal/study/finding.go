package study

import (
	"cmp"
	"math"
	"slices"

	"quorumlab/internal/measure/stats"
)

// finding is a conclusion that the study draws about one metric.
type finding struct {
	kind findingKind
	// subject is the worse of the two data points being compared, and other is the better. If the
	// finding concerns a single data point, other is unset.
	subject, other side
	claims         []claim // latency components that account for the result, largest first
	isFlat         bool    // the variable has a negligible effect

	// The remaining fields are set by control experiments.
	explained     *pair        // the experiment that removed the difference between protocols, or nil
	blamed        []controlled // faults whose removal changes the subject, largest effect first
	withoutFaults *controlled  // the subject rerun with no faults, or nil
	tried         []controlled
	isShared      bool // no single fault or group of faults explains most of the effect
	needsSeeds    bool // an experiment suggests a cause, but is inconclusive
	isIncomplete  bool // some experiment could not be run
}

// hasOneCause reports whether a single fault accounts for most of the measured value, and removing
// any other fault has a much smaller effect.
func (f *finding) hasOneCause() bool {
	if f.kind != ofPoint || len(f.blamed) == 0 || f.isShared {
		return false
	}
	first := f.blamed[0]
	isClose := func(c controlled) bool { return c.shift()/first.shift() >= 0.5 }
	makesMost := first.estimate.Value <= f.subject.estimate().Value/2
	if f.subject.row.Measure.moreIsBetter { // for metrics such as throughput, removing the fault must raise the value
		makesMost = first.shift() > 0
	}
	return makesMost && !slices.ContainsFunc(f.blamed[1:], isClose)
}

type findingKind int

const (
	ofProtocols findingKind = iota // two protocols differ
	ofCurve                        // no protocols differ, but a variable has a significant effect
	ofPoint                        // there are no significant differences
)

// newFindings computes the findings for every metric that has a value.
func (t *Table) newFindings() (all []*finding) {
	for _, m := range t.plan.study.Measure {
		found := t.largestDifferences(m)
		if found == nil {
			found = t.steepestCurve(m)
		}
		if found == nil {
			found = t.worstPoint(m)
		}
		all = append(all, found...)
	}
	return all
}

// byBadness orders the data points of a metric from best to worst.
func byBadness(a, b side) int {
	if a.row.Measure.moreIsBetter {
		a, b = b, a
	}
	return cmp.Compare(a.estimate().Value, b.estimate().Value)
}

// newFinding returns a finding that data points a and b differ, including the latency components in
// which they differ. The significance tests are corrected for the given number of comparisons.
func (t *Table) newFinding(kind findingKind, a, b side, comparisons int) *finding {
	if byBadness(a, b) < 0 {
		a, b = b, a
	}
	return &finding{kind: kind, subject: a, other: b, claims: claimsOf(a.breakdown(), b.breakdown(), comparisons)}
}

// largestDifferences returns a finding for each protocol that differs from the first protocol, at
// the position where the difference is largest. If the difference is reversed at other positions, it
// also returns the largest of those differences.
func (t *Table) largestDifferences(m Measure) (all []*finding) {
	for other := 1; other < len(t.Protocols); other++ {
		isHigher := func(r Row) bool { return r.Differences[other-1].Value > 0 }
		for rows := t.rowsWith(Different, m, other); len(rows) > 0; {
			row := largestDifference(rows, other)
			all = append(all, t.newFinding(ofProtocols, side{row, 0}, side{row, other}, t.plan.comparisons()))
			rows = slices.DeleteFunc(rows, func(r Row) bool { return isHigher(r) == isHigher(row) })
		}
	}
	return all
}

// differencesInParts returns a finding for each configuration in which two protocols differ
// significantly, both in total latency and in at least one latency component. The difference may
// still be small enough for the protocols to count as equivalent.
func (t *Table) differencesInParts() (all []*finding) {
	for _, row := range t.Rows {
		for i, d := range row.Differences {
			if !d.isCertain() {
				continue
			}
			if f := t.newFinding(ofProtocols, side{row, 0}, side{row, i + 1}, t.plan.comparisons()); len(f.claims) > 0 {
				all = append(all, f)
			}
		}
	}
	return all
}

// rowsWith returns the rows of metric m in which comparing the given protocol with the first yields
// verdict v.
func (t *Table) rowsWith(v Verdict, m Measure, other int) []Row {
	return slices.DeleteFunc(withOperations(t.rowsOf(m)), func(r Row) bool { return r.Differences[other-1].Verdict != v })
}

func largestDifference(rows []Row, other int) Row {
	size := func(r Row) float64 { return math.Abs(r.Differences[other-1].Value) }
	return slices.MaxFunc(rows, func(a, b Row) int { return cmp.Compare(size(a), size(b)) })
}

// steepestCurve returns a finding for the largest significant difference between two data points
// that differ in only one variable. It uses the first protocol that has such a difference, and
// prefers an effect of Vary to an effect of By. It returns nil if there is no such difference.
func (t *Table) steepestCurve(m Measure) (found []*finding) {
	curves := t.rowsByCurve(m)
	comparisons := 0
	for _, rows := range curves { // correct for multiple comparisons: any two points could have been the best and worst
		comparisons += len(t.plan.study.Measure) * len(t.Protocols) * len(rows) * (len(rows) - 1) / 2
	}
	largest := 0.0
	for protocol := 0; protocol < len(t.Protocols) && found == nil; protocol++ {
		for i, rows := range curves {
			// prefer an effect of the first variable (Vary) to one of the second (By)
			if i == len(t.plan.study.By.orOne()) && found != nil && !found[0].isFlat {
				break
			}
			points := pointsToCompare(rows, protocol)
			if len(points) < 2 {
				continue
			}
			best, worst, d := t.endsOfCurve(m, points, comparisons)
			if d.isCertain() && math.Abs(d.Value) > largest {
				largest = math.Abs(d.Value)
				found = []*finding{t.newFinding(ofCurve, worst, best, comparisons)}
				found[0].isFlat = d.Verdict == Alike
			}
		}
	}
	return found
}

// endsOfCurve chooses the two data points that best show how a setting affects metric m. These are
// normally the points with the best and worst values. If those are too noisy to compare, it prefers
// the pair with the largest significant difference.
func (t *Table) endsOfCurve(m Measure, points []side, comparisons int) (best, worst side, d Difference) {
	best, worst = slices.MinFunc(points, byBadness), slices.MaxFunc(points, byBadness)
	d = t.plan.compare(m, best.estimate(), worst.estimate(), comparisons)
	if d.isCertain() || d.Verdict == Alike {
		return best, worst, d
	}
	points = slices.SortedStableFunc(slices.Values(points), byBadness)
	for i, better := range points {
		for _, worse := range points[i+1:] {
			next := t.plan.compare(m, better.estimate(), worse.estimate(), comparisons)
			if next.Verdict == Different && (!d.isCertain() || math.Abs(next.Value) > math.Abs(d.Value)) {
				best, worst, d = better, worse, next
			}
		}
	}
	return best, worst, d
}

// rowsByCurve groups the rows of metric m into series in which only one variable changes. The
// series that vary Study.Vary come first, followed by those that vary Study.By.
func (t *Table) rowsByCurve(m Measure) [][]Row {
	values := len(t.plan.study.Vary.orOne())
	alongBy := make([][]Row, values)
	for i, row := range t.rowsOf(m) {
		alongBy[i%values] = append(alongBy[i%values], row)
	}
	return append(slices.Collect(slices.Chunk(t.rowsOf(m), values)), alongBy...)
}

// pointsToCompare returns the protocol's data points that have a finite value. Points at which the
// cluster is overloaded have no latency breakdown, so it omits them from a study with breakdowns,
// provided that at least two points remain.
func pointsToCompare(rows []Row, protocol int) []side {
	var all, steady []side
	for _, row := range rows {
		s := side{row, protocol}
		if !stats.IsFinite(s.estimate().Value) {
			continue
		}
		all = append(all, s)
		if !s.estimate().Overloaded || row.breakdowns == nil {
			steady = append(steady, s)
		}
	}
	if len(steady) < 2 {
		return all
	}
	return steady
}

// worstPoint returns a finding for the worst data point of the first protocol that has any values.
func (t *Table) worstPoint(m Measure) []*finding {
	for protocol := range t.Protocols {
		if points := pointsToCompare(t.rowsOf(m), protocol); len(points) > 0 {
			worst := slices.MaxFunc(points, byBadness)
			return []*finding{{kind: ofPoint, subject: worst, claims: largestPart(worst.breakdown().mean, nil)}}
		}
	}
	return nil
}

// findingOf returns the finding for metric m, or nil if the metric has no values. If multiple
// protocols differ from the first, it prefers a difference with a known cause.
func (t *Table) findingOf(m Measure) *finding {
	all := slices.DeleteFunc(slices.Clone(t.findings()), func(f *finding) bool { return f.subject.row.Measure.name != m.name })
	if len(all) == 0 {
		return nil
	}
	return all[max(slices.IndexFunc(all, (*finding).isExplainedByRule), 0)]
}
