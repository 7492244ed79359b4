package frontend

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/mq"
)

// While unacknowledged messages take much memory, each consumer may hold only a few. But some consumers
// acknowledge nothing until they have a full batch. So they take turns at holding more.

const (
	// FewLeases is what each consumer may hold, however many the others do.
	FewLeases = 4
	// turnLeases is what a consumer may hold during its turn, and maxTurns how many have one at a time.
	turnLeases = mq.MaxBatch
	maxTurns   = 8
	// A turn ends with an acknowledgement, or after this time without a new message.
	turnIdleTimeout = 3 * time.Second
	// turnInterval is the time between two looks at the consumers that wait.
	turnInterval = 250 * time.Millisecond
)

// LeasePressure reports whether unacknowledged messages take much memory, or too much for any more turns.
func (g *Gateway) LeasePressure() (many, tooMany bool) {
	if q, ok := g.Queue.(interface{ LeasePressure() (bool, bool) }); ok {
		return q.LeasePressure()
	}
	return false, false
}

// turns has the consumers of a gateway that want more than FewLeases.
type turns struct {
	mu      sync.Mutex
	current []*Leases
	waiting []*Leases // oldest first
	ticking bool
}

// Leases limits the messages that one consumer holds.
type Leases struct {
	gateway *Gateway
	wake    func()
	hadTurn atomic.Bool // since the last call of EndTurn

	// Guarded by the mutex of the turns:
	held      int
	grownAt   time.Time
	isWaiting bool
}

// NewLeases returns the limit of a consumer. If Room has returned zero, another goroutine calls wake when
// that may have changed.
func (g *Gateway) NewLeases(wake func()) *Leases { return &Leases{gateway: g, wake: wake} }

// Room returns how many more messages the consumer may get, if it holds so many.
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

// EndTurn passes the turn on, if the consumer has one. Call it when the consumer has settled a message.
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

// Close gives up the turn of a consumer that has ended, or its place among those that wait.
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

// beginTurns wakes the consumers that need not wait any longer. The caller has locked the turns.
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
