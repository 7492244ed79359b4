package paxos_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// corruptingServer simulates disk corruption while a server is down. At each start for which
// shouldCorrupt returns true, it flips one bit in each log and snapshot file.
type corruptingServer struct {
	*paxos.Server
	env           node.Env
	shouldCorrupt func(env node.Env) bool
}

func (r corruptingServer) Start() {
	if r.shouldCorrupt(r.env) {
		disk := r.env.Disk()
		files, _ := disk.List()
		for _, name := range files {
			content, _ := disk.Read(name)
			if strings.Contains(name, "promise") || len(content) == 0 {
				continue
			}
			changed := append([]byte(nil), content...)
			changed[r.env.Rand().IntN(len(changed))] ^= 0x10
			if disk.Replace(name, changed) != nil {
				panic("the disk is full")
			}
		}
	}
	r.Server.Start()
}

// The servers restart one at a time, usually with a corrupt disk. No acknowledged write is lost,
// because a server that may have lost values makes no promises until it has recovered them.
func TestClusterRepairsCorruptDisks(t *testing.T) {
	testflags.OnlySlow(t)
	seeds := seedsOf(60, 2)
	reached := make(marks)
	for seed := range seeds {
		random := rand.New(rand.NewPCG(seed, 5))
		c := newClusterOf(sim.Config{
			Seed:    seed,
			Network: sim.Network{Latency: sim.LogNormal(2*ms, 0.5), Loss: 0.02},
			Disk:    sim.DiskTiming{Sync: sim.Exponential(2 * ms)},
		}, 3, func(s *paxos.Config) { s.SnapshotSlots, s.Window = 40, 64 },
			func(env node.Env, s *paxos.Server) node.Handler {
				return corruptingServer{s, env, func(env node.Env) bool { return env.Now() > seconds && env.Rand().IntN(4) > 0 }}
			})
		c.Observe(reached)
		for range 4 {
			c.addClient(0, 300, 1)
		}
		for i := range 8 {
			start := seconds + 700*ms*time.Duration(i)
			c.Inject(sim.Schedule{sim.Crash{
				Span:   sim.Between(start, start+ms*time.Duration(1+random.IntN(200))),
				Target: sim.Machine(node.ID(1 + random.IntN(3))),
			}})
		}
		require.NoError(t, c.Run(7*seconds), "seed %d", seed)
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) { c.run(t, 60*seconds) })
	}
	require.Positive(t, reached[paxos.Repaired])
	t.Log(reached)
}
