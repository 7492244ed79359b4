package mqtt

import (
	"sync"
	"time"
)

// Deadlines are stored in the queue's logical time, which no single server's clock can advance.
// Releases up to 0.3 stored wall clock times instead.

// queueEpoch is the date that represents time zero on the queue's clock. It is so far in the past
// that queue times cannot be confused with wall clock times.
var queueEpoch = time.Date(2, 1, 1, 0, 0, 0, 0, time.UTC)

func isQueueDate(t time.Time) bool { return t.Year() < 1000 }

// clockInterval is how often a gateway fetches the queue's current time.
const clockInterval = 5 * time.Second

// clock is implemented by queues that provide their own time source for sessions, wills and
// retained messages. Package mqtest uses it to let tests advance time.
type clock interface {
	Now() time.Time
	AfterFunc(d time.Duration, f func()) *time.Timer
}

// queueClock estimates the queue's time by adding the elapsed monotonic time to the last reported
// value.
type queueClock struct {
	mu       sync.Mutex
	reported time.Duration
	at       time.Time
}

func (c *queueClock) set(now time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reported, c.at = now, time.Now()
}

func (c *queueClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return queueEpoch.Add(c.reported + time.Since(c.at))
}

// lastReported returns the last time that the queue reported. Unlike now, it is never ahead of the
// queue's clock.
func (c *queueClock) lastReported() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return queueEpoch.Add(c.reported)
}

// followQueueTime periodically resynchronises the local estimate, because the queue's clock does
// not advance during every outage.
func (g *gateway) followQueueTime() {
	for g.sleep(clockInterval) {
		g.handleTakeovers() // the response includes the queue's time
	}
}

// now returns the current time to use as the base for new deadlines.
func (g *gateway) now() time.Time {
	if _, replaced := g.Queue.(clock); !replaced {
		return g.queueClock.now()
	}
	return g.wallTime()
}

// nowFor returns the current time on the clock that produced a stored date, which is either the
// queue's logical clock or the wall clock.
func (g *gateway) nowFor(date time.Time) time.Time {
	if isQueueDate(date) {
		return g.queueClock.now()
	}
	return g.wallTime()
}

func (g *gateway) wallTime() time.Time {
	if c, ok := g.Queue.(clock); ok {
		return c.Now()
	}
	return time.Now()
}

func (g *gateway) afterFunc(d time.Duration, f func()) *time.Timer {
	if c, ok := g.Queue.(clock); ok {
		return c.AfterFunc(d, f)
	}
	return time.AfterFunc(d, f)
}
