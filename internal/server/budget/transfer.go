package budget

import (
	"io"
	"slices"
)

// The first part of a buffer for a message whose length is only announced. The longer one spares
// most messages a copy.
const (
	initialCapacity      = 16 << 10
	largeInitialCapacity = 1<<20 + 64<<10
)

// Grow returns a buffer with room for n more bytes of a message with the given length. The account
// counts the buffer's capacity, which is at most twice what has arrived, apart from the first part.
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

// ReadFull reads a message of the given length. The account then counts this length.
func (a *Account) ReadFull(from io.Reader, length int) ([]byte, error) {
	message, err := a.ReadAtMost(from, length)
	if err == nil && len(message) < length {
		a.Release(cap(message))
		return nil, io.ErrUnexpectedEOF
	}
	return message, err
}

// ReadAtMost reads until the end or the given length. The account then counts the capacity of the
// result.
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

// Reader returns a reader during whose calls the account stalls. It is for a protocol in which the
// account is empty unless the client owes the server something.
func (a *Account) Reader(from io.Reader) io.Reader { return reader{a, from} }

type reader struct {
	account *Account
	from    io.Reader
}

func (r reader) Read(p []byte) (int, error) { return r.account.read(r.from, p) }

// Writer returns a writer during whose calls the account stalls.
func (a *Account) Writer(to io.Writer) io.Writer { return writer{a, to} }

type writer struct {
	account *Account
	to      io.Writer
}

// Write writes in parts, so that the watchdog sees the progress.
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
