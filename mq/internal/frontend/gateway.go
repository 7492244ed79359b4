package frontend

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/refusals"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Connection is a client's connection. Any goroutine may call its methods, which don't wait.
type Connection interface {
	End(reason Reason)
	// SetBlocked tells the client whether it should stop publishing.
	SetBlocked(blocked bool)
}

// Reason is why a server ends all connections.
type Reason int

const (
	ShuttingDown Reason = iota
	CutOff              // the gateway has expired; clients should connect again
	Closed              // clients are not told
)

// Gateway is a [front.Gateway] with the connections of its clients.
type Gateway struct {
	*front.Gateway
	Log      *slog.Logger
	Refusals refusals.Log // for warnings that any client can cause
	Budget   *budget.Budget
	Pending  sync.WaitGroup // commands without an answer, for which Shutdown waits

	consumers  atomic.Uint32
	registered sync.WaitGroup
	quotas     quotas
	turns      turns

	mu          sync.Mutex
	connections map[Connection]uint64 // with the number of their arrival
	arrivals    uint64
	stuck       bool // the queue does not answer
	ended       bool
}

// Base returns the gateway that a protocol's own gateway embeds.
func (g *Gateway) Base() *Gateway { return g }

// Upgraded reports whether no server of the cluster has release 0.2.
func (g *Gateway) Upgraded() bool {
	q, ok := g.Queue.(interface{ Upgraded() bool })
	return ok && q.Upgraded()
}

// Reached reports whether every server of the cluster has reached a level.
func (g *Gateway) Reached(level upgrade.Level) bool { return upgrade.Reached(g.Queue, level) }

// Register adds a connection, unless the gateway has ended.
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

// Unregister removes a registered connection that has nothing left to do.
func (g *Gateway) Unregister(c Connection) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.connections, c)
	g.registered.Done()
}

// NewConsumer returns a new ID. It is never ID.Consumer(0), which is the server's own.
func (g *Gateway) NewConsumer() mq.ConsumerID { return g.ID.Consumer(g.consumers.Add(1)) }

// Submit is like Do, but the command counts as pending. done may be nil.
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

// oldestFirst returns the connections. The order of the map depends on addresses, so simulated runs
// of the server couldn't be repeated with it.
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
