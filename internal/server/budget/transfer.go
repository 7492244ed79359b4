package budget

import (
	"io"
	"slices"
)

// Initial buffer capacities for a message whose length has been announced but whose data has not
// arrived. The larger capacity is used while memory is plentiful, and avoids a copy for most
// messages.
const (
	initialCapacity      = 16 << 10
	largeInitialCapacity = 1<<20 + 64<<10
)

// Grow returns buffer with capacity for n more bytes of a message whose total size is length. The
// account is charged for the buffer's capacity, which, beyond the initial allocation, is at most
// twice the amount received.
func (a *Account) Grow(buffer []byte, n, length int) ([]byte, error) {
	if len(buffer)+n <= cap(buffer) {
		return buffer, nil
	}
	first := initialCapacity
	if a.Plenty() {
		first = largeInitialCapacity
	}
	capacity := min(length, max(first, len(buffer)+n, 2*cap(buffer)))
	if err := a.Take(capacity-cap(buffer), length-capacity); err != nil {
		return buffer, err
	}
	return append(make([]byte, 0, capacity), buffer...), nil
}

// ReadFull reads a message of exactly length bytes, and charges them to the account.
func (a *Account) ReadFull(from io.Reader, length int) ([]byte, error) {
	message, err := a.ReadAtMost(from, length)
	if err == nil && len(message) < length {
		a.Release(cap(message))
		return nil, io.ErrUnexpectedEOF
	}
	return message, err
}

// ReadAtMost reads until EOF or until it has read length bytes. The account is charged for the
// capacity of the returned slice.
func (a *Account) ReadAtMost(from io.Reader, length int) (message []byte, err error) {
	for len(message) < length && err == nil {
		message, err = a.Grow(message, 1, length)
		if err == nil {
			var n int
			n, err = a.read(from, message[len(message):cap(message)])
			message = message[:len(message)+n]
		}
	}
	if err != nil && err != io.EOF {
		a.Release(cap(message))
		return nil, err
	}
	return message, nil
}

func (a *Account) read(from io.Reader, p []byte) (int, error) {
	a.transferring.Store(true)
	defer a.transferring.Store(false)
	n, err := from.Read(p)
	a.moved.Add(int64(n))
	return n, err
}

// Reader wraps from so that the account counts as stalled while a read is blocked. It is intended
// for protocols in which the account holds memory only while the server is expecting more data from
// the client.
func (a *Account) Reader(from io.Reader) io.Reader { return reader{a, from} }

type reader struct {
	account *Account
	from    io.Reader
}

func (r reader) Read(p []byte) (int, error) { return r.account.read(r.from, p) }

// Writer wraps to so that the account counts as stalled while a write is blocked.
func (a *Account) Writer(to io.Writer) io.Writer { return writer{a, to} }

type writer struct {
	account *Account
	to      io.Writer
}

// Write writes p in chunks, so that the watchdog can observe progress.
func (w writer) Write(p []byte) (written int, err error) {
	a := w.account
	a.transferring.Store(true)
	defer a.transferring.Store(false)
	for part := range slices.Chunk(p, minProgress) {
		n, err := w.to.Write(part)
		written += n
		a.moved.Add(int64(n))
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
