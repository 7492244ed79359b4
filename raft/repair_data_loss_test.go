package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

// A follower loses acknowledged entries if its disk is wiped, or if the disk ignores syncs before
// a crash. The leader detects the loss and resends everything, as a snapshot if necessary,
// without losing its leadership.
func TestFollowerCatchesUpAfterDataLoss(t *testing.T) {
	testflags.OnlySlow(t)
	const s = sim.Duration(time.Second)
	for name, faults := range map[string]func(target sim.Target) sim.Schedule{
		"wiped": func(target sim.Target) sim.Schedule {
			return sim.Schedule{sim.Wipe{Span: sim.Span{Start: 3 * s, End: 3*s + s/10}, Target: target}}
		},
		"lying disk": func(target sim.Target) sim.Schedule {
			return sim.Schedule{
				sim.LyingDisk{Span: sim.Span{Start: s, End: 3*s + s/20}, Target: target},
				sim.Crash{Span: sim.Span{Start: 3 * s, End: 3*s + s/10}, Target: target},
			}
		},
	} {
		for _, set := range []struct {
			name   string
			change func(c *raft.Config)
		}{
			{"defaults", func(*raft.Config) {}},
			{"snapshots", func(c *raft.Config) { c.SnapshotEntries, c.SnapshotKeep, c.SnapshotChunkBytes = 50, 10, 16 }},
			{"without pipelining", func(c *raft.Config) { c.Pipelining = false }},
		} {
			t.Run(name+"/"+set.name, func(t *testing.T) {
				for seed := range uint64(3) {
					settings := raft.DefaultConfig(ids(5))
					set.change(&settings)
					c := newClusterOf(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Uniform(time.Millisecond, 3*time.Millisecond)}}, 5, settings, 2, 1000)
					require.NoError(t, c.world.Run(time.Second))
					c.world.Watch(nil) // disable the invariants, which would report that the follower forgot its vote
					leader := c.world.Leader()
					follower := c.servers[int(leader)%5]
					c.world.Inject(faults(sim.Machine(follower)))
					require.NoError(t, c.world.Run(20*time.Second))

					require.True(t, c.done())
					require.Equal(t, leader, c.world.Leader(), "seed %d: the leader must not change", seed)
					require.Equal(t, c.server(leader).LastApplied(), c.server(follower).LastApplied(), "seed %d", seed)
					require.False(t, c.server(follower).Repairing(), "seed %d: the follower must finish its repair", seed)
					if name == "wiped" && set.name != "snapshots" { // in the other cases, a snapshot may restore everything, or the write-ahead log detects the loss
						require.Contains(t, c.world.Marks(), string(raft.MarkLossReported), "seed %d", seed)
					}
				}
			})
		}
	}
}

func (c *cluster) server(id node.ID) *raft.Server { return c.world.Handler(id).(*raft.Server) }
