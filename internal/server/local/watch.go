package local

import (
	"maps"
	"slices"
	"sync"
)

// Watches holds the functions that are called when queues gain messages.
type Watches struct {
	mu     sync.Mutex
	queues map[string][]*watch
}

type watch struct {
	ready   func()
	waiting bool // the call of ready is among the callbacks
	stopped bool
}

// Add watches a queue until stop is called.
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

// Has reports whether a queue is watched.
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

// Notify calls the functions for a queue. Several messages may share one call. Each time, another
// function is the first, because its consumer may get everything.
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
