package frontend

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/mq"
)

// When unacknowledged messages use a lot of memory, each consumer is limited to a few of them. Some
// consumers acknowledge nothing until they have received a full batch, however, so consumers take
// turns at a higher limit.

const (
	// FewLeases is the number of unacknowledged messages that a consumer may always hold, even
	// under memory pressure.
	FewLeases = 4
	// Under memory pressure, consumers take turns at a higher limit on unacknowledged messages.
	// turnLeases is that limit, and maxTurns is the number of consumers that may have it at the
	// same time.
	turnLeases = mq.MaxBatch
	maxTurns   = 8
	// A consumer loses its temporarily raised limit when it settles a message, or receives no new
	// message for turnIdleTimeout.
	turnIdleTimeout = 3 * time.Second
	// turnInterval is how often to check whether a consumer that has reached its limit on
	// unacknowledged messages can proceed.
	turnInterval = 250 * time.Millisecond
)

// LeasePressure reports whether unacknowledged messages use enough memory that consumers must be
// limited to FewLeases each (many), and whether they use so much that no more consumers may be
// granted a temporarily higher limit (tooMany).
func (g *Gateway) LeasePressure() (many, tooMany bool) {
	if q, ok := g.Queue.(interface{ LeasePressure() (bool, bool) }); ok {
		return q.LeasePressure()
	}
	return false, false
}

// turns tracks the consumers that are using or waiting for a turn, which is temporary permission to
// hold more than FewLeases unacknowledged messages under memory pressure.
type turns struct {
	mu      sync.Mutex
	current []*Leases
	waiting []*Leases // oldest first
	ticking bool
}

// Leases limits the number of unacknowledged messages that one consumer may hold.
type Leases struct {
	gateway *Gateway
	wake    func()
	hadTurn atomic.Bool // the consumer has been granted a higher limit since the last call to EndTurn

	// The following fields are guarded by gateway.turns.mu.
	held      int
	grownAt   time.Time
	isWaiting bool
}

// NewLeases returns a limiter for one consumer. After Room returns zero, wake is called from
// another goroutine when capacity may be available again.
func (g *Gateway) NewLeases(wake func()) *Leases { return &Leases{gateway: g, wake: wake} }

// Room returns the number of additional messages that the consumer may receive, given that it
// currently holds held unacknowledged messages.
func (l *Leases) Room(held int) int {
	g, t := l.gateway, &l.gateway.turns
	if many, _ := g.LeasePressure(); !many {
		return math.MaxInt
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if held > l.held {
		l.grownAt = time.Now()
	}
	l.held = held
	limit := FewLeases
	if slices.Contains(t.current, l) {
		limit = turnLeases
	}
	if held >= limit && !l.isWaiting {
		l.isWaiting = true
		t.waiting = append(t.waiting, l)
		g.beginTurns()
	}
	return max(limit-held, 0)
}

// EndTurn revokes the consumer's temporarily raised limit on unacknowledged messages, if any, so
// that a waiting consumer can have it. Call it whenever the consumer settles a message.
func (l *Leases) EndTurn() {
	if !l.hadTurn.Load() {
		return
	}
	t := &l.gateway.turns
	t.mu.Lock()
	defer t.mu.Unlock()
	l.hadTurn.Store(false)
	t.current = l.removeFrom(t.current)
	l.gateway.beginTurns()
}

// Close revokes the consumer's temporarily raised limit, if any, and removes the consumer from the
// wait list.
func (l *Leases) Close() {
	t := &l.gateway.turns
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = l.removeFrom(t.current)
	t.waiting = l.removeFrom(t.waiting)
}

func (l *Leases) removeFrom(list []*Leases) []*Leases {
	return slices.DeleteFunc(list, func(other *Leases) bool { return other == l })
}

// beginTurns revokes the raised limits of idle consumers, grants raised limits to waiting consumers
// where possible, and wakes those that can now receive messages. The caller must hold g.turns.mu.
func (g *Gateway) beginTurns() {
	t := &g.turns
	many, tooMany := g.LeasePressure()
	t.current = slices.DeleteFunc(t.current, func(l *Leases) bool { return time.Since(l.grownAt) > turnIdleTimeout })
	t.waiting = slices.DeleteFunc(t.waiting, func(l *Leases) bool {
		switch {
		case !many || l.held < FewLeases:
		case tooMany || len(t.current) >= maxTurns || l.held >= turnLeases:
			return false
		default:
			l.grownAt = time.Now()
			l.hadTurn.Store(true)
			t.current = append(t.current, l)
		}
		l.isWaiting = false
		go l.wake()
		return true
	})
	if len(t.waiting) > 0 && !t.ticking {
		t.ticking = true
		time.AfterFunc(turnInterval, g.checkTurns)
	}
}

func (g *Gateway) checkTurns() {
	g.turns.mu.Lock()
	defer g.turns.mu.Unlock()
	g.turns.ticking = false
	g.beginTurns()
}
