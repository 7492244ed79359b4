package study

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"quorumlab/internal/study/critical"
)

// side identifies one side of a comparison: a protocol within a row of the table.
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

// claim records how much one latency component, such as disk time, differs between two
// measurements.
type claim struct {
	part critical.Part
	Difference
}

// A difference in a component is reported only if it reaches both of these thresholds.
const (
	minTimeFraction       = 0.01 // fraction of the slower data point's total time
	minDifferenceFraction = 0.1  // fraction of the difference between the totals
)

// claimsOf returns the components whose difference is both statistically significant and large
// enough to matter, largest first. It corrects for the given number of comparisons, so that at most
// 5% of studies contain a false claim.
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

// largestPart returns the latency component in which the breakdown s exceeds the baseline beyond by
// the most, along with that excess. If beyond is nil, this is simply the largest component of s.
func largestPart(s, beyond split) []claim {
	if len(s.parts()) == 0 {
		return nil
	}
	extra := func(part critical.Part) float64 { return s.time(part) - beyond.time(part) }
	part := slices.MaxFunc(s.parts(), func(a, b critical.Part) int { return cmp.Compare(extra(a), extra(b)) })
	return []claim{{part, Difference{Value: extra(part)}}}
}

// detailsOf explains why a latency component takes longer in more than in less. It returns up to
// two subcategories, such as message types, that account for most of the extra time. It returns nil
// if there are none, or if the two measurements use different subcategories, as with the message
// types of two protocols.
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
		details = append(details, critical.DetailLabel(detail))
		named += gains[detail]
		if named >= minCoverage*difference {
			return details
		}
	}
	return nil
}
