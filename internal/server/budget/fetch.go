package budget

import "sync"

// The length of messages from the queue is unknown until they are in memory. So a server takes some bytes,
// and asks for no more than fits into them. If messages have had no room, it takes more and asks again.

// shortResponse is what all connections can take at the same time.
const shortResponse = 16 << 10

// FirstAnswer returns how many bytes to take for an answer that may have any length up to longest. It is
// all of them while there is memory to spare, which saves the second question.
func (b *Budget) FirstAnswer(maxBytes int) int {
	if b.outgoing.used.Load()+int64(maxBytes) <= b.outgoing.limit/8 {
		return maxBytes
	}
	return min(maxBytes, shortResponse)
}

// ConnectionShare returns the part of the reserve for deliveries that each current connection could have.
func (b *Budget) ConnectionShare() int {
	return int(min(b.outgoing.reserve/max(b.connections.Load(), 1), maxMessage))
}

// Fetcher takes the memory for answers, for a goroutine that must not wait.
type Fetcher struct {
	account *Account
	retry   func()

	mu      sync.Mutex
	waiting bool
	granted int // for the next call of Begin
}

// NewFetcher returns a fetcher for an account. Without one, it gets its own, for messages that go to
// several clients. After Begin has failed, retry is called as soon as it would succeed. Begin or
// Cancel must follow.
func (b *Budget) NewFetcher(account *Account, retry func()) *Fetcher {
	if account == nil {
		account = &Account{pool: &b.outgoing}
	}
	return &Fetcher{account: account, retry: retry}
}

// Begin takes bytes for one answer. It returns zero if there is no room. The next call may then
// return these bytes instead of its own.
func (f *Fetcher) Begin(bytes int) (taken int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.granted > 0 || f.waiting {
		taken = f.granted
		f.granted = 0
		return taken
	}
	if f.account.TryTake(bytes) {
		return bytes
	}
	f.waiting = true
	go f.await(bytes)
	return 0
}

func (f *Fetcher) await(bytes int) {
	if f.account.Take(bytes, 0) != nil {
		return
	}
	f.mu.Lock()
	f.waiting = false
	f.granted = bytes
	f.mu.Unlock()
	f.retry()
}

// End releases what Begin has taken.
func (f *Fetcher) End(taken int) { f.account.Release(taken) }

// Cancel releases the bytes that wait for a call of Begin, if there are any.
func (f *Fetcher) Cancel() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.account.Release(f.granted)
	f.granted = 0
}
