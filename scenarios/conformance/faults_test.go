package conformance_test

import (
	"fmt"
	"testing"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/scenarios/conformance"
	"quorumlab/sim"
)

// outage lists the servers that crashed when a fault began.
type outage struct {
	crashed []node.ID
	led     bool // whether the leader was among them
}

// outages runs a part and returns the server crashes that each fault caused.
func outages(t *testing.T, part conformance.Part, p lab.Protocol, seed uint64) (all []outage, r *lab.Result) {
	t.Helper()
	var leader node.ID
	r, err := lab.Measure(part.Scenario, p, seed, func(w *sim.World) {
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			if e.Kind == sim.FaultBegan {
				leader = w.Leader()
				all = append(all, outage{})
				return
			}
			last := &all[len(all)-1]
			last.crashed = append(last.crashed, e.Machine)
			last.led = last.led || e.Machine == leader
		}), sim.FaultBegan, sim.Crashed)
	})
	require.NoError(t, err)
	return all, r
}

// The servers that crash and the number of leader changes must agree with each part's description.
func TestPartFaultsMatchDescriptions(t *testing.T) {
	testflags.OnlySlow(t)
	type want struct {
		crashes int  // number of faults that crash servers
		servers int  // number of servers that each such fault crashes
		led     bool // whether the leader is among them
		changes int  // minimum number of leader changes; 0 requires none, and -1 allows any
	}
	wants := map[string]want{
		"one-server":         {},
		"three-servers":      {},
		"many-clients":       {},
		"same-run":           {1, 1, true, 1},
		"messages-untouched": {},
		"bad-network":        {changes: -1},
		"follower-crash":     {2, 1, false, 0}, // the description specifies one follower
		"leader-crash":       {2, 1, true, 2},
		"power-cut":          {3, 3, true, -1}, // the description specifies all servers
		"minority":           {changes: 2},
		"shapes":             {changes: 1},
		"pauses-and-clocks":  {changes: 1},
	}
	seeds := uint64(3)
	for _, p := range lab.Protocols() {
		for _, part := range conformance.Parts() {
			want, known := wants[part.Name]
			if part.Name == "swarm" {
				continue // its faults are random, so there is nothing fixed to compare
			}
			require.True(t, known, part.Name)
			for seed := uint64(1); seed <= seeds; seed++ {
				what := fmt.Sprintf("%s, %s, seed %d", p.Name, part.Name, seed)
				all, r := outages(t, part, p, seed)
				crashes := 0
				for _, o := range all {
					if len(o.crashed) == 0 {
						continue
					}
					crashes++
					assert.Len(t, o.crashed, want.servers, what)
					assert.Equal(t, want.led, o.led, "%s: whether the leader crashed", what)
				}
				assert.Equal(t, want.crashes, crashes, what)
				assert.GreaterOrEqual(t, r.LeaderChanges(), want.changes, what)
				if want.changes == 0 {
					assert.Zero(t, r.LeaderChanges(), what)
				}
			}
		}
	}
}
