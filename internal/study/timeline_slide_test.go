package study

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func TestTimelineSlides(t *testing.T) {
	testflags.OnlySlow(t)
	const crash = "crash,start=1s,target=leader"
	for name, c := range map[string]struct {
		faults   []string
		measure  Measure
		subtitle string
		axis     string
	}{
		"outage":       {[]string{crash}, LongestGap, `^Throughput recovers after a median of \d{3} ms$`, "throughput"},
		"baseline":     {[]string{"none", crash}, Throughput, `^Throughput recovers after a median of \d{3} ms$`, "throughput"},
		"no leader":    {[]string{crash}, Leaderless, `^The cluster regains a leader after a median of \d{3} ms$`, "runs without a leader"},
		"too few jobs": {[]string{crash}, Percentile(99.9), `^Throughput recovers`, "throughput"},
		"no recovery": {
			[]string{"crash,start=1s,target=majority"}, Throughput,
			`^Throughput falls from \d+ to 0 operations/s and does not recover before the run ends$`, "throughput",
		},
		"lasting rise": {[]string{"slow-disk,start=1s,target=all,perSync=30ms"}, p50, `^Median latency rises from [\d.]+ ms to \d+ ms$`, "median latency"},
		"peak":         {[]string{"slow-disk,start=1s,end=1500ms,target=all,perSync=30ms"}, p50, `to a peak of \d+ ms$`, "median latency"},
	} {
		t.Run(name, func(t *testing.T) {
			s := Study{Scenario: mustShorten(t, "steady servers=3 rate=100 duration=2s"), Measure: []Measure{c.measure}, Seeds: 4}
			if len(c.faults) > 1 {
				s.Vary = Vary("faults", c.faults...)
			} else {
				s.Scenario = mustShorten(t, "steady servers=3 rate=100 duration=2s faults="+c.faults[0])
			}
			table, view := timelineOf(t, s)
			slide := table.SlideOf(view)
			assert.Regexp(t, c.subtitle, slide.Subtitle)
			assert.LessOrEqual(t, wordCount(slide.Title), maxTitleWords)
			assert.NotContains(t, slide.Faults, "from 1 s", "the axis starts at the fault")
			require.Len(t, slide.Panels, 1)
			assert.Contains(t, slide.Panels[0].Y.Label, c.axis)
			assert.Len(t, slide.Panels[0].Formulas, len(c.faults)-1, "the baseline is a reference line")
			assert.Equal(t, len(c.faults) > 1, slices.Contains(slide.Warnings, oneBandWarning))
			assert.Equal(t, !hasIntervals(slide.Panels...), strings.Contains(strings.Join(slide.Warnings, " "), "no confidence band"))
		})
	}
}

func TestBaselineDoesNotTakeTheOnlyBand(t *testing.T) {
	testflags.OnlySlow(t)
	harmless := Vary("faults", "none", "slow-disk,start=1s,target=follower,perSync=1ms", "slow-disk,start=1s,target=follower,perSync=2ms")
	table, view := timelineOf(t, Study{Scenario: mustShorten(t, "steady servers=3 rate=100 duration=2s"), Vary: harmless, Measure: []Measure{Throughput}, Seeds: 4})
	slide := table.SlideOf(view)
	require.Len(t, slide.Panels, 1)
	assert.True(t, hasIntervals(slide.Panels...))
	assert.Contains(t, slide.Warnings, oneBandWarning)
}

func TestSubtitleComparesProtocolsOnlyIfTheyClearlyDiffer(t *testing.T) {
	spread := func(shift float64) recoveryTimes {
		var runs []runRecovery
		for i := range 20 {
			runs = append(runs, runRecovery{isAffected: true, at: shift + float64(10*i), hasRecovered: true})
		}
		return summariseRecovery(runs)
	}
	assert.False(t, spread(200).clearlyDiffers(spread(230), 0.5))
	assert.True(t, spread(200).clearlyDiffers(spread(300), 0.5))
	assert.True(t, spread(300).clearlyDiffers(spread(200), 0.9))
}

func TestConsumersAreCountedPerQueue(t *testing.T) {
	orders, failed := lab.Consumer{Queue: "orders"}, lab.Consumer{Queue: "failed"}
	queues := lab.Queues{"orders": {DeadLetters: "failed"}, "failed": {}}
	assert.Equal(t, "1 consumer each for “orders” and “failed”", describeConsumers(ordersFor(queues, orders, failed)))
	assert.Equal(t, "2 consumers of “orders”, 1 consumer of “failed”", describeConsumers(ordersFor(queues, orders, orders, failed)))
	assert.Equal(t, "2 consumers", describeConsumers(ordersFor(lab.Queues{"orders": {}}, orders, orders)))
}
