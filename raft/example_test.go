package raft_test

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Three servers elect a leader, which executes a client's request. When the leader crashes,
// the other two servers elect a new one.
func Example() {
	world := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(5 * time.Millisecond)}})
	config := raft.DefaultConfig([]node.ID{1, 2, 3})
	for range config.Servers {
		world.AddServer(func(env node.Env) node.Handler {
			return raft.New(env, config, rsm.NewKeyValue())
		})
	}
	if err := world.WaitFor(func() bool { return world.Leader() != 0 }, 2*time.Second); err != nil {
		fmt.Println(err)
	}
	first := world.Leader()
	fmt.Println("there is a leader:", first != 0)

	world.AddClient(func(env node.Env) node.Handler { return oneShotClient{env, first} })
	world.Run(3 * time.Second)
	world.Crash(first)
	world.Run(5 * time.Second)
	fmt.Println("there is another:", world.Leader() != 0 && world.Leader() != first)
	// Output:
	// there is a leader: true
	// answer: ok
	// there is another: true
}

// oneShotClient sends a single request and prints the status of the reply.
type oneShotClient struct {
	env    node.Env
	leader node.ID
}

func (c oneShotClient) Start() {
	c.env.Send(c.leader, rsm.Request{Client: 1, Sequence: 1, Command: rsm.Put("colour", "blue")})
}

func (c oneShotClient) Receive(_ node.ID, m node.Message) {
	fmt.Println("answer:", m.(rsm.Reply).Status)
}
func (c oneShotClient) Timeout(node.Timer)      {}
func (c oneShotClient) Synced(node.Sync, error) {}

// Invariants checks the servers after every event, and stops the run if a property from
// Figure 3 of the paper is violated.
func ExampleInvariants() {
	world := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(5 * time.Millisecond), Loss: 0.2}})
	config := raft.DefaultConfig([]node.ID{1, 2, 3})
	for range config.Servers {
		world.AddServer(func(env node.Env) node.Handler {
			return raft.New(env, config, rsm.NewKeyValue())
		})
	}
	checker := raft.NewInvariants()
	world.Watch(func(id node.ID, h node.Handler) error {
		if s, ok := h.(*raft.Server); ok {
			return checker.Check(id, s)
		}
		return nil // the machine is a client
	})
	fmt.Println(world.Run(10*time.Second), checker.CheckAll())
	// Output: <nil> <nil>
}

// The README and the package comment quote this example.
func Example_failover() {
	world := sim.New(sim.Config{Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	servers := []node.ID{1, 2, 3}
	for range servers {
		world.AddServer(func(env node.Env) node.Handler {
			return raft.New(env, raft.DefaultConfig(servers), rsm.NewKeyValue())
		})
	}
	err := world.WaitFor(func() bool { return world.Leader() != 0 }, time.Second)
	fmt.Println("first leader:", sim.Name(world.Leader()), err)

	world.Crash(world.Leader())
	err = world.WaitFor(func() bool { return world.Leader() != 0 }, time.Second)
	fmt.Println("next leader:", sim.Name(world.Leader()), err)
	// Output:
	// first leader: S1 <nil>
	// next leader: S3 <nil>
}
