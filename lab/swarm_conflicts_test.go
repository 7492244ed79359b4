package lab_test

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// forbidden says, for each fault that can be switched off, which faults of a schedule
// would be one of its kind. Other fields are named after their kind: slowCpu is slow-cpu.
var forbidden = map[string]func(f sim.Fault) bool{
	"crashAll": func(f sim.Fault) bool { c, ok := f.(sim.Crash); return ok && c.Target == sim.All },
	"oneWay": func(f sim.Fault) bool {
		cut, _ := f.(sim.Partition)
		return cut.Direction != sim.BothWays && !isClient(cut.Side) && cut.Other != sim.Clients
	},
	"cutClients":   func(f sim.Fault) bool { cut, _ := f.(sim.Partition); return cut.Other == sim.Clients },
	"clientCut":    func(f sim.Fault) bool { cut, _ := f.(sim.Partition); return isClient(cut.Side) },
	"clientCrash":  func(f sim.Fault) bool { c, _ := f.(sim.Crash); return isClient(c.Target) },
	"clientPause":  func(f sim.Fault) bool { p, _ := f.(sim.Pause); return isClient(p.Target) },
	"byType":       ofKind("filter"),
	"lowBandwidth": ofKind("bandwidth"),
}

func isClient(t sim.Target) bool { return strings.HasPrefix(string(t), "C") }

func ofKind(kind string) func(f sim.Fault) bool {
	return func(f sim.Fault) bool { return strings.EqualFold(strings.ReplaceAll(f.Kind(), "-", ""), kind) }
}

// TestOffMeansOff: a fault that is switched off is in no schedule, whatever else the swarm
// draws, its profile included. Without the setting, there are such faults.
func TestOffMeansOff(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 150
	for name, swarm := range map[string]func(map[string]string) (lab.Scenario, error){
		"swarm": lab.SwarmScenario, "queue-swarm": lab.QueueSwarmScenario,
	} {
		drawn, err := swarm(nil)
		require.NoError(t, err)
		var usual sim.Schedule
		for seed := range uint64(seeds) {
			usual = append(usual, scheduleOf(drawn, seed)...)
		}
		for _, field := range faultFields(t, drawn) {
			t.Run(name+"/"+field, func(t *testing.T) {
				is := forbidden[field]
				if is == nil {
					is = ofKind(field)
				}
				s, err := swarm(map[string]string{field: "off"})
				require.NoError(t, err)
				for seed := range uint64(seeds) {
					assert.False(t, slices.ContainsFunc(scheduleOf(s, seed), is), "seed %d", seed)
				}
				never := name == "queue-swarm" && (field == "wipe" || field == "lyingDisk")
				assert.Equal(t, !never, slices.ContainsFunc(usual, is), "in the schedules as they are drawn")
			})
		}
	}
}

// TestNoServerGoesDown: with all that stops a server switched off, a protocol without a disk
// keeps its memory. Seeds 5 and 18 have profiles that crash leaders.
func TestNoServerGoesDown(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.SwarmScenario(map[string]string{"crash": "off", "crashAll": "off", "downfall": "off", "wipe": "off", "restart": "off"})
	require.NoError(t, err)
	usual, err := lab.ByName("swarm")
	require.NoError(t, err)
	for _, seed := range []uint64{5, 18} {
		require.True(t, slices.ContainsFunc(scheduleOf(usual, seed), crashesLeaders), "seed %d no longer has such a profile", seed)
		r := lab.Run(s, lab.Raft, seed)
		assert.Zero(t, r.Stats.Crashes, "seed %d", seed)
		assert.Empty(t, r.Violation)
	}
	for _, theme := range []string{"deposed", "deaf"} {
		_, err = lab.SwarmScenario(map[string]string{"theme": theme, "partition": "off"})
		require.ErrorContains(t, err, "theme: "+theme+" conflicts with partition=off")
	}
}

func crashesLeaders(f sim.Fault) bool {
	downfall, ok := f.(sim.Downfall)
	return ok && downfall.By == sim.ByCrash
}

func scheduleOf(s lab.Scenario, seed uint64) sim.Schedule {
	varied := s.Vary(seed)
	return varied.Faults(rand.New(rand.NewPCG(seed, 0)), varied.Servers)
}

// faultFields lists the fields of a configuration that say how often a fault happens.
func faultFields(t *testing.T, s lab.Scenario) (names []string) {
	seen := make(map[string]bool)
	for seed := range uint64(50) {
		text, err := json.Marshal(s.Vary(seed).Config)
		require.NoError(t, err)
		var fields map[string]any
		require.NoError(t, json.Unmarshal(text, &fields))
		for name, value := range fields {
			if text, ok := value.(string); ok && text == "off" && !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
	}
	return names
}
