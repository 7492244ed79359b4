package raft_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// A single-server cluster depends entirely on one disk. Whenever it crashes, even during a write,
// and whichever unsynced sectors survive, it must recover its term and all acknowledged entries,
// sessions and snapshots.
func TestSingleServerKeepsAcknowledgedWritesInAnyCrash(t *testing.T) {
	const requests = 20
	for _, clients := range []int{1, 2} {
		for _, disk := range []sim.DiskTiming{
			{Sync: sim.Constant(3 * time.Millisecond)},
			{Sync: sim.Constant(3 * time.Millisecond), SectorSize: 48}, // records span multiple sectors
		} {
			t.Run(fmt.Sprintf("clients=%d/sector=%d", clients, disk.SectorSize), func(t *testing.T) {
				settings := raft.DefaultConfig(ids(1))
				settings.SnapshotEntries, settings.SnapshotKeep = 4, 1
				c := newClusterOf(sim.Config{
					Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}, Disk: disk,
				}, 1, settings, clients, requests)
				crashes := 0
				synced := true // whether a handler has run, and may have written, since the last check
				c.world.Observe(sim.ObserverFunc(func(*sim.Event) { synced = true }), sim.Synced, sim.Delivered, sim.Expired, sim.Started)
				for len(c.clients) < clients || !c.done() {
					require.True(t, c.world.Step())
					if synced {
						synced = false
						crashes += c.crashEveryWay(t, settings)
					}
				}
				t.Log(crashes, "crash states")
				require.Greater(t, crashes, 100)
			})
		}
	}
}

// crashEveryWay starts and checks a new server on every disk state that a crash could leave now.
// It returns the number of states.
func (c *cluster) crashEveryWay(t *testing.T, settings raft.Config) (ways int) {
	t.Helper()
	var acknowledged int64
	for _, k := range c.clients {
		acknowledged += int64(len(k.answers))
	}
	promised := raft.Term(0) // if the server is the leader, its term must survive the crash
	if s, ok := c.world.Handler(1).(*raft.Server); ok && s.Role() == raft.Leader {
		promised = s.Term()
	}
	for files := range c.world.CrashStates(1) {
		ways++
		var counter rsm.Counter
		w := sim.New(sim.Config{Seed: 2, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
		id := w.AddServer(func(env node.Env) node.Handler { return raft.New(env, settings, &counter) })
		w.LoadDisk(id, files)
		var ended error
		w.Observe(sim.ObserverFunc(func(e *sim.Event) { ended = e.Err }), sim.Exited)
		require.NoError(t, w.Run(time.Second))
		require.NoError(t, ended)
		s := w.Handler(id).(*raft.Server)
		require.Equal(t, raft.Leader, s.Role(), "%v", s)
		require.False(t, s.Repairing(), "a crash must not be mistaken for corruption")
		require.Greater(t, s.Term(), promised)
		result, err := rsm.DecodeCounterResult(counter.Read(rsm.ReadCounter()))
		require.NoError(t, err)
		require.GreaterOrEqual(t, result.Value, acknowledged, "%v", s)
		for _, k := range c.clients { // a duplicate of an acknowledged request must not be applied again
			c.requireDeduplicated(t, w, k)
		}
	}
	return ways
}

// requireDeduplicated resends a client's last acknowledged request, and checks that the server
// returns the original result.
func (c *cluster) requireDeduplicated(t *testing.T, w *sim.World, k *client) {
	t.Helper()
	if len(k.answers) == 0 {
		return
	}
	last := k.answers[len(k.answers)-1]
	again := &retry{request: rsm.Request{Client: k.id, Sequence: k.sequence - 1, Command: rsm.Add(1)}}
	w.AddClient(func(env node.Env) node.Handler { again.env = env; return again })
	require.NoError(t, w.Run(w.Now()+10*time.Millisecond))
	if again.reply == nil {
		return // the client's next request also survived, so the server ignores this one
	}
	result, err := rsm.DecodeCounterResult(again.reply.Result)
	require.NoError(t, err)
	require.Equal(t, last, result.Value)
}

// retry is a client that resends one request and records the reply.
type retry struct {
	env     node.Env
	request rsm.Request
	reply   *rsm.Reply
}

func (r *retry) Start() { r.env.Send(1, r.request) }

func (r *retry) Receive(_ node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	r.reply = &reply
}

func (r *retry) Timeout(node.Timer)      {}
func (r *retry) Synced(node.Sync, error) {}
