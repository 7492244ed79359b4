package study

import (
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/stats"
	"quorumlab/lab"
)

func TestSummaryContainsOnlyFindingsAndWarnings(t *testing.T) {
	s := mustShorten(t, "steady servers=3 clients=1 terms=own duration=1s faults=crash,start=600ms,target=all")
	table := measured(t, Study{Scenario: s, Measure: []Measure{LongestGap}, Seeds: 3, Why: true})
	text := strings.Join(strings.Fields(table.Summary()), " ")
	assert.Regexp(t, `^The outage is at least .* verdict .* is mainly due to the fault “all servers down”.* lower bound.* Raft and Paxos are not matched`, text)
	for _, detail := range []string{"components of the", "control experiments for", "PreVote", "invariants"} {
		assert.NotContains(t, text, detail)
		assert.Contains(t, table.String(), detail)
	}
}

func studyOfFunction(t *testing.T, of func(*lab.Result) float64) Study {
	s := mustShorten(t, "steady servers=1 clients=1 duration=500ms")
	return Study{Scenario: s, Protocols: onlyRaft, Measure: []Measure{MeasureFunc("mine", "", of)}, Seeds: 5}
}

func TestInfiniteValueMakesEstimateInfinite(t *testing.T) {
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
		assert.True(t, stats.IsFinite(table.Views()[0].Panels[0].Y.Max))
	}
}

func TestAxisCoversIntervalOfNegativeMetric(t *testing.T) {
	s := studyOfFunction(t, func(r *lab.Result) float64 { return -3 - float64(r.Seed) })
	s.Vary = Vary("sync", "1ms", "2ms")
	table := measured(t, s)
	assert.GreaterOrEqual(t, table.Panels()[0].Y.Max, table.Rows[0].Estimates[0].High)
	assert.LessOrEqual(t, table.Panels()[0].Y.Min, table.Rows[0].Estimates[0].Low)
}

func TestAbortedMeasureFuncReportsSeed(t *testing.T) {
	for want, stop := range map[string]func(){"panicked: boom": func() { panic("boom") }, "stopped the test": runtime.Goexit} {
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

func TestNoisyPointDoesNotHideIncrease(t *testing.T) {
	s := studyOfFunction(t, func(r *lab.Result) float64 {
		if r.Scenario.Servers == 3 && r.Seed == 1 {
			return 1000
		}
		return 10.5*float64(r.Scenario.Servers) + float64(r.Seed)/100
	})
	s.Scenario = mustShorten(t, "steady clients=1 duration=600ms")
	s.Vary, s.Why = Vary("servers", 1, 2, 3), true
	assert.Regexp(t, `10.5\d* with servers=1, and 21.0\d* with servers=2`, measured(t, s).Explanations()[0])
}

func TestFindingStatesWhichValueCausesOverload(t *testing.T) {
	s := onOneProtocol(t, "steady servers=1 rate=100 duration=2s", Mean)
	s.Why = true
	for _, steady := range []string{"1ns", "2ms"} { // only the second value raises the latency before the overload
		s.Vary = Vary("cpu", "0s", steady, "20ms")
		answer := measured(t, s).Answer()[0]
		assert.Contains(t, answer, "the service is overloaded with 20 ms of CPU time per message.")
		assert.NotContains(t, answer, "inconclusive")
	}
}

func TestStudyWarnsIfLargeValuesHaveNoBandwidthLimit(t *testing.T) {
	for _, c := range []struct {
		settings string
		measure  Measure
		warns    bool
	}{
		{"value-size=1000", Mean, true},
		{"value-size=1000", Bytes, false},
		{"value-size=1000 faults=bandwidth,start=0s,bytesPerSecond=1000000", Mean, false},
		{"sync=2ms", Mean, false},
	} {
		table := measured(t, onOneProtocol(t, "steady servers=3 clients=1 duration=600ms "+c.settings, c.measure))
		assert.Equal(t, c.warns, strings.Contains(table.Summary(), "Large values take no extra time"), "%v", c)
	}
}

func TestTwoRegionPartitionIsSymmetric(t *testing.T) {
	latency := func(side string) float64 {
		const cut = "steady servers=3 regions=A+A+B:4ms leader=A rate=50 duration=1500ms faults=partition,start=600ms,end=1s,side="
		return measured(t, onOneProtocol(t, cut+side, Mean)).At(lab.Raft, Mean).Value
	}
	assert.Equal(t, latency("A"), latency("B"))
}

func TestCaptionWarnsIfOutageAffectsOnlySomeClients(t *testing.T) {
	const cut = "steady servers=3 rate=20 duration=1s faults=partition,start=600ms,side=C regions="
	for _, c := range []struct {
		regions string
		measure Measure
		warns   bool
	}{
		{"A+B+C:4ms", LongestGap, true},
		{"A+B+C:4ms", Availability, false}, // it excludes the waits of a partitioned client
		{"A+B+C:4ms", Answered, false},
		{"A+B+C/A:4ms", LongestGap, false},
		{"A+B+C/C:4ms", LongestGap, false},
	} {
		table := measured(t, onOneProtocol(t, cut+c.regions, c.measure))
		assert.Equal(t, c.warns, strings.Contains(table.Caption(), "only some clients"), "%v", c)
	}
}

// printedExplanations returns the paragraphs of root-cause analysis, after checking that there is
// at least one and that the text report contains them all.
func printedExplanations(t *testing.T, table *Table) []string {
	t.Helper()
	unwrap := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	paragraphs, report := table.Explanations(), unwrap(table.String())
	require.NotEmpty(t, paragraphs)
	for _, paragraph := range paragraphs {
		assert.Contains(t, report, unwrap(paragraph))
	}
	return paragraphs
}

func TestSeedWhoseFaultMissesLeaderIsExcludedForAllProtocols(t *testing.T) {
	s := slideStudy(t, "duration=1s")
	s.Protocols, s.Vary, s.Measure, s.Seeds = []lab.Protocol{lab.Raft, lab.Alone}, Vary("latency", "1ms", "5ms"), []Measure{Mean}, 5
	plan := measured(t, s).plan
	secondSeed := plan.outcomes[plan.RunsPerSeed():]
	secondSeed[0].missesLeader = true
	secondSeed[1].values[0] = 1e6
	table := plan.Table()
	assert.InDelta(t, 2, table.At(lab.Alone, Mean, "1ms").Value, 0.01)
	assert.Equal(t, Different, table.Verdict(Mean, "1ms"))
	assert.Contains(t, table.Sentence(), "rises to")
	assert.Contains(t, strings.Join(strings.Fields(table.Summary()), " "), "Excluded seeds: 2 with latency=1ms.")
	assert.Equal(t, 2, strings.Count(string(table.RunsCSV()), faultsMissed))
}

func TestMedianIsReportedAsUnstableIfBacklogGrows(t *testing.T) {
	growing := &outcome{values: []float64{7}, latencies: latencies{sorted: slices.Repeat([]float64{7}, 20), exactBelow: math.Inf(1)}}
	growing.Backlog.Means = [batches]float64{1, 2, 3, 4, 5, 6, 7, 8}
	runs := []*outcome{growing, growing, growing}
	median := estimate(runs, Percentile(50), 0)
	assert.False(t, median.AtLeast)
	assert.Equal(t, "7.00, not stabilised", median.String())
	assert.Equal(t, Undecided, Compare(median, median, 1, 1).Verdict)
	assert.True(t, estimate(runs, Mean, 0).AtLeast)
}

func TestNotesSuggestRelevantSettings(t *testing.T) {
	const crash = "faults=crash,start=500ms,end=800ms,target=follower"
	notes := func(vary Variable, settings ...string) string {
		s := raftThroughput(t, append(settings, "duration=1s")...)
		s.Vary = vary
		return strings.Join(measured(t, s).Notes(), " ")
	}
	assert.Contains(t, notes(Vary("rate", 10, 20)), "cpu setting is zero")
	assert.Contains(t, notes(Vary("clients", 1, 2)), "cpu setting is zero")
	assert.NotContains(t, notes(Vary("rate", 10, 20), "cpu=10us"), "cpu setting is zero")
	assert.NotRegexp(t, "cpu setting is zero|measure-during", notes(Vary("servers", 1, 3)))
	assert.Contains(t, notes(Variable{}, crash), "measure-during=faults")
	assert.NotContains(t, notes(Variable{}, crash, "measure-during=faults"), "measure-during")
}
