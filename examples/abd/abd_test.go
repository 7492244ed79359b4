package abd_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"quorumlab/lab"

	"quorumlab/examples/abd"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var servers = []node.ID{1, 2, 3}

func right(env node.Env) node.Handler { return abd.New(env, servers) }
func hasty(env node.Env) node.Handler { return abd.NewHasty(env, servers) }

// workload issues reads and writes with equal probability. The checker cannot decode the register's
// commands, so each invocation also provides the equivalent model input.
var workload = lab.Workload{
	Name:  "abd",
	Model: linearizability.Register(),
	Client: func() lab.Operations {
		return func(r *rand.Rand, number int) lab.Invocation {
			if r.IntN(2) == 0 {
				value := fmt.Sprintf("v%d", number) // each written value is unique
				return lab.Invocation{
					Input: linearizability.Write{Value: value}, Command: abd.Write(value),
					Output: func([]byte) (any, error) { return nil, nil },
				}
			}
			return lab.Invocation{
				Input: linearizability.Read{}, Command: abd.Read(), ReadOnly: true,
				Output: func(answer []byte) (any, error) {
					if value, found := abd.DecodeRead(answer); found {
						return value, nil
					}
					return nil, nil
				},
			}
		}
	},
}

// TestSafety checks that responses are correct under any fault. It does not check liveness, because
// a crashed server never rejoins, and its clients can then no longer write.
func TestSafety(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers: 3, Server: right, Workload: workload,
		Guarantees: lab.Guarantees{NoLeader: true, SafetyOnly: true},
	}.WithSeeds(seeds(3, 30)))
}

// TestLiveness checks that the service recovers after the faults end, provided that no server
// crashes.
func TestLiveness(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers: 3, Server: right, Workload: workload,
		Guarantees: lab.Guarantees{NoLeader: true, NoDisk: true, MaxDown: lab.NoServer},
		Set:        map[string]string{"openRate": "0"}, // an open-loop load would overwhelm the servers
	}.WithSeeds(seeds(3, 30)))
}

// slow returns a fault-free scenario in which 10% of the messages have long delays, and clients may
// contact any server.
func slow(server node.Factory) lab.Scenario {
	client := lab.Load{Sessions: 1, Think: 5 * time.Millisecond}
	return lab.Scenario{
		Name: "slow-network", Servers: 3, Server: server, Workload: workload,
		World: sim.Config{Network: sim.Network{
			Latency: sim.Mixture(sim.Constant(time.Millisecond), 0.1, sim.Exponential(100*time.Millisecond)),
		}},
		Clients:  slices.Repeat([]lab.Load{client}, 8),
		Roam:     true,
		Faults:   func(*rand.Rand, int) sim.Schedule { return nil },
		Duration: 6 * time.Second,
	}.WithSeeds(seeds(10, 100))
}

func TestSlowNetwork(t *testing.T) {
	onlySlow(t)
	lab.Test(t, slow(right))
}

// TestReadsMustWriteBack checks that the write-back phase is necessary. Without it, a few seeds are
// enough to find a read that returns an older value than a previous read.
func TestReadsMustWriteBack(t *testing.T) {
	onlySlow(t)
	p := lab.Protocol{
		Name:   "hasty",
		Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory { return hasty },
	}
	outside := func(c lab.Class) bool { return c.Judge == lab.Outside }
	hunted := lab.Hunt(t.Context(), slow(hasty), []lab.Protocol{p}, 1, lab.Budget{Runs: 100}, outside)
	if hunted.Caught == nil || hunted.Caught.Failure.Invariant != "Linearizability" {
		t.Errorf("found %+v, want a linearizability violation", hunted.Caught)
	}
}
