package study

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func textOfSlide(s Slide) string {
	return fmt.Sprintln(s.Subtitle, s.Panels[0].X.Label, s.Panels[0].Y.Label, s.Setup, s.Warnings)
}

// Each case has a setup that would mislead, and a remedy that must remove the explanation.
func TestPitfallsAreExplained(t *testing.T) {
	testflags.OnlySlow(t)
	const crash = "faults=crash,start=1s,target=leader"
	capacity := strings.Join(capacitySettings, " ")
	for name, c := range map[string]struct {
		scenario, remedy string
		grouping         Grouping
		vary             Variable
		measure          Measure
		slide, advice    string
	}{
		"servers":       {"steady", capacity, "", Vary("servers", 3, 5), Throughput, "; the clients limit", `"clients=32", "think=0s"`},
		"batching":      {"steady", capacity, "", Vary("batching", "off", "on"), Throughput, "; the clients limit", "offered load"},
		"open loop":     {"steady rate=300", "cpu=4ms", "", Variable{}, Throughput, "; the clients limit", "offered load"},
		"no think time": {"steady clients=2 think=0s", "cpu=4ms", "", Variable{}, Throughput, "; the clients limit", "offered load"},
		"consumers":     {"queue-simple publish-rate=50 work-time=40ms duration=5s", "work-time=200ms", "", Vary("consumers", 1, 4), Throughput, "publish rate limits the throughput with 4 consumers", "raise publish-rate"},
		"reads":         {"steady", "", OperationKind, Vary("reads", "log", "lease"), p50, "of reads and writes combined", "OperationKind"},
		"mix":           {"steady reads=lease", "read-share=1", "", Variable{}, p50, "about 50 % reads", "OperationKind"},
		"regions":       {"steady regions=A+B+C:10ms", "", ClientRegion, Variable{}, p50, "across all client regions", "ClientRegion"},
		"read share":    {"steady", "reads=lease", "", Vary("read-share", "0", "1"), p50, "through the log", "reads=lease"},
		"elections":     {"steady", "rate=10 loss=20% pre-vote=off", "", Vary("election-timeout", "25ms", "50ms"), Elections, "0 at every point", "needless elections"},
		"duplicates":    {"queue-simple consumers=2", "lease=100ms work-time=150ms", "", Variable{}, Duplicates, "in one step", "a handler"},
		"no crash":      {"steady", crash, "", Variable{}, LongestGap, "never replaced", "faults=crash"},
		"closed loop":   {"steady " + crash, "rate=100", "", Variable{}, Mean, "understate", "open-loop"},
	} {
		t.Run(name, func(t *testing.T) {
			run := func(remedy string, g Grouping) (slide, notes string) {
				words := strings.Fields(c.scenario + " " + remedy)
				s := scenario(t, words[0], "duration=2s")
				for _, setting := range words[1:] {
					var err error
					s, err = s.With(setting)
					assert.NoError(t, err)
				}
				table := measured(t, Study{Scenario: s, Vary: c.vary, Measure: []Measure{c.measure}, GroupBy: g, Protocols: []lab.Protocol{lab.Raft}, Seeds: 3})
				return textOfSlide(table.Slide()), strings.Join(table.cautions(), " ")
			}
			slide, notes := run("", "")
			assert.Contains(t, slide, c.slide)
			assert.Contains(t, notes, c.advice)
			slide, notes = run(c.remedy, c.grouping)
			assert.NotContains(t, slide, c.slide)
			assert.NotContains(t, notes, c.advice)
		})
	}
}

func TestSlideDefinesWhatItCounts(t *testing.T) {
	s := raftThroughput(t, "duration=1s", "rate=10")
	s.Vary, s.By, s.Measure = Vary("latency", "1ms", "2ms"), Vary("election-timeout", "50ms", "100ms"), []Measure{Elections, Messages}
	text := textOfSlide(measured(t, s).Slide())
	for _, want := range []string{"The number of new leaders is 0 at every point", "after the first election", "one-way network latency", "without jitter", "Heartbeat interval: a third", "clients are not counted"} {
		assert.Contains(t, text, want)
	}
}

func TestTimelineExplainsItsCurve(t *testing.T) {
	testflags.OnlySlow(t)
	table, view := timelineOf(t, raftThroughput(t, "duration=4s", "rate=200", "faults=crash,start=1s,end=3s,target=leader"))
	panel := table.SlideOf(view).Panels[0]
	assert.Greater(t, panel.X.Max, 2.2, "the crash lasts 2 s")
	assert.Equal(t, "old leader down", panel.Shades[0].Label)
	assert.Contains(t, panel.Y.Label, "mean of all runs")
	assert.Empty(t, table.timelineNotes())

	table, _ = timelineOf(t, raftThroughput(t, "duration=2s", "faults=crash,start=1s,target=majority"))
	assert.Contains(t, table.Summary(), "duration=4s")
}
