package budget

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// pool manages the memory set aside for one purpose, such as incoming messages.
//
// Connections that have each received part of a message must not deadlock waiting for each other.
// As in Dijkstra's banker's algorithm, an account is therefore granted more memory only if the rest
// of its message would also fit. For a very long message, it is enough that half of the pool is
// free. In addition, the largest account never waits and is not counted against the limit, so that
// a message of any length can make progress.
type pool struct {
	limit   int64
	reserve int64        // extra capacity beyond limit, available only for short messages
	exempt  int64        // how much of the largest account's memory is not counted against the limit, in bytes
	used    atomic.Int64 // modified only while holding mu

	mu       sync.Mutex
	holders  []*Account // accounts that currently hold memory
	waiting  []*request // oldest first
	low      bool       // see Budget.SetLowOnMemory
	watchdog *time.Timer
}

// shortMessage is the maximum number of bytes that an account may hold while using a pool's
// reserve, the extra capacity that is set aside for short messages.
const shortMessage = 256 << 10

// request represents a blocked call to Take.
type request struct {
	account *Account
	bytes   int64
	needed  int64 // bytes that must be free before the request is granted
	done    chan error
}

// Account tracks the memory that one connection holds. It is safe for concurrent use.
type Account struct {
	// Disconnect is called to close the connection if it stalls. Resumed, if non-nil, is called
	// after Take has blocked, so that the delay is not counted against the client's timeouts. Both
	// must be set before the account is used.
	Disconnect, Resumed func()

	pool *pool
	warn func(bytes int64) // logs that the client is being disconnected
	progress

	// The following fields are guarded by pool.mu.
	held   int64
	index  int // position in pool.holders
	closed bool
}

// ErrClosed is returned when the account's connection has been closed.
var ErrClosed = errors.New("the connection has ended")

// Take charges bytes to the account. It blocks until there is space both for these bytes and for
// the remaining more bytes of the same message. The only possible error is ErrClosed.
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

// TryTake is like Take, but returns false instead of blocking.
func (a *Account) TryTake(bytes int) bool {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	return !a.closed && a.pool.tryTake(a, int64(bytes), int64(bytes))
}

// Add charges the account for memory that is already allocated, even if this exceeds the limit. A
// negative value releases memory.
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

// Release releases bytes that were charged by Take or Add.
func (a *Account) Release(bytes int) { a.Add(-bytes) }

// Close releases all of the account's memory and unblocks any pending calls to Take. After Close,
// nothing more is charged to the account.
func (a *Account) Close() {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	a.pool.close(a)
}

// Plenty reports whether less than a quarter of the pool is in use, so that the caller may trade
// memory for speed.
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
	// The largest account's memory is not counted against the limit, but finding that account takes
	// a search. Most requests fit even if it is counted, so check that first.
	if !p.fits(a, needed, 0) && !p.fitsWithExemption(p.maxHeld(), a, bytes, needed) {
		return false
	}
	p.add(a, bytes)
	return true
}

// fits reports whether the pool has capacity for the account to take the given number of bytes. The
// capacity includes the pool's reserve if the account would hold at most shortMessage bytes. The
// exempt argument specifies how much of the current usage to disregard.
func (p *pool) fits(a *Account, bytes, exempt int64) bool {
	limit := p.limit
	if a.held+bytes <= shortMessage {
		limit += p.reserve
	}
	return p.used.Load()-exempt+bytes <= limit
}

// fitsWithExemption is like fits, but disregards the memory of whichever account would be the
// largest after this request, up to p.exempt bytes. Below that size, the largest account's own
// requests always fit.
func (p *pool) fitsWithExemption(largest int64, a *Account, bytes, needed int64) bool {
	exempt := min(max(largest, a.held+bytes), p.exempt)
	return a.held >= largest && a.held < p.exempt || p.fits(a, needed, exempt)
}

// counted returns the number of bytes that count against the pool's limit. It excludes up to
// p.exempt bytes held by the largest account.
func (p *pool) counted() int64 { return p.used.Load() - min(p.maxHeld(), p.exempt) }

func (p *pool) maxHeld() (largest int64) {
	for _, a := range p.holders {
		largest = max(largest, a.held)
	}
	return largest
}

// grant completes each waiting request that now fits or whose account has been closed.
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
