package experiment

import (
	"fmt"
	"strconv"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
	"quorumlab/sim"
)

// parseChain parses the K in "chain=K", and returns a case that forwards messages over K hops.
func parseChain(text string) (c Case, err error) {
	k, err := strconv.Atoi(text)
	if err != nil || k < 1 || k > 20 {
		return c, fmt.Errorf("the number of hops must be between 1 and 20, not %q", text)
	}
	return Case{
		batch:   500,
		measure: func(seed uint64, values []float64) error { return chain(k, seed, values) },
		rows: func(s Sample) []Row {
			return latencyRows(s, &orderStatistic{1, 1, erlangCDF(k)}, 0.01, 0.02)
		},
	}, nil
}

// chain measures the end-to-end latency of messages forwarded along a chain of k machines.
func chain(k int, seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Exponential(time.Millisecond)}})
	count := 0
	for range k {
		w.AddServer(func(env node.Env) node.Handler {
			return &forwarder{env: env, last: node.ID(k), arrived: func(sent time.Duration) {
				values[count] = digits.Milliseconds(w.Now() - sent)
				count++
			}}
		})
	}
	w.AddClient(func(env node.Env) node.Handler { return &forwarder{env: env, messages: len(values)} })
	for count < len(values) && w.Step() {
	}
	return nil
}

// forwarder is either a machine in the chain or the client that sends messages to the first
// machine. Each message contains its original send time.
type forwarder struct {
	silentMachine
	env      node.Env
	last     node.ID
	messages int
	arrived  func(sent time.Duration)
}

// Start implements node.Handler.
func (f *forwarder) Start() {
	for range f.messages {
		f.env.Send(1, f.env.Now())
	}
}

// Receive implements node.Handler.
func (f *forwarder) Receive(_ node.ID, m node.Message) {
	if f.env.ID() == f.last {
		f.arrived(m.(time.Duration))
		return
	}
	f.env.Send(f.env.ID()+1, m)
}
