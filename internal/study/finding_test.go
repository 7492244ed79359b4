package study

import (
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

func TestSummaryHasTheAnswerAndTheWarnings(t *testing.T) {
	s := mustShorten(t, "steady servers=3 clients=1 terms=own duration=1s faults=crash,start=600ms,target=all")
	table := measured(t, Study{Scenario: s, Measure: []Measure{LongestGap}, Seeds: 3, Why: true})
	text := strings.Join(strings.Fields(table.Summary()), " ")
	assert.Regexp(t, `The cause is the fault “crash: all down”.* at least .* verdict .* lower bound.* not on equal terms`, text)
	for _, detail := range []string{"parts of the", "experiments on", "PreVote", "invariants"} {
		assert.NotContains(t, text, detail)
		assert.Contains(t, table.String(), detail)
	}
}

func studyOfFunction(t *testing.T, of func(*lab.Result) float64) Study {
	s := mustShorten(t, "steady servers=1 clients=1 duration=500ms")
	return Study{Scenario: s, Protocols: onlyRaft, Measure: []Measure{MeasureFunc("mine", "", of)}, Seeds: 5}
}

func TestInfiniteRunExceedsEveryLimit(t *testing.T) {
	for _, sign := range []int{1, -1} {
		s := studyOfFunction(t, func(r *lab.Result) float64 { return float64(sign) / float64(r.Seed-1) })
		s.Distribution = true
		table := measured(t, s)
		e := table.At(lab.Raft, s.Measure[0])
		assert.True(t, math.IsInf(e.Value, sign) && math.IsInf(e.Low, sign) && math.IsInf(e.High, sign), "%#v", e)
		assert.True(t, math.IsInf(table.Percentile(lab.Raft, s.Measure[0], float64(50+50*sign)).Value, sign))
		assert.Equal(t, "infinite", e.String())
		assert.Contains(t, string(table.RunsCSV()), "Inf")
		assert.Contains(t, table.Summary(), "infinite")
		assert.True(t, isFinite(table.Views()[0].Panels[0].Y.Max))
	}
}

func TestAxisHasTheBandOfANegativeMeasure(t *testing.T) {
	s := studyOfFunction(t, func(r *lab.Result) float64 { return -3 - float64(r.Seed) })
	s.Vary = Vary("sync", "1ms", "2ms")
	table := measured(t, s)
	assert.GreaterOrEqual(t, table.Panels()[0].Y.Max, table.Rows[0].Estimates[0].High)
	assert.LessOrEqual(t, table.Panels()[0].Y.Min, table.Rows[0].Estimates[0].Low)
}

func TestFunctionThatDoesNotReturnNamesItsSeed(t *testing.T) {
	for want, stop := range map[string]func(){"has panicked: boom": func() { panic("boom") }, "has stopped the test": runtime.Goexit} {
		_, err := Run(t.Context(), studyOfFunction(t, func(r *lab.Result) float64 {
			if r.Seed >= 3 {
				stop()
			}
			return 1
		}), 0, nil)
		var stopped *CallbackError
		require.ErrorAs(t, err, &stopped)
		assert.EqualValues(t, 3, stopped.Seed)
		assert.ErrorContains(t, err, `Raft, seed 3: the MeasureFunc "mine" `+want)
	}
}
