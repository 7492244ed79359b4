package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSweepReportsLongestResponseGap(t *testing.T) {
	var w Sweep
	w.add(Summary{Verdict: "ok", Operations: OperationCounts{OK: 9}, GapMs: new(5.0)})
	assert.Equal(t, new(5.0), w.GapMs)
	assert.False(t, w.GapAtLeast)

	w.add(Summary{Verdict: "ok", GapMs: new(2000.0), GapAtLeast: true})
	w.add(Summary{Verdict: "ok", Operations: OperationCounts{OK: 9}, GapMs: new(7.0)})
	assert.Equal(t, new(2000.0), w.GapMs)
	assert.True(t, w.GapAtLeast)
	assert.Contains(t, w.Spreads(), Spread{"longest gap", []float64{5, 7, 2000}}, "a run without any responses must contribute its gap")
}

func TestRateConfidenceInterval(t *testing.T) {
	// The bounds are Clopper-Pearson limits. If no run or every run fails, they follow from 0.025^(1/n).
	r := RateOf(10, 100)
	assert.InDelta(t, 0.0490, r.Low, 0.0001)
	assert.InDelta(t, 0.1762, r.High, 0.0001)
	assert.Equal(t, "4.9 to 18 %", r.String())
	assert.Equal(t, "below 71 %", RateOf(0, 3).String())
	assert.Equal(t, "below 0.37 %", RateOf(0, 1000).String())
	assert.Equal(t, "78 to 100 %", RateOf(15, 15).String())
	assert.Equal(t, Rate{High: 1}, RateOf(0, 0), "without any runs, the interval must span 0 to 1")
}

func TestSeedsNeededForConfidence(t *testing.T) {
	// If the rate is unchanged, the probability that n runs all pass is 1/(n+1) when there are no
	// earlier runs, and about 2^-n when half of many earlier runs have failed.
	assert.InDelta(t, 0.5, Rate{}.surprise(1), 1e-9)
	assert.Equal(t, 18, OpenFailure{Clean: 1}.SeedsNeeded(), "19 passing runs in total reduce the probability to 1/20, or 5%")
	half := RateOf(50_000, 100_000)
	assert.InDelta(t, 1-1.0/16, half.surprise(4), 0.001)
	assert.Equal(t, 1, OpenFailure{Rate: half, Clean: 4}.SeedsNeeded())
	assert.Zero(t, OpenFailure{Rate: half, Clean: 6}.SeedsNeeded())
	assert.InDelta(t, 3475, OpenFailure{Rate: RateOf(1, 1000)}.SeedsNeeded(), 10, "a failure that was seen once may be much rarer than it seems")
}

// A results file may record the response gap as gapMs, as longestGapMs, or as both.
func TestResultsFileKeepsResponseGap(t *testing.T) {
	for fields, want := range map[string]float64{
		`"gapMs":5`:                    5,
		`"longestGapMs":900`:           900,
		`"longestGapMs":900,"gapMs":5`: 5,
		`"longestGapMs":900,"gapMs":0`: 0,
	} {
		var w Sweep
		line := `{"verdict":"ok","operations":{"ok":9},` + fields + `}`
		require.NoError(t, readResultsLine([]byte(line), false, nil, w.add))
		assert.Equal(t, &want, w.GapMs, fields)
		assert.Contains(t, w.Spreads(), Spread{"longest gap", []float64{want}}, fields)
	}
}
