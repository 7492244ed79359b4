package study

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"quorumlab/internal/study/critical"
)

// side is one point of a table.
type side struct {
	row      Row
	protocol int
}

func (s side) is(other side) bool {
	return s.row.index == other.row.index && s.protocol == other.protocol
}

func (s side) estimate() Estimate { return s.row.measured[s.protocol] }

func (s side) breakdown() breakdown {
	if s.row.breakdowns == nil {
		return breakdown{}
	}
	return s.row.breakdowns[s.protocol]
}

// claim says that a part takes longer at one point than at another.
type claim struct {
	part critical.Part
	Difference
}

// The smallest differences in a part that are worth a sentence.
const (
	minTimeFraction       = 0.01 // as a share of the slower time
	minDifferenceFraction = 0.1  // and of the difference in total
)

// claimsOf returns the parts whose difference is large enough to matter and beyond chance, the largest first. A
// number of such comparisons together claim a part that doesn't differ in at most one study of twenty.
func claimsOf(slower, faster breakdown, comparisons int) (claims []claim) {
	if slower.mean == nil || faster.mean == nil {
		return nil
	}
	minDifference := max(minTimeFraction*slower.total.Value, minDifferenceFraction*(slower.total.Value-faster.total.Value))
	parts := ranked(append(slower.mean.parts(), faster.mean.parts()...))
	for _, part := range parts {
		d := Compare(faster.estimate(part), slower.estimate(part), 0, comparisons*len(parts))
		if d.isCertain() && math.Abs(d.Value) >= minDifference {
			claims = append(claims, claim{part, d})
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Compare(b.Value, a.Value) })
	return claims
}

// largestPart returns the part that a split has most of, beyond what another one has. That may be nil.
func largestPart(s, beyond split) []claim {
	if len(s.parts()) == 0 {
		return nil
	}
	extra := func(part critical.Part) float64 { return s.time(part) - beyond.time(part) }
	part := slices.MaxFunc(s.parts(), func(a, b critical.Part) int { return cmp.Compare(extra(a), extra(b)) })
	return []claim{{part, Difference{Value: extra(part)}}}
}

// detailsOf returns the details of a part that make up most of the time which one split has more. There are
// none if the splits have different details anyway, as the messages of two protocols do.
func detailsOf(more, less *amount) (details []string) {
	const minCoverage = 0.75
	difference := more.Time - less.Time
	gains := make(map[string]float64)
	lost := 0.0
	for _, detail := range slices.Sorted(maps.Keys(less.Details)) {
		lost += max(0, less.Details[detail]-more.Details[detail])
	}
	for detail, ms := range more.Details {
		gains[detail] = ms - less.Details[detail]
	}
	if lost > (1-minCoverage)*difference {
		return nil
	}
	largestFirst := slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(gains))), func(a, b string) int {
		return cmp.Compare(gains[b], gains[a])
	})
	named := 0.0
	for _, detail := range largestFirst[:min(len(largestFirst), 2)] {
		details = append(details, detail)
		named += gains[detail]
		if named >= minCoverage*difference {
			return details
		}
	}
	return nil
}
