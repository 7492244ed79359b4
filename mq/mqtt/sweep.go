package mqtt

import (
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
)

// An expired retained message must be discarded (MQTT 5 §3.3.1.3), but the queue does not know when
// a value expires. A sweep therefore reads the heads of all retained messages and deletes the
// expired values. It also converts the values that contain their payload in the JSON.
//
// Every gateway sweeps, because the leader may have no MQTT listener. Concurrent sweeps and
// publishes are harmless, because mq.ReplaceValue has no effect once a value's head has changed. A
// head contains the expiry date, so any value with the same head has expired too. A value that needs
// conversion contains no zero byte, so its head is the whole value.
//
// A sweep sends commands through the log, so a gateway sweeps only if there may be work to do: when
// it starts, when another gateway has ended, and when a message that it has stored or seen expires.

const (
	// minSweepInterval is the minimum time between a gateway's sweeps.
	minSweepInterval = 10 * time.Second
	// sweepPage is the size in bytes of the heads that a sweep requests at a time.
	sweepPage = 64 << 10
	// wallClockMargin delays the deletion of a message whose expiry is a wall clock date. A server
	// with a wrong clock hides such a message only from its own clients, but would delete it for all.
	wallClockMargin = 24 * time.Hour
)

// sweepSchedule records the reasons for a gateway's next sweep. It is safe for concurrent use.
type sweepSchedule struct {
	mu        sync.Mutex
	requested bool
	// These are the earliest known expiry dates on the queue's clock and on the wall clock, or zero.
	queueDate, wallDate time.Time
}

// request schedules a sweep as soon as possible.
func (s *sweepSchedule) request() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested = true
}

// addExpiry schedules a sweep for the expiry date of a stored message. It ignores a zero date.
func (s *sweepSchedule) addExpiry(date time.Time) {
	if date.IsZero() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	earliest := &s.wallDate
	if isQueueDate(date) {
		earliest = &s.queueDate
	}
	if earliest.IsZero() || date.Before(*earliest) {
		*earliest = date
	}
}

// takeDue reports whether a sweep is due. If so, it clears the schedule, and the sweep must add the
// expiry dates of the messages that remain.
func (s *sweepSchedule) takeDue(hasPassed func(time.Time) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.requested && !hasPassed(s.queueDate) && !hasPassed(s.wallDate) {
		return false
	}
	s.requested = false
	s.queueDate, s.wallDate = time.Time{}, time.Time{}
	return true
}

// storeRetained returns an operation that applies store and schedules the message's deletion. It waits
// for the response, because a sweep that started earlier would clear the schedule without finding
// the message.
func (g *gateway) storeRetained(store mq.Command, expires time.Time) operation {
	return operation{store, func(response []byte) error {
		g.sweeps.addExpiry(expires)
		return responseError(response)
	}}
}

// hasPassed reports whether an expiry date is certainly in the past. The estimate of the queue's
// time keeps running during an outage, so it uses the last time that the queue reported.
func (g *gateway) hasPassed(date time.Time) bool {
	switch {
	case date.IsZero():
		return false
	case isQueueDate(date):
		return !g.queueClock.lastReported().Before(date)
	}
	return !g.wallTime().Before(date.Add(wallClockMargin))
}

// sweepRetained performs each sweep that becomes due, until the gateway stops.
func (g *gateway) sweepRetained() {
	g.sweeps.request()
	for {
		pause := clockInterval
		if g.Reached(upgrade.Release016) && g.sweeps.takeDue(g.hasPassed) {
			if g.sweep() != nil {
				g.sweeps.request()
			}
			pause = minSweepInterval
		}
		if !g.sleep(pause) {
			return
		}
	}
}

// sweep deletes the expired retained messages, and converts those in the old format.
func (g *gateway) sweep() error {
	memory := g.Budget.NewWorkAccount().Reserve()
	defer memory.Release()
	p := pipeline{gateway: g}
	find := mq.FindHeads{FindValues: mq.FindValues{Filter: retainedPrefix + "#"}, Bytes: sweepPage}
	for {
		if err := memory.Await(pageCopies * sweepPage); err != nil {
			return err
		}
		var found mq.FoundValues
		p.do(query(find, &found))
		if err := p.wait(); err != nil {
			return err
		}
		var changes []operation
		for _, head := range found.Values {
			if replace, ok := g.sweepValue(head); ok {
				changes = append(changes, must(replace))
			}
			find.After = head.Name
		}
		p.do(changes...)
		if err := p.wait(); err != nil || !found.More {
			return err
		}
	}
}

// sweepValue returns the command that deletes or converts the value with the given head, or false if
// the value needs no change. If the value expires later, sweepValue schedules another sweep.
func (g *gateway) sweepValue(head mq.NamedValue) (replace mq.ReplaceValue, ok bool) {
	r, ok := decodeRetained(head.Value)
	if !ok {
		return replace, false
	}
	if g.hasPassed(r.Expires) {
		return mq.ReplaceValue{Name: head.Name, HeadSum: sha256.Sum256(head.Value)}, true
	}
	g.sweeps.addExpiry(r.Expires)
	if len(r.Payload) == 0 {
		return replace, false
	}
	return conversion(head, r), true
}

// conversion returns the command that moves the payload of an old value out of its JSON, which r
// contains in decoded form.
func conversion(old mq.NamedValue, r retained) mq.ReplaceValue {
	return mq.ReplaceValue{Name: old.Name, HeadSum: sha256.Sum256(old.Value), Value: slices.Concat(r.head(), r.Payload)}
}
