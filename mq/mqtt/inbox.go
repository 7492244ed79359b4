package mqtt

import "sync"

// inbox is a connection's queue of pending work. Adding to it never blocks, so it is safe to use
// from queue callbacks.
type inbox struct {
	mu      sync.Mutex
	waiting []func()
	wake    chan struct{} // signalled when work is pending
}

func newInbox() inbox { return inbox{wake: make(chan struct{}, 1)} }

func (in *inbox) add(f func()) {
	in.mu.Lock()
	in.waiting = append(in.waiting, f)
	in.mu.Unlock()
	signal(in.wake)
}

// signal performs a non-blocking send on a channel with a buffer of one.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (in *inbox) take() []func() {
	in.mu.Lock()
	defer in.mu.Unlock()
	waiting := in.waiting
	in.waiting = nil
	return waiting
}
