package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/sim"
)

func TestExitedServerIsRecordedAsDown(t *testing.T) {
	const exit, beforeRestart = 500 * time.Millisecond, 900 * time.Millisecond
	for _, p := range []Protocol{Raft, Paxos} {
		r := Run(Scenario{
			Duration: 1200 * time.Millisecond,
			Set:      map[string]string{"leader": "S1"},
			Schedule: sim.Schedule{sim.FullDisk{Span: sim.Between(exit, 600*time.Millisecond), Target: "S1"}},
		}, p, 1)
		require.Equal(t, 1, r.Stats.Exits)
		overview := r.Overview()
		track := overview.Tracks[0]
		for _, at := range []time.Duration{exit - 1, beforeRestart, r.Length} {
			var drawn runrecord.View
			for _, turn := range track {
				if turn.At <= at {
					drawn = turn.View
				}
			}
			assert.Equal(t, at != beforeRestart, drawn.Up, "%s at %v", p.Name, at)
		}

		part := r.CloseUp(1, uint64(len(overview.Times)))
		var drawn runrecord.View
		for _, state := range part.States {
			if state.Server == 0 && part.Events[state.Event].At <= beforeRestart {
				drawn = state.View
			}
		}
		assert.Equal(t, viewOf(nil), drawn, p.Name)
	}
}

func TestReportWithoutTimelineEndsItsSentence(t *testing.T) {
	r := Run(Scenario{
		Duration: 500 * time.Millisecond,
		Schedule: sim.Schedule{},
		Expect:   []Expectation{Check("the leader changes", func(t *CheckT, _ *Result) { t.Error("it did not") })},
	}, Raft, 1)
	assert.Contains(t, r.Account(), "This report describes seed 1.")
}
