package local

import "sync"

// Callbacks runs functions in FIFO order on a separate goroutine, so that they do not run under the
// caller's locks. The goroutine exists only while there are functions to run.
type Callbacks struct {
	mu      sync.Mutex
	waiting []func()
	calling bool
}

// Add schedules f to run after all previously added functions.
func (c *Callbacks) Add(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(c.waiting, f)
	if !c.calling {
		c.calling = true
		go c.call()
	}
}

func (c *Callbacks) call() {
	var last []func()
	for {
		clear(last)
		c.mu.Lock()
		waiting := c.waiting
		c.waiting = last[:0]
		c.calling = len(waiting) > 0
		c.mu.Unlock()
		if len(waiting) == 0 {
			return
		}
		for _, f := range waiting {
			f()
		}
		last = waiting
	}
}
