package local

import "sync"

// Callbacks calls functions in the order in which they were added, without the locks of
// their caller. Its goroutine exists only while there is something to call.
type Callbacks struct {
	mu      sync.Mutex
	waiting []func()
	calling bool
}

// Add calls f after the functions that were added before.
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
