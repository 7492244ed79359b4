package mqtt

import (
	"sync"
	"time"

	"quorumlab/internal/server/upgrade"
)

// Deadlines are dates in the queue's own time, which no single server's clock can advance. Releases up
// to 0.3 store dates of the wall clock instead, and so does a cluster until all its servers are newer.

// queueEpoch is the date at which the queue's time is zero. It is long before any date of a wall clock.
var queueEpoch = time.Date(2, 1, 1, 0, 0, 0, 0, time.UTC)

func isQueueDate(t time.Time) bool { return t.Year() < 1000 }

// clockInterval is how often a gateway asks the queue for its time.
const clockInterval = 5 * time.Second

// clock replaces the time of sessions, wills and retained messages. The queue of package mqtest is one, so
// that a test can skip time.
type clock interface {
	Now() time.Time
	AfterFunc(d time.Duration, f func()) *time.Timer
}

// queueClock continues the last time that the queue has reported, with the monotonic clock.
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

// followQueueTime keeps the clock right, because the queue doesn't count every outage.
func (g *gateway) followQueueTime() {
	for g.sleep(clockInterval) {
		g.handleTakeovers() // the answer has the time
	}
}

// now returns the date from which a new deadline counts.
func (g *gateway) now() time.Time {
	if _, replaced := g.Queue.(clock); !replaced && g.Reached(upgrade.Release04) {
		return g.queueClock.now()
	}
	return g.wallTime()
}

// nowFor returns the present on the clock of a stored date.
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
