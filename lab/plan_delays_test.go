package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

// Every combination of delays in World must mean the same as the corresponding settings, in runs and
// in scripts.
func TestWorldDelaysMatchSettings(t *testing.T) {
	regions, err := Scenario{}.With("regions=A+B+C:40ms")
	require.NoError(t, err)
	delays := []struct {
		name  string
		field func(w *sim.Config) *sim.Distribution
	}{
		{"latency", func(w *sim.Config) *sim.Distribution { return &w.Network.Latency }},
		{"sync", func(w *sim.Config) *sim.Distribution { return &w.Disk.Sync }},
		{"cpu", func(w *sim.Config) *sim.Distribution { return &w.CPU.PerMessage }},
	}
	values := []time.Duration{-1, 0, 3 * time.Millisecond} // -1 omits the delay
	for combination := range 2 * 3 * 3 * 3 {
		var world sim.Config
		var settings []string
		for _, delay := range delays {
			if value := values[combination%3]; value >= 0 {
				*delay.field(&world) = sim.Constant(value)
				settings = append(settings, fmt.Sprint(delay.name, "=", value))
			}
			combination /= 3
		}
		if combination == 1 {
			world.Network.Regions = regions.draft(1).World.Network.Regions
			settings = append(settings, "regions=A+B+C:40ms")
		}
		for _, base := range []Scenario{{}, {harness: harness{purpose: forScript}}} {
			set, err := base.With(settings...)
			require.NoError(t, err)
			base.World = world
			want, got := set.draft(1).World, base.draft(1).World
			assert.Equal(t, want, got, settings)
			assert.NotZero(t, got.Network.Latency, settings)
			assert.NotZero(t, got.Disk.Sync, settings)
		}
	}
}

// A write takes four message delays and one disk sync.
func TestOmittedSyncTakesTime(t *testing.T) {
	median := func(sync sim.Distribution, settings ...string) float64 {
		s := Scenario{Schedule: sim.Schedule{}, Duration: time.Second}
		s.World.Network.Latency, s.World.Disk.Sync = sim.Constant(time.Millisecond), sync
		s, err := s.With(append(settings, "clients=1", "read-share=0")...)
		require.NoError(t, err)
		return Run(s, Raft, 1).Summary().LatencyMs.P50
	}
	assert.InDelta(t, 4+1, median(sim.Distribution{}), 0.4)
	assert.Equal(t, 4.0, median(sim.Constant(0)))
	assert.Equal(t, 4.0, median(sim.Distribution{}, "sync=0s"))
	assert.Equal(t, 4.0, median(sim.Distribution{}, "sync=constant(0s)"))
}

func TestWorldAssignedAfterSettingHasDefaults(t *testing.T) {
	s, err := Scenario{}.With("sync=0s")
	require.NoError(t, err)
	s.World = sim.Config{Network: sim.Network{Latency: sim.Constant(time.Millisecond)}}
	assert.Equal(t, localNetwork().Disk.Sync, s.draft(1).World.Disk.Sync)
}

// The replay of a swarm run stores a zero sync time as an omitted distribution.
func TestSwarmKeepsZeroSyncTime(t *testing.T) {
	for _, name := range []string{swarmName, queueSwarmName} {
		s, err := ByName(name)
		require.NoError(t, err)
		zeros := 0
		for seed := range uint64(30) {
			d := s.draft(seed)
			config, isSwarm := d.Config.(Swarm)
			if !isSwarm {
				config = d.Config.(QueueSwarm).Swarm
			}
			if config.Sync == (sim.Distribution{}) {
				zeros++
				assert.Equal(t, sim.Constant(0), d.World.Disk.Sync, "%s, seed %d", name, seed)
			}
		}
		assert.Positive(t, zeros, name)
	}
}
