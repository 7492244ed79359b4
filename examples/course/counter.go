package main

import (
	"fmt"
	"strconv"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// counter is a state machine. Each server has its own copy.
type counter struct{ value int }

// Apply is called for each committed command, in log order.
func (c *counter) Apply(command []byte) []byte {
	amount, err := strconv.Atoi(string(command))
	if err != nil {
		return []byte("not a number")
	}
	c.value += amount
	return c.Snapshot()
}

// Read handles a read-only request.
func (c *counter) Read([]byte) []byte { return c.Snapshot() }

// Snapshot encodes the state, so that the log can be compacted.
func (c *counter) Snapshot() []byte {
	return []byte(strconv.Itoa(c.value))
}

// Restore replaces the state with a snapshot.
func (c *counter) Restore(snapshot []byte) error {
	value, err := strconv.Atoi(string(snapshot))
	if err == nil {
		c.value = value
	}
	return err
}

// runCounter replicates a counter on three simulated servers and crashes the leader.
func runCounter() error {
	network := sim.Network{Latency: sim.Constant(5 * time.Millisecond)}
	world := sim.New(sim.Config{Seed: 1, Network: network})

	config := raft.DefaultConfig([]node.ID{1, 2, 3})
	counters := make(map[node.ID]*counter)
	for range config.Servers {
		world.AddServer(func(env node.Env) node.Handler {
			counters[env.ID()] = new(counter) // runs on every boot
			return raft.New(env, config, counters[env.ID()])
		})
	}
	world.AddClient(func(env node.Env) node.Handler {
		return newClient(env, config.Servers, "1", "10", "100")
	})

	var crashed node.ID
	world.At(1500*time.Millisecond, func() {
		crashed = world.Leader()
		world.Crash(crashed)
		fmt.Println(sim.Name(crashed), "(the leader) crashes")
	})
	world.At(4*time.Second, func() {
		world.Restart(crashed)
		fmt.Println(sim.Name(crashed), "restarts")
	})
	err := world.Run(5 * time.Second)
	for _, id := range config.Servers {
		fmt.Println(sim.Name(id), "has", counters[id].value)
	}
	return err
}

// client sends one command per second. It uses an rsm.Client to find the leader and to retry each
// request until it receives a response.
type client struct {
	env      node.Env
	session  rsm.Client
	commands []string // commands that have not yet completed
}

const timer node.Timer = 0

func newClient(env node.Env, servers []node.ID, commands ...string) *client {
	config := rsm.ClientConfig{Servers: servers, Timeout: 100 * time.Millisecond, Pause: 20 * time.Millisecond}
	return &client{env: env, session: rsm.NewClient(config, 0), commands: commands}
}

func (c *client) Start() { c.env.SetTimer(timer, time.Second) }

func (c *client) Timeout(node.Timer) {
	switch {
	case c.session.Busy():
		c.take(c.session.Timeout())
	case len(c.commands) > 0:
		request := rsm.Request{Client: 1, Sequence: c.session.Request.Sequence + 1, Command: []byte(c.commands[0])}
		c.take(c.session.Begin(request))
	}
}

func (c *client) Receive(from node.ID, m node.Message) {
	reply, ok := m.(rsm.Reply)
	if !ok || !c.session.Awaits(from, reply) {
		return
	}
	next, answered := c.session.Receive(from, reply)
	if !answered {
		c.take(next)
		return
	}
	fmt.Printf("add %s: %s returns %s\n", c.commands[0], sim.Name(from), reply.Result)
	c.commands = c.commands[1:]
	c.env.SetTimer(timer, time.Second)
}

func (c *client) take(step rsm.Step) {
	if step.To != 0 {
		c.env.Send(step.To, c.session.Request)
	}
	c.env.SetTimer(timer, step.Wait)
}

func (c *client) Synced(node.Sync, error) {}
