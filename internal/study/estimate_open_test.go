package study

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// logNormalRuns returns latencies whose logarithm is the sum of two normal variables: one for each run,
// with the standard deviation betweenRuns, and a standard one for each operation.
func logNormalRuns(r *rand.Rand, seeds, perSeed int, betweenRuns float64) []latencies {
	bySeed := make([]latencies, seeds)
	for i := range bySeed {
		bySeed[i].exactBelow = math.Inf(1)
		speed := betweenRuns * r.NormFloat64()
		for range perSeed {
			bySeed[i].sorted = append(bySeed[i].sorted, math.Exp(speed+r.NormFloat64()))
		}
		slices.Sort(bySeed[i].sorted)
	}
	return bySeed
}

// The largest of 300 independent samples is below the true p99 with probability 0.99^300 = 4.9%, so no
// sample can be the upper limit of a two-sided 95% interval. That holds for up to 367 samples.
func TestIntervalCoverageForSparseTail(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	studies := testflags.Amount(100, 2000)
	allowed := 0.05*float64(studies) + 3*math.Sqrt(0.05*0.95*float64(studies))
	for _, betweenRuns := range []float64{0, 0.5} {
		truth := math.Exp(2.3263 * math.Hypot(1, betweenRuns))
		for _, size := range [][2]int{{20, 5}, {20, 15}, {3, 120}, {3, 200}, {20, 25}, {20, 50}, {100, 20}} {
			missed, open := 0, 0
			for range studies {
				e := quantileOf(logNormalRuns(r, size[0], size[1], betweenRuns), 0.99)
				if covers := e.Low <= truth && truth <= e.High; !covers {
					missed++
				}
				if e.NoUpperBound {
					open++
				}
			}
			t.Logf("%v seeds and samples, spread %v: %d of %d intervals miss, %d are open", size, betweenRuns, missed, studies, open)
			assert.LessOrEqual(t, float64(missed), allowed)
			switch samples := size[0] * size[1]; {
			case samples <= 367:
				assert.Equal(t, studies, open)
			case samples >= 2000 && betweenRuns == 0:
				assert.Zero(t, open)
			}
		}
	}
}

func TestOpenIntervalIsNeverEquivalent(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	open, closed := quantileOf(logNormalRuns(r, 20, 15, 0), 0.99), quantileOf(logNormalRuns(r, 20, 500, 0), 0.99)
	const hugeMargin = 1e9
	require.Equal(t, Alike, Compare(closed, closed, hugeMargin, 1).Verdict)
	for _, pair := range [][2]Estimate{{open, open}, {open, closed}, {closed, open}} {
		d := Compare(pair[0], pair[1], hugeMargin, 1)
		assert.Equal(t, Undecided, d.Verdict)
		assert.True(t, d.needsSeeds())
	}
	slow := logNormalRuns(r, 20, 15, 0)
	for _, l := range slow {
		for i := range l.sorted {
			l.sorted[i] *= 10
		}
	}
	assert.Equal(t, Different, Compare(closed, quantileOf(slow, 0.99), 1, 1).Verdict, "the lower bound suffices")
	assert.Equal(t, Undecided, Compare(open, quantileOf(slow, 0.99), 1, 1).Verdict, "the lower value could be arbitrarily high")
}

func TestOpenIntervalIsMarked(t *testing.T) {
	table := measured(t, Study{
		Scenario: lab.Scenario{Duration: time.Second}, Measure: []Measure{p99, p50}, Seeds: 3, Why: true, Distribution: true,
	})
	e := table.At(lab.Raft, p99)
	require.True(t, e.NoUpperBound)
	assert.True(t, 0 < e.Low && e.Low <= e.Value && math.IsInf(e.High, 1), e)
	assert.Equal(t, e.Value, WithoutUpperLimit(e).Value)
	assert.False(t, table.At(lab.Raft, p50).NoUpperBound)
	assert.True(t, table.Percentile(lab.Raft, p50, 99).NoUpperBound)
	assert.True(t, table.PartAt(lab.Raft, p99, "network").NoUpperBound)
	assert.Equal(t, Undecided, table.Verdict(p99))

	assert.Regexp(t, `\d† \([\d.]+ to ∞\)`, table.Summary())
	assert.Contains(t, table.Sentence(), "no upper confidence bound")
	assert.Contains(t, table.distributionTable(table.plan.study.distributed()[0]), "†")
	assert.Contains(t, table.Caption(), "marked with †")
	assert.NotRegexp(t, `NaN|Inf`, table.String())
	assert.Regexp(t, `no upper bound\nRaft,p99,ms,[\d.]+,[\d.]+,,.*,true\n`, string(table.CSV()))
	assert.NotEmpty(t, warnedCurves(table.Slide(), "upper confidence bound"))
	for _, encoded := range []any{table, table.Panels()} {
		text, err := json.Marshal(encoded)
		require.NoError(t, err)
		assert.Regexp(t, `"high":null,[^{}]*"noUpperBound":true`, string(text))
	}
}
