package mqtest

import (
	"slices"
	"sync"
	"time"
)

// clock is the time source for MQTT sessions, wills and retained messages. It runs ahead of
// time.Now by the total duration that the test has skipped.
type clock struct {
	mu      sync.Mutex
	skipped time.Duration
	alarms  []alarm
}

type alarm struct {
	timer *time.Timer
	due   time.Time
	fire  func()
}

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Add(c.skipped)
}

func (c *clock) AfterFunc(d time.Duration, f func()) *time.Timer {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := alarm{time.AfterFunc(d, f), time.Now().Add(c.skipped + d), f}
	c.alarms = append(c.alarms, a)
	return a.timer
}

// skip advances the clock by d, and synchronously runs the timer functions that become due.
func (c *clock) skip(d time.Duration) {
	var due []alarm
	c.mu.Lock()
	c.skipped += d
	c.alarms = slices.DeleteFunc(c.alarms, func(a alarm) bool {
		left := time.Until(a.due) - c.skipped
		switch {
		case !a.timer.Stop():
		case left <= 0:
			due = append(due, a)
		default:
			a.timer.Reset(left)
			return false
		}
		return true
	})
	c.mu.Unlock()
	slices.SortStableFunc(due, func(a, b alarm) int { return a.due.Compare(b.due) })
	for _, a := range due {
		a.fire()
	}
}
