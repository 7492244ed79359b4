package study

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/testing/testflags"
)

// When the window is full, throughput is one window of commands per replication round. This holds
// even if the backlog takes longer to clear than the warm-up or the client timeout.
func TestWindowLimitsThroughput(t *testing.T) {
	type world struct {
		settings    string
		round       float64 // in seconds: a round trip and a sync
		hasSlowDisk bool
	}
	worlds := []world{
		{"regions=A+B+C/A:100ms leader=A latency=1ms sync=1ms", 0.103, false},
		{"latency=20ms sync=1ms", 0.041, false},
		{"latency=10ms sync=30ms", 0.05, true},
		{"latency=uniform(19.5ms,20.5ms) sync=uniform(500us,1500us)", 0.041, false},
	}
	windows := []struct {
		settings string
		inFlight int
		size     float64
	}{
		{"batching=off pipelining=off", 0, 1},
		{"batching=on pipelining=on", 4, 4},
		{"batching=off pipelining=on", 1, 1},
		{"batching=on pipelining=off", 2, 2},
	}
	loads := []string{"clients=128 think=0s", "clients=12 think=0s", "rate=200"}
	for _, w := range worlds[:testflags.Amount(1, len(worlds))] {
		for _, window := range windows[:testflags.Amount(2, len(windows))] {
			for _, load := range loads[:testflags.Amount(1, len(loads))] {
				line := fmt.Sprintf("steady servers=3 read-share=0 duration=3s %s %s %s", w.settings, window.settings, load)
				s := mustShorten(t, line)
				s.Settings.InFlight = window.inFlight
				s.SafetyOnly = true
				table := measured(t, Study{Scenario: s, Measure: []Measure{Throughput}, Seeds: 3, Why: true})
				for protocol, curve := range table.Panels()[0].Curves {
					name := fmt.Sprintf("%s in %s with %d in flight", curve.Name, line, window.inFlight)
					assert.Contains(t, curve.Points[0].Limit, string(critical.Window), name)
					formula, got := window.size/w.round, table.Rows[0].Estimates[protocol].Value
					assert.Less(t, got, 1.05*formula, name)
					// The formula is only an upper bound if clients give up before their responses arrive, or if a
					// command may wait for another command's slow sync.
					if table.hiddenFailures() == nil && (window.size == 1 || !w.hasSlowDisk) {
						assert.InEpsilon(t, formula, got, 0.05, name)
					}
				}
			}
		}
	}
}

// A long backlog does not by itself mean that the window is the bottleneck.
func TestOtherBottlenecksAreNotAttributedToWindow(t *testing.T) {
	testflags.OnlySlow(t)
	const busy = "steady servers=3 latency=1ms clients=128 think=0s read-share=0 duration=1500ms "
	for line, limit := range map[string]string{
		busy + "sync=30ms batching=off":                               "the leader's disk and a server's disk",
		busy + "sync=1ms cpu=500us":                                   string(critical.LeaderProcessor),
		busy + "sync=lognormal(30ms,0.3) latency=lognormal(10ms,0.5)": "the clients",
		busy + "sync=1ms latency=40ms":                                "the clients",
	} {
		for _, curve := range whyStudy(t, line, 3, Throughput).Panels()[0].Curves {
			assert.Equal(t, limit, curve.Points[0].Limit, "%s in %s", curve.Name, line)
		}
	}
}
