package budget

import "sync"

// The size of the messages in a queue is unknown until they have been read into memory. A server
// therefore reserves some bytes, and requests only as many messages as fit in the reservation. If
// no message fits, it reserves more and retries.

// shortResponse is the number of bytes to reserve for a response when memory is scarce. It is small
// enough that all connections can reserve it at the same time.
const shortResponse = 16 << 10

// FirstAnswer returns the number of bytes to reserve initially for a response of up to maxBytes. If
// memory is plentiful, it returns maxBytes, which avoids a second request.
func (b *Budget) FirstAnswer(maxBytes int) int {
	if b.outgoing.used.Load()+int64(maxBytes) <= b.outgoing.limit/8 {
		return maxBytes
	}
	return min(maxBytes, shortResponse)
}

// ConnectionShare returns each open connection's equal share, in bytes, of the memory that is set
// aside for short outgoing messages. The result is capped at the maximum message size.
func (b *Budget) ConnectionShare() int {
	return int(min(b.outgoing.reserve/max(b.connections.Load(), 1), maxMessage))
}

// Fetcher reserves memory for responses on behalf of a goroutine that must not block.
type Fetcher struct {
	account *Account
	retry   func()

	mu      sync.Mutex
	waiting bool
	granted int // bytes reserved in the background for the next call to Begin
}

// NewFetcher returns a Fetcher that charges the given account. If account is nil, it creates a
// separate account, which is useful for messages that go to multiple clients.
//
// If Begin fails, retry is called as soon as the memory has been reserved. The caller must then
// call either Begin or Cancel.
func (b *Budget) NewFetcher(account *Account, retry func()) *Fetcher {
	if account == nil {
		account = &Account{pool: &b.outgoing}
	}
	return &Fetcher{account: account, retry: retry}
}

// Begin tries to reserve the given number of bytes for one response, and returns the number
// reserved. If there is not enough memory, it returns zero and continues to wait in the background.
// A later call then returns that reservation, regardless of the size that it requests.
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

// End releases a reservation that Begin returned.
func (f *Fetcher) End(taken int) { f.account.Release(taken) }

// Cancel releases any memory that was reserved in the background and has not been claimed by Begin.
func (f *Fetcher) Cancel() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.account.Release(f.granted)
	f.granted = 0
}
