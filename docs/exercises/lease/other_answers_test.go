package lease

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"quorumlab/docs/exercises/grading"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// another is an alternative correct solution that uses different data structures. It sorts
// available messages by number, and leases by expiry time.
type another struct {
	lease     time.Duration
	limit     uint32
	bodies    map[uint64]string // bodies of the queued messages, by number
	attempts  map[uint64]uint32
	available []uint64
	leases    []held
	dead      []string
	last      uint64
}

type held struct {
	until    time.Duration
	number   uint64
	consumer Consumer
}

func (a *another) Publish(now time.Duration, body string) {
	a.expire(now)
	a.last++
	a.bodies[a.last] = body
	a.available = append(a.available, a.last)
}

func (a *another) Receive(now time.Duration, consumer Consumer) (d Delivery, ok bool) {
	if a.expire(now); len(a.available) == 0 {
		return
	}
	d.Number, a.available = a.available[0], a.available[1:]
	a.attempts[d.Number]++
	d.Attempt, d.Body = a.attempts[d.Number], a.bodies[d.Number]
	a.leases = append(a.leases, held{now + a.lease, d.Number, consumer})
	return d, true
}

func (a *another) Acknowledge(now time.Duration, consumer Consumer, number uint64, attempt uint32) error {
	a.expire(now)
	if number < 1 || number > a.last || attempt < 1 {
		return mq.ErrUnknownLease
	}
	if _, there := a.bodies[number]; !there {
		return mq.ErrSettled
	}
	if attempt > a.attempts[number] {
		return mq.ErrUnknownLease
	}
	i := slices.IndexFunc(a.leases, func(h held) bool { return h.number == number })
	if i < 0 || attempt < a.attempts[number] {
		return mq.ErrLeaseExpired
	}
	if a.leases[i].consumer != consumer {
		return mq.ErrNotHolder
	}
	a.leases = slices.Delete(a.leases, i, i+1)
	delete(a.bodies, number)
	return nil
}

func (a *another) expire(now time.Duration) {
	slices.SortFunc(a.leases, func(x, y held) int { return cmp.Or(cmp.Compare(x.until, y.until), cmp.Compare(x.number, y.number)) })
	for len(a.leases) > 0 && a.leases[0].until <= now {
		number := a.leases[0].number
		a.leases = a.leases[1:]
		if a.attempts[number] >= a.limit {
			a.dead = append(a.dead, a.bodies[number])
			delete(a.bodies, number)
			continue
		}
		a.available = append(a.available, number)
		slices.Sort(a.available)
	}
}

func TestAnotherSolution(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	r := grading.Grade(parts(func(lease time.Duration, limit uint32) (queue, func() []string) {
		a := &another{lease: lease, limit: limit, bodies: make(map[uint64]string), attempts: make(map[uint64]uint32)}
		return a, func() []string { return a.dead }
	}, 100))
	if !r.Done() {
		t.Error(r)
	}
}
