package budget

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

// While memory is scarce, a watchdog looks at the accounts that hold some. An account stalls while its
// connection waits for the client. Time in which it waits for the server doesn't count.

const (
	watchInterval = 250 * time.Millisecond
	// Patience is how long a client may stall without moving minProgress bytes.
	Patience    = 4 * time.Second
	minProgress = 256 << 10
	// overdrawnPatience applies if far more than the limit is in use. That can happen, because the
	// length of some responses is only estimated.
	overdrawnPatience = 2 * watchInterval
	// An account with no more than this is not worth a disconnection.
	negligible = 2 << 10
)

// progress is what the watchdog knows about a client.
type progress struct {
	transferring atomic.Bool  // a read or a write is in progress
	blocked      atomic.Bool  // see SetBlocked
	moved        atomic.Int64 // bytes since stalls was last reset
	stalls       int          // checks in which the account has stalled; guarded by the pool's mutex
}

// SetBlocked tells the account whether its messages wait because publishers are blocked. If that is
// for lack of memory, they may be the reason, so the account stalls.
func (a *Account) SetBlocked(blocked bool) { a.blocked.Store(blocked) }

// NoteProgress tells the account that the server is working on its messages.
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

// check disconnects the clients that have stalled for too long. It begins with those that hold the
// most, and ends when there is enough memory.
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

// countStalls returns the accounts that stall now, and have done so for at least the shorter patience.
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
	go func() { // closing a connection with TLS may wait
		a.warn(held)
		a.Disconnect()
	}()
}
