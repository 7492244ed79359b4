package frontend

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/local"
	"quorumlab/internal/server/refusals"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Connection is a client connection. Its methods must be safe for concurrent use and must not
// block.
type Connection interface {
	End(reason Reason)
	// SetBlocked tells the client whether it should stop publishing.
	SetBlocked(blocked bool)
}

// Reason indicates why a server is closing all of its connections.
type Reason int

const (
	ShuttingDown Reason = iota
	CutOff              // the gateway has expired; clients should reconnect
	Closed              // close without notifying clients
	Removed             // the server has been removed from the cluster; clients should use another server
)

// Gateway extends [front.Gateway] with the set of client connections that use it.
type Gateway struct {
	*front.Gateway
	Log      *slog.Logger
	Refusals refusals.Log // logs warnings that any client can trigger
	Budget   *budget.Budget
	Pending  sync.WaitGroup // counts in-flight commands, which Shutdown waits for
	// ReplacesExpired is set if the server's previous gateway expired. Until this gateway starts,
	// the server is probably partitioned from the majority.
	ReplacesExpired bool

	consumers  atomic.Uint32
	registered sync.WaitGroup
	quotas     quotas
	turns      turns

	mu          sync.Mutex
	connections map[Connection]uint64 // maps each connection to its order of arrival
	arrivals    uint64
	stuck       bool // the queue is not responding
	ended       bool
}

// Base returns g. It provides access to the Gateway embedded in a protocol-specific gateway.
func (g *Gateway) Base() *Gateway { return g }

// Reached reports whether every server in the cluster has reached the given upgrade level.
func (g *Gateway) Reached(level upgrade.Level) bool { return upgrade.Reached(g.Queue, level) }

// IsRemoved reports whether the server has been removed from the cluster.
func (g *Gateway) IsRemoved() bool {
	select {
	case <-g.removed():
		return true
	default:
		return false
	}
}

// removed returns a channel that is closed when the server is removed from the cluster. The channel
// is nil if the queue is not replicated.
func (g *Gateway) removed() <-chan struct{} { return local.Removed(g.Queue) }

// endWhenRemoved closes all connections if the server is removed before the gateway stops.
func (g *Gateway) endWhenRemoved() {
	select {
	case <-g.removed():
		g.endConnections(Removed)
	case <-g.Stopped:
	}
}

// Register adds a connection to the gateway. It returns false if the gateway has already ended.
func (g *Gateway) Register(c Connection) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.ended {
		g.arrivals++
		g.connections[c] = g.arrivals
		g.registered.Add(1)
	}
	return !g.ended
}

// Unregister removes a registered connection. Call it after the connection has finished its
// cleanup.
func (g *Gateway) Unregister(c Connection) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.connections, c)
	g.registered.Done()
}

// NewConsumer allocates a consumer ID. It never returns ID.Consumer(0), which is reserved for the
// server itself.
func (g *Gateway) NewConsumer() mq.ConsumerID { return g.ID.Consumer(g.consumers.Add(1)) }

// Submit is like Do, but tracks the command in Pending so that Shutdown waits for it. The done
// callback may be nil.
func (g *Gateway) Submit(c mq.Command, done func(response []byte, err error)) {
	g.Pending.Add(1)
	g.Do(c, func(response []byte, err error) {
		defer g.Pending.Done()
		if done != nil {
			done(response, err)
		}
	})
}

// Connections returns the registered connections, oldest first.
func (g *Gateway) Connections() []Connection {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.oldestFirst()
}

// oldestFirst returns the connections in order of arrival. Map iteration order depends on pointer
// values, so using it would make simulated runs of the server nondeterministic.
func (g *Gateway) oldestFirst() []Connection {
	return slices.SortedFunc(maps.Keys(g.connections), func(a, b Connection) int { return cmp.Compare(g.connections[a], g.connections[b]) })
}

func (g *Gateway) endConnections(reason Reason) {
	g.mu.Lock()
	g.ended = true
	g.Stop()
	all := g.oldestFirst()
	g.mu.Unlock()
	for _, c := range all {
		c.End(reason)
	}
}

func (g *Gateway) setStuck(stuck bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stuck != stuck {
		g.stuck = stuck
		for _, c := range g.oldestFirst() {
			c.SetBlocked(stuck)
		}
	}
}
