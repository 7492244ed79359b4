package schedules

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

func TestOccurrences(t *testing.T) {
	a, b := causal.Link{From: 1, To: 2}, causal.Link{From: 2, To: 1}
	incidents := []causal.Incident{
		{At: 5, Kind: causal.Crashed}, // before the fault
		{At: 11, Kind: causal.LinksChanged, Cut: []causal.Link{a}},
		{At: 12, Kind: causal.LinksChanged, Cut: []causal.Link{a, b}},
		{At: 13, Kind: causal.LinksChanged, Cut: []causal.Link{b}}, // restores link a
		{At: 14, Kind: causal.Paused},
		{At: 14, Kind: causal.Crashed},
		{At: 15, Kind: causal.Restarted},
		{At: 25, Kind: causal.Crashed}, // after the fault
	}
	span := sim.Between(10, 20)
	for _, f := range []sim.Fault{sim.Downfall{Span: span}, sim.Restart{Span: span}} {
		assert.Equal(t, []time.Duration{11, 12, 14}, Occurrences(sim.Schedule{f}, incidents, 30), f.Kind())
		assert.Equal(t, []time.Duration{11, 12}, Occurrences(sim.Schedule{f}, incidents, 13), f.Kind())
	}
	assert.Empty(t, Occurrences(sim.Schedule{sim.Crash{Span: span}}, incidents, 30))
}

func TestRemoveGapFromSchedule(t *testing.T) {
	crash := func(start, end time.Duration) sim.Fault { return sim.Crash{Span: sim.Between(start, end)} }
	before := sim.Schedule{crash(1, 5), crash(5, 15), crash(12, 18), crash(5, 30), crash(15, 30), crash(25, 0)}
	after := sim.Schedule{crash(1, 5), crash(5, 10), crash(5, 20), crash(10, 20), crash(15, 0)}
	assert.Equal(t, after, Gap{From: 10, To: 20}.RemoveFrom(before))
}
