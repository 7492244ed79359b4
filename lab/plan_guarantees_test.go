package lab

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/node"
	"quorumlab/sim"
)

func TestMostDown(t *testing.T) {
	for _, c := range []struct {
		g               Guarantees
		one, four, five int // servers
	}{
		{Guarantees{}, 1, 4, 5},
		{Guarantees{NoDisk: true}, 0, 1, 2},
		{Guarantees{MaxDown: Minority}, 0, 1, 2},
		{Guarantees{MaxDown: 1}, 1, 1, 1},
		{Guarantees{MaxDown: 1, NoDisk: true}, 0, 1, 1},
		{Guarantees{MaxDown: NoServer}, 0, 0, 0},
	} {
		assert.Equal(t, []int{c.one, c.four, c.five}, []int{c.g.MostDown(1), c.g.MostDown(4), c.g.MostDown(5)}, "%+v", c.g)
	}
}

// TestOldFieldsStillPromise: programs that set the fields of earlier releases keep working.
func TestOldFieldsStillPromise(t *testing.T) {
	p := Protocol{Reconfigures: true, Repairs: true, Forgets: true}
	assert.Equal(t, Guarantees{ChangesMembers: true, RepairsDisks: true, MayForget: true}, p.Promises())
	assert.Equal(t, Guarantees{ChangesMembers: true, RepairsDisks: true}, Raft.Promises())
}

// TestLimitDown: whatever a swarm draws, few servers stop, and a second time nothing changes.
func TestLimitDown(t *testing.T) {
	testflags.OnlySlow(t)
	s := namedSwarm()
	stopping := 0
	for seed := range uint64(300) {
		drawn := s.shownFor(seed)
		for _, g := range []Guarantees{{NoDisk: true}, {MaxDown: 1}, {MaxDown: NoServer}} {
			limited := planOf(drawn, Protocol{Guarantees: g}, seed)
			schedule := limited.schedule
			require.NoError(t, schedule.ValidateFor(drawn.Servers+drawn.Spares, len(drawn.Clients)), "seed %d", seed)
			var stopped []node.ID
			other := 0
			for _, f := range schedule {
				by := schedules.ServersIn(sim.TraitsOf(f).Stops, drawn.Servers)
				stopped, other = append(stopped, by.Named...), other+by.Other
				require.False(t, g.NoDisk && schedules.IsDiskFault(f), "%v", f)
			}
			slices.Sort(stopped)
			stopped = slices.Compact(stopped)
			require.LessOrEqual(t, len(stopped)+other, g.MostDown(drawn.Servers), "seed %d, %+v: %v", seed, g, schedule)
			stopping += len(stopped)
			if target, heals := schedules.HealedTarget(schedule); heals {
				for _, id := range schedules.Servers(drawn.Servers) {
					_, lost := schedules.LostMachines(schedule)[id]
					require.True(t, lost || target.Includes(sim.All) || target.Includes(sim.Machine(id)), "seed %d: %s is not healed", seed, target)
				}
			}
			limited.Faults = func(*rand.Rand, int) sim.Schedule { return schedule }
			require.True(t, reflect.DeepEqual(schedule, g.limit(limited.schedule, limited.Servers, limited.Spares, faultStream(seed+1))), "seed %d", seed)
		}
	}
	assert.Greater(t, stopping, 300)
}

// TestLimitCrashes: if there are no faults but crashes, different servers may stop one after the
// other. Crashes of too many become crashes of fewer.
func TestLimitCrashes(t *testing.T) {
	crash := func(target sim.Target, from, to time.Duration) sim.Fault {
		return sim.Crash{Span: sim.Between(from*time.Millisecond, to*time.Millisecond), Target: target}
	}
	limited := func(schedule ...sim.Fault) sim.Schedule {
		return schedules.LimitDown(schedule, 1, 3, rand.New(rand.NewPCG(1, 1)))
	}
	apart := sim.Schedule{crash(sim.Leader, 1000, 2000), crash(sim.Follower, 2500, 3000)}
	assert.Equal(t, apart, limited(apart...))
	assert.Equal(t, sim.Schedule{crash(sim.Minority, 1000, 2000)}, limited(crash(sim.All, 1000, 2000)))
	deposed := limited(swarm.Deafen(Swarm{Theme: Deposed}, 0, time.Second)...)
	assert.Len(t, deposed, 2, "a server that is cut off for good counts as down: %v", deposed)
	close := limited(crash(sim.Leader, 1000, 2000), crash(sim.Follower, 2499, 3000))
	require.Len(t, close, 2)
	assert.Equal(t, close[0].(sim.Crash).Target, close[1].(sim.Crash).Target, "the first may still be recovering")
}
