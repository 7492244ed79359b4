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

func (b *inbox) add(f func()) {
	b.mu.Lock()
	b.waiting = append(b.waiting, f)
	b.mu.Unlock()
	signal(b.wake)
}

// signal fills a channel with room for one element, unless it is full.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (b *inbox) take() []func() {
	b.mu.Lock()
	defer b.mu.Unlock()
	waiting := b.waiting
	b.waiting = nil
	return waiting
}
