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

// MinMemory is the minimum value of Config.Memory.
const MinMemory = 64 << 20

// memory returns the process's memory limit in bytes.
func (c *Config) memory() int64 {
	switch {
	case c.Memory > 0:
		return c.Memory
	case c.Simulation != nil: // a simulated run must not depend on the host machine
		return 1 << 30
	}
	return max(resources.DefaultMemory(), MinMemory)
}

// newBudget returns the resource budget that the clients of all protocols share.
func (c *Config) newBudget() *budget.Budget {
	b := budget.New(c.memory())
	if c.Simulation == nil { // limit connections, because a server that runs out of file descriptors stops
		files := resources.MaxOpenFiles()
		b.Connections = min(b.Connections, max(files-max(files/16, reservedFiles), files/4))
	}
	return b
}

// reservedFiles is the number of file descriptors reserved for the data directory, peer
// connections, and client connections that are being rejected.
const reservedFiles = 256

// watchResources monitors memory and disk usage until ctx is done, and applies back pressure when
// either runs low.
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

// tuneRuntime configures the Go runtime for the replicas, unless GOMAXPROCS or GOMEMLIMIT is set in
// the environment.
func tuneRuntime(replicas int, memory int64) {
	// add a processor per replica, because a goroutine blocked on disk I/O keeps its processor for
	// a while
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + replicas)
	}
	if os.Getenv("GOMEMLIMIT") == "" { // run the garbage collector before the process reaches its limit
		debug.SetMemoryLimit(memory / 5 * 4)
	}
}
