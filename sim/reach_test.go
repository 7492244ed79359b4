package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func worldWithClients(clients int) *World {
	w := New(Config{Seed: 1})
	for range 3 {
		w.AddServer(idle)
	}
	for range clients {
		w.AddClient(idle)
	}
	return w
}

func TestLinksGrowLinearlyWithClients(t *testing.T) {
	const clients = 500
	w := worldWithClients(clients)
	w.Begin(Partition{Side: "S1"})
	links := 0
	for _, m := range w.machines {
		links += len(m.links)
	}
	assert.Equal(t, 3*3+2*3*clients, links)
}

// The number of times that the simulator evaluates an active fault measures its work without a clock.
func TestBystandersCostNothing(t *testing.T) {
	evaluations := func(clients int) (count int) {
		w := worldWithClients(clients)
		w.Begin(Bandwidth{Target: All, BytesPerSecond: 1000})
		w.active = append(w.active, &activeFault{fault: Pause{}, effect: effect{
			machine: func(*machine, *machineCondition) { count++ },
			link:    func(_, _ *machine, _ *linkCondition) { count++ },
		}})
		for _, f := range []Fault{Crash{Target: AnyOne}, Partition{Side: "S2"}, Filter{From: "S1", Drop: 1}, Shape{Name: Bridge}} {
			end := w.Begin(f)
			w.AddClient(idle)
			w.mark(w.servers[0], "mark")
			require.NoError(t, w.Run(w.Now()+2*time.Second))
			end()
		}
		assert.Equal(t, 3, w.reach)
		return count
	}
	assert.Equal(t, evaluations(10), evaluations(500))
}

// Skipping bystanders and unused links must not change what a fault does or reports. The reference
// world has every link from the start, and no bystanders.
func TestBystandersDoNotChangeFaults(t *testing.T) {
	var faults []Fault
	targets := []Target{"S1", "C1", "C4", "C6", "S2+C3", Clients}
	for _, a := range targets {
		faults = append(faults, Crash{Target: a}, Pause{Target: a}, Disturbance{Target: a, Loss: 0.5},
			Filter{From: a, Drop: 1}, Filter{To: a, Drop: 1}, Bandwidth{Target: a, BytesPerSecond: 10_000})
		for _, b := range targets {
			faults = append(faults, Partition{Side: a, Other: b, Direction: Outward}, Clog{From: a, To: b})
		}
	}
	faults = append(faults, Filter{Drop: 1}, Shape{Name: Bridge, Clients: true})
	for _, f := range faults {
		outcome := func(isReference bool) string {
			w := worldWithClients(6)
			if isReference {
				w.reach = len(w.machines)
				forEachPair(w, func(from, to *machine) { from.linkTo(to) })
			}
			require.NoError(t, w.Run(ms))
			end := w.Begin(f)
			resolved, paused := w.ResolveLinks(f), w.PausedClients()
			affected, _ := w.Affected(f)
			forEachPair(w, func(from, to *machine) { from.Send(to.id, text("hello")) })
			require.NoError(t, w.Run(2*time.Second))
			end()
			require.NoError(t, w.Run(3*time.Second))
			return fmt.Sprint(w.Fingerprint(), w.Stats(), w.Hits(), w.Periods(), resolved, paused, affected)
		}
		assert.Equal(t, outcome(true), outcome(false), "%v", f)
	}
}

func forEachPair(w *World, do func(from, to *machine)) {
	for _, from := range w.machines {
		for _, to := range w.machines {
			do(from, to)
		}
	}
}

func TestFaultBetweenTwoClientsTakesEffect(t *testing.T) {
	w := worldWithClients(9)
	require.NoError(t, w.Run(ms))
	w.Begin(Partition{Side: "C5", Other: "C7"})
	w.clients[4].Send(w.clients[6].id, text("hello"))
	require.NoError(t, w.Run(time.Second))
	assert.Equal(t, 1, w.Stats().MessagesDropped)
	assert.Equal(t, []node.ID{w.clients[4].id}, w.Hits()[0].Machines)
}

func TestRestartForgetsDeletedFiles(t *testing.T) {
	w := worldWithClients(0)
	require.NoError(t, w.Run(ms))
	d := &w.servers[0].disk
	require.NoError(t, d.Append("old", []byte("data")))
	require.NoError(t, d.Append("new", []byte("data")))
	require.NoError(t, d.Remove("old"))
	d.lose(func() bool { return true })
	d.mount()
	assert.Equal(t, []string{"new"}, d.names())
	assert.True(t, w.hasFile("old"), "a fault may still name the file")
}
