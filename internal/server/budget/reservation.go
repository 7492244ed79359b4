package budget

import "io"

// Reservation holds part of an account's memory for an object whose size is discovered
// incrementally. It is not safe for concurrent use.
type Reservation struct {
	account *Account
	bytes   int
}

// Reserve returns an empty reservation on the account.
func (a *Account) Reserve() Reservation { return Reservation{account: a} }

// Await resizes the reservation to the given number of bytes, blocking until enough memory is
// available. It releases the current reservation before waiting, so the caller must already have
// freed the corresponding data. The only possible error is ErrClosed.
func (r *Reservation) Await(bytes int) error {
	r.Release()
	if err := r.account.Take(bytes, 0); err != nil {
		return err
	}
	r.bytes = bytes
	return nil
}

// TryGrow grows the reservation to at least the given number of bytes. It returns false if it would
// have to block.
func (r *Reservation) TryGrow(bytes int) bool {
	if bytes > r.bytes && !r.account.TryTake(bytes-r.bytes) {
		return false
	}
	r.bytes = max(r.bytes, bytes)
	return true
}

// Send resizes the reservation to cover response, writes the response, and then releases the
// reservation.
func (r *Reservation) Send(to io.Writer, response []byte) (int, error) {
	r.account.Add(cap(response) - r.bytes)
	r.bytes = cap(response)
	defer r.Release()
	return r.account.Writer(to).Write(response)
}

// Release returns all reserved memory to the account.
func (r *Reservation) Release() {
	r.account.Release(r.bytes)
	r.bytes = 0
}
