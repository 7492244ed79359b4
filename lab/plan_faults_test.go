package lab

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

func TestStalledDiskOrCPURecoversWhenFaultEnds(t *testing.T) {
	span, long := sim.Between(time.Second, 2*time.Second), sim.Constant(10*time.Second)
	for _, stall := range []sim.Fault{
		sim.SlowDisk{Span: span, Target: sim.All, PerSync: long},
		sim.SlowCPU{Span: span, Target: sim.All, PerMessage: long},
	} {
		s := Scenario{Name: "stall", Clients: []Load{{Rate: 20}}}.WithFaults(sim.Schedule{stall})
		r := Run(s, Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)

		replay := func(file string) uint64 {
			f, err := ReadReplay(strings.NewReader(file))
			require.NoError(t, err)
			return f.Run(s, Raft).Fingerprint
		}
		file := oneLine(r.Freeze())
		require.Equal(t, r.Fingerprint, replay(file))
		require.NotEqual(t, r.Fingerprint, replay(strings.Replace(file, `,"slowWorkEnds":true`, "", 1)), "a replay file from release 0.4 must keep the old behaviour")
	}
}

func TestFilterSelectsMessagesByPurpose(t *testing.T) {
	dropped := func(p Protocol, types string) []string {
		s := Scenario{Clients: []Load{{Rate: 20}}, Duration: time.Second}.WithFaults(sim.Schedule{sim.Filter{Types: types, Drop: 0.5}})
		found := make(map[string]bool)
		Observe(s, p, 1, func(w *sim.World) {
			w.Observe(sim.ObserverFunc(func(e *sim.Event) { found[MessageName(e.Message)] = true }), sim.Dropped)
		})
		return slices.Sorted(maps.Keys(found))
	}
	require.Equal(t, []string{"AppendEntries"}, dropped(Raft, node.Replicate.String()))
	require.Equal(t, []string{"Accept"}, dropped(Paxos, node.Replicate.String()))
	require.Equal(t, []string{"Accepted", "HeartbeatReply", "Reply"}, dropped(Paxos, "replicated+alive+Reply"))
	require.Empty(t, dropped(Raft, "alive"))
}
