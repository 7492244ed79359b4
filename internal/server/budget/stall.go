package budget

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

// While memory is scarce, a watchdog periodically checks the accounts that hold memory. An account
// is stalled while its connection is waiting for the client. Time spent waiting for the server is
// not counted.

const (
	watchInterval = 250 * time.Millisecond
	// Patience is how long a client may stall without transferring minProgress bytes before it is
	// disconnected.
	Patience    = 4 * time.Second
	minProgress = 256 << 10
	// overdrawnPatience is the shorter stall timeout that applies when memory usage is far above
	// the limit, which can happen because the sizes of some responses are only estimated.
	overdrawnPatience = 2 * watchInterval
	// negligible is the memory usage, in bytes, up to which a stalled client is not worth
	// disconnecting.
	negligible = 2 << 10
)

// progress holds the per-account state that the watchdog uses to detect stalls.
type progress struct {
	transferring atomic.Bool  // a read or write is in progress
	blocked      atomic.Bool  // see SetBlocked
	moved        atomic.Int64 // bytes transferred since stalls was last reset
	stalls       int          // number of checks that found the account stalled; guarded by pool.mu
}

// SetBlocked records whether the connection's messages are being held because the server has
// blocked all publishers. If the process is low on memory, those messages may be the cause, so the
// connection then counts as stalled and may be closed.
func (a *Account) SetBlocked(blocked bool) { a.blocked.Store(blocked) }

// NoteProgress records that the server is processing the account's messages, which resets its stall
// count.
func (a *Account) NoteProgress() { a.moved.Add(minProgress) }

func (p *pool) setLow(low bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.low = low
	p.watch()
}

func (p *pool) scarce() bool {
	used := p.used.Load()
	return len(p.waiting) > 0 || p.low && used > p.reserve || used > p.limit && p.counted() > p.limit+p.reserve
}

// watch starts the watchdog if memory may be scarce.
func (p *pool) watch() {
	used := p.used.Load()
	if p.watchdog == nil && (len(p.waiting) > 0 || p.low && used > p.reserve || used > p.limit) {
		p.watchdog = time.AfterFunc(watchInterval, p.check)
	}
}

// check disconnects clients that have been stalled for too long, starting with the client that
// holds the most memory. It stops as soon as memory is no longer scarce.
func (p *pool) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watchdog = nil
	defer p.watch()
	if !p.scarce() {
		return
	}
	stalled := p.countStalls()
	slices.SortStableFunc(stalled, func(a, b *Account) int { return cmp.Compare(b.held, a.held) })
	for _, a := range stalled {
		if !p.scarce() {
			return
		}
		patience := Patience
		if p.counted() > p.limit+p.limit/2+p.reserve {
			patience = overdrawnPatience
		}
		if time.Duration(a.stalls)*watchInterval >= patience {
			p.evict(a)
		}
	}
}

// countStalls updates the number of watchdog checks that have found each account stalled. It
// returns the accounts that are currently stalled and have been for at least overdrawnPatience, the
// shortest stall timeout.
func (p *pool) countStalls() (stalled []*Account) {
	for _, a := range p.holders {
		switch {
		case a.moved.Load() >= minProgress:
			a.moved.Store(0)
			a.stalls = 0
		case a.held <= negligible:
		case a.transferring.Load() || p.low && a.blocked.Load():
			a.stalls++
			if time.Duration(a.stalls)*watchInterval >= overdrawnPatience {
				stalled = append(stalled, a)
			}
		}
	}
	return stalled
}

func (p *pool) evict(a *Account) {
	held := a.held
	p.close(a)
	go func() { // closing a TLS connection may block
		a.warn(held)
		a.Disconnect()
	}()
}
