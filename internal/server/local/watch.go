package local

import (
	"maps"
	"slices"
	"sync"
)

// Watches is a registry of functions to call when messages become available in a queue.
type Watches struct {
	mu     sync.Mutex
	queues map[string][]*watch
}

type watch struct {
	ready   func()
	waiting bool // a call to ready is already scheduled
	stopped bool
}

// Add registers ready to be called when the queue has new messages, until stop is called.
func (w *Watches) Add(queue string, ready func()) (stop func()) {
	added := &watch{ready: ready}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.queues == nil {
		w.queues = make(map[string][]*watch)
	}
	w.queues[queue] = append(w.queues[queue], added)
	return func() { w.remove(queue, added) }
}

func (w *Watches) remove(queue string, removed *watch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	removed.stopped = true
	rest := slices.DeleteFunc(w.queues[queue], func(x *watch) bool { return x == removed })
	w.queues[queue] = rest
	if len(rest) == 0 {
		delete(w.queues, queue)
	}
}

// Has reports whether the queue has any watchers.
func (w *Watches) Has(queue string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.queues[queue]) > 0
}

// All returns the names of the watched queues.
func (w *Watches) All() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.queues))
}

// Notify schedules a call to each of the queue's watchers, coalescing it with any call that is
// still pending. It rotates the order for fairness, because the first consumer to be notified may
// take all the messages.
func (w *Watches) Notify(queue string, calls *Callbacks) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.queues[queue]
	if last := len(all) - 1; last > 0 {
		first := all[0]
		copy(all, all[1:])
		all[last] = first
	}
	for _, x := range all {
		if x.waiting {
			continue
		}
		x.waiting = true
		calls.Add(func() {
			w.mu.Lock()
			x.waiting = false
			stopped := x.stopped
			w.mu.Unlock()
			if !stopped {
				x.ready()
			}
		})
	}
}
