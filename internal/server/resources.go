package server

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/system/resources"
	"quorumlab/mq/broker"
)

// MinMemory is the lowest value of Config.Memory.
const MinMemory = 64 << 20

// memory returns the limit of the process in bytes.
func (c *Config) memory() int64 {
	switch {
	case c.Memory > 0:
		return c.Memory
	case c.Simulation != nil: // a run must not depend on the real machine
		return 1 << 30
	}
	return max(resources.DefaultMemory(), MinMemory)
}

// newBudget returns the budget for the clients of all protocols.
func (c *Config) newBudget() *budget.Budget {
	b := budget.New(c.memory())
	if c.Simulation == nil { // a server that can't open its own files stops
		files := resources.MaxOpenFiles()
		b.Connections = min(b.Connections, max(files-max(files/16, reservedFiles), files/4))
	}
	return b
}

// reservedFiles are for the data folder, the other servers, and connections that are being refused.
const reservedFiles = 256

// watchResources keeps the process within its memory and its disk, until the context is done.
func (s *Server) watchResources(ctx context.Context) {
	changed := func(shortage resources.Shortage) {
		s.budget.SetLowOnMemory(shortage.Block == resources.LowMemory)
		for _, r := range s.replicas {
			r.SetPressure(broker.Pressure(shortage))
		}
	}
	switch c := &s.config; {
	case c.Simulation == nil:
		resources.Watch(ctx, c.memory(), c.Dir, changed)
	case c.Simulation.Watch != nil:
		c.Simulation.Watch(ctx, changed)
	}
}

// tuneRuntime prepares Go's runtime for the replicas. The environment has priority.
func tuneRuntime(replicas int, memory int64) {
	if os.Getenv("GOMAXPROCS") == "" { // a thread that waits for the disk keeps a processor for a while
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + replicas)
	}
	if os.Getenv("GOMEMLIMIT") == "" { // collect garbage before the process reaches its limit
		debug.SetMemoryLimit(memory / 5 * 4)
	}
}
