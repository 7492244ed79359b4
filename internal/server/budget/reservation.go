package budget

import "io"

// Reservation is the part of an account for one thing whose length becomes known step by step. Only one
// goroutine may use it.
type Reservation struct {
	account *Account
	bytes   int
}

// Reserve returns an empty reservation.
func (a *Account) Reserve() Reservation { return Reservation{account: a} }

// Await changes the reservation to so many bytes, as soon as there is room. It holds none while it waits,
// so the caller must have dropped what they were for. The error is nil or ErrClosed.
func (r *Reservation) Await(bytes int) error {
	r.Release()
	if err := r.account.Take(bytes, 0); err != nil {
		return err
	}
	r.bytes = bytes
	return nil
}

// TryGrow makes sure that the reservation has at least so many bytes, unless it would have to wait.
func (r *Reservation) TryGrow(bytes int) bool {
	if bytes > r.bytes && !r.account.TryTake(bytes-r.bytes) {
		return false
	}
	r.bytes = max(r.bytes, bytes)
	return true
}

// Send writes a response in place of what the reservation was for, and releases it.
func (r *Reservation) Send(to io.Writer, response []byte) (int, error) {
	r.account.Add(cap(response) - r.bytes)
	r.bytes = cap(response)
	defer r.Release()
	return r.account.Writer(to).Write(response)
}

// Release empties the reservation.
func (r *Reservation) Release() {
	r.account.Release(r.bytes)
	r.bytes = 0
}
