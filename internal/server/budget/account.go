package budget

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// pool is the memory for one purpose.
//
// Connections that each have a part of a message must not wait for each other. So an account gets
// more only if the rest of its message would fit too, as in Dijkstra's banker's algorithm. For a very
// long message, half of the pool has to be free. And the account that holds the most never waits and
// doesn't count, so that a message of any length can pass.
type pool struct {
	limit   int64
	reserve int64        // beyond the limit, for short messages
	exempt  int64        // the most bytes of one account that don't count
	used    atomic.Int64 // changes only under mu

	mu       sync.Mutex
	holders  []*Account // those with bytes
	waiting  []*request // oldest first
	low      bool       // see Budget.SetLowOnMemory
	watchdog *time.Timer
}

// shortMessage is the length up to which a message may use the reserve.
const shortMessage = 256 << 10

// request is a call of Take that waits.
type request struct {
	account *Account
	bytes   int64
	needed  int64 // how many must be free
	done    chan error
}

// Account counts the bytes that one connection holds. Any goroutine may use it.
type Account struct {
	// Disconnect ends the connection if it stalls. Resumed, if it isn't nil, is called when Take has
	// had to wait, so that this time doesn't count against the client. Set both before the first use.
	Disconnect, Resumed func()

	pool *pool
	warn func(bytes int64) // logs a disconnection
	progress

	// Guarded by the pool's mutex:
	held   int64
	index  int // among the holders
	closed bool
}

// ErrClosed means that the connection has ended.
var ErrClosed = errors.New("the connection has ended")

// Take counts bytes as soon as there is room for them, and for so many more of the same message.
// Its error is nil or ErrClosed.
func (a *Account) Take(bytes, more int) error {
	p := a.pool
	p.mu.Lock()
	if a.closed {
		p.mu.Unlock()
		return ErrClosed
	}
	needed := max(int64(bytes), min(int64(bytes+more), p.limit/2))
	if p.tryTake(a, int64(bytes), needed) {
		p.mu.Unlock()
		return nil
	}
	r := &request{a, int64(bytes), needed, make(chan error, 1)}
	p.waiting = append(p.waiting, r)
	p.watch()
	p.mu.Unlock()
	err := <-r.done
	if err == nil && a.Resumed != nil {
		a.Resumed()
	}
	return err
}

// TryTake is like Take, but returns false instead of waiting.
func (a *Account) TryTake(bytes int) bool {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	return !a.closed && a.pool.tryTake(a, int64(bytes), int64(bytes))
}

// Add counts bytes that are in memory already, also beyond the limit. They may be negative.
func (a *Account) Add(bytes int) {
	if bytes == 0 {
		return
	}
	p := a.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if a.closed {
		return
	}
	p.add(a, int64(bytes))
	if bytes < 0 {
		p.grant()
	}
}

// Release undoes Take or Add.
func (a *Account) Release(bytes int) { a.Add(-bytes) }

// Close releases all bytes, and ends the calls of Take. Later calls count nothing.
func (a *Account) Close() {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	a.pool.close(a)
}

// Plenty reports whether so little is in use that memory may be spent on speed.
func (a *Account) Plenty() bool { return a.pool.used.Load() < a.pool.limit/4 }

func (p *pool) close(a *Account) {
	a.closed = true
	p.add(a, -a.held)
	p.grant()
}

func (p *pool) add(a *Account, bytes int64) {
	before := a.held
	a.held += bytes
	p.used.Add(bytes)
	switch {
	case before == 0 && a.held != 0:
		a.index = len(p.holders)
		a.stalls = 0
		p.holders = append(p.holders, a)
	case before != 0 && a.held == 0:
		last := len(p.holders) - 1
		p.holders[a.index] = p.holders[last]
		p.holders[a.index].index = a.index
		p.holders = slices.Delete(p.holders, last, last+1)
	}
	p.watch()
}

func (p *pool) tryTake(a *Account, bytes, needed int64) bool {
	// Usually it fits anyway, and the largest account need not be found.
	if !p.fits(a, needed, 0) && !p.fitsWithExemption(p.maxHeld(), a, bytes, needed) {
		return false
	}
	p.add(a, bytes)
	return true
}

// fits reports whether an account can get more bytes, if some of those in use don't count.
func (p *pool) fits(a *Account, bytes, exempt int64) bool {
	limit := p.limit
	if a.held+bytes <= shortMessage {
		limit += p.reserve
	}
	return p.used.Load()-exempt+bytes <= limit
}

// fitsWithExemption is fits with the exception for the account that holds the most, or would with these bytes.
func (p *pool) fitsWithExemption(largest int64, a *Account, bytes, needed int64) bool {
	exempt := min(max(largest, a.held+bytes), p.exempt)
	return a.held >= largest && a.held < p.exempt || p.fits(a, needed, exempt)
}

// counted returns the bytes in use, without those of the account that holds the most.
func (p *pool) counted() int64 { return p.used.Load() - min(p.maxHeld(), p.exempt) }

func (p *pool) maxHeld() (largest int64) {
	for _, a := range p.holders {
		largest = max(largest, a.held)
	}
	return largest
}

// grant ends the requests that need not wait any longer.
func (p *pool) grant() {
	if len(p.waiting) == 0 {
		return
	}
	largest := p.maxHeld()
	p.waiting = slices.DeleteFunc(p.waiting, func(r *request) bool {
		switch {
		case r.account.closed:
			r.done <- ErrClosed
		case p.fitsWithExemption(largest, r.account, r.bytes, r.needed):
			p.add(r.account, r.bytes)
			largest = max(largest, r.account.held)
			r.done <- nil
		default:
			return false
		}
		return true
	})
}
