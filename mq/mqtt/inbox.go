package mqtt

import "sync"

// inbox contains what a connection has to do. Adding never waits, so that callbacks of the
// queue can use it.
type inbox struct {
	mu      sync.Mutex
	waiting []func()
	wake    chan struct{} // has an element if something waits
}

func newInbox() inbox { return inbox{wake: make(chan struct{}, 1)} }

func (in *inbox) add(f func()) {
	in.mu.Lock()
	in.waiting = append(in.waiting, f)
	in.mu.Unlock()
	signal(in.wake)
}

// signal fills a channel with room for one element, unless it is full.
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
