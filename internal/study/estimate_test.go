package study

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// Student's own data on two sleeping drugs (1908) have the paired interval from 0.70 to 2.46.
func TestCompareIsThePairedTest(t *testing.T) {
	a := MeanOf([]float64{0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0})
	b := MeanOf([]float64{1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4})
	d := Compare(a, b, 1, 1)
	assert.InDelta(t, 0.7001, d.Low, 0.0001)
	assert.InDelta(t, 2.4599, d.High, 0.0001)
	assert.Equal(t, Different, d.Verdict)
	assert.Equal(t, Alike, Compare(a, b, 2.5, 1).Verdict)
	assert.Equal(t, Undecided, Compare(a, b, 2.5, 100).Verdict, "among many comparisons, it may be chance")
}

// Each run has its own speed, so its operations are not independent. An interval that assumed so would
// contain the true percentile in far fewer than 95 % of the studies.
func TestIntervalOfAPercentile(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	truth := math.Exp(1.2816 * math.Hypot(0.3, 0.5)) // the 90th percentile of the sum of both logarithms
	studies, covered := testflags.Amount(200, 2000), 0
	for range studies {
		bySeed := make([]latencies, DefaultSeeds)
		for i := range bySeed {
			speed := 0.3 * r.NormFloat64()
			for range 100 {
				bySeed[i].sorted = append(bySeed[i].sorted, math.Exp(speed+0.5*r.NormFloat64()))
			}
			slices.Sort(bySeed[i].sorted)
		}
		if e := quantileOf(bySeed, 0.9); e.Low <= truth && truth <= e.High {
			covered++
		}
	}
	assert.InDelta(t, 0.95, float64(covered)/float64(studies), 0.04)
}

// About 1 % of the operations are slow in both protocols, and the seed decides how many. The two percentiles often
// lie on different sides of that cliff.
func TestPercentilesAtACliffAreRarelyDifferent(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	studies, different, apart := testflags.Amount(40, 400), 0, 0
	for range studies {
		var bySeed [2][]latencies
		for range 10 {
			shared := r.IntN(9)
			for protocol := range bySeed {
				l := latencies{sorted: make([]float64, 500), exactBelow: math.Inf(1)}
				slow := shared + r.IntN(3)
				for i := range l.sorted {
					l.sorted[i] = 9 + float64(i)/500
					if i >= len(l.sorted)-slow {
						l.sorted[i] += 100
					}
				}
				bySeed[protocol] = append(bySeed[protocol], l)
			}
		}
		d := Compare(quantileOf(bySeed[0], 0.99), quantileOf(bySeed[1], 0.99), 1, 1)
		if math.Abs(d.Value) > 50 {
			apart++
		}
		if d.Verdict == Different {
			different++
		}
	}
	assert.Greater(t, apart, studies/20)
	assert.LessOrEqual(t, different, studies/100)
}
