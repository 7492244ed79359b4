package mq

import (
	"container/heap"
	"slices"
	"strings"
	"time"
)

// agenda is a min-heap of the queues that have a pending expiry, ordered by queue.wake. It keeps
// the cost of an expiry independent of the number of other queues. It is not part of the replicated
// state.
type agenda []*queue

func (a agenda) Len() int           { return len(a) }
func (a agenda) Less(i, j int) bool { return a[i].wake < a[j].wake }

func (a agenda) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].slot = i + 1
	a[j].slot = j + 1
}

func (a *agenda) Push(element any) {
	q := element.(*queue)
	*a = append(*a, q)
	q.slot = len(*a)
}

func (a *agenda) Pop() any {
	last := len(*a) - 1
	q := (*a)[last]
	*a = slices.Delete(*a, last, last+1)
	q.slot = 0
	return q
}

// dueAt schedules a call to the queue's expire method no later than time t.
func (q *queue) dueAt(m *Machine, t time.Duration) {
	m.dueAt(t)
	switch {
	case t == never:
	case q.slot == 0:
		q.wake = t
		heap.Push(&m.agenda, q)
	case t < q.wake:
		q.wake = t
		heap.Fix(&m.agenda, q.slot-1)
	}
}

func (a *agenda) remove(q *queue) {
	if q.slot > 0 {
		heap.Remove(a, q.slot-1)
	}
}

// popDue removes and returns the queues whose scheduled expiry time has been reached, sorted by
// name.
func (a *agenda) popDue(now time.Duration) (due []*queue) {
	for len(*a) > 0 && (*a)[0].wake <= now {
		due = append(due, heap.Pop(a).(*queue))
	}
	countSteps(len(due))
	slices.SortFunc(due, func(p, q *queue) int { return strings.Compare(p.name, q.name) })
	return due
}

// due returns the earliest time at which anything in any queue expires. Along the way it corrects
// heap entries whose cached time is too early, for example because a leased message has since been
// acknowledged.
func (a *agenda) due() time.Duration {
	for len(*a) > 0 {
		countSteps(1)
		first := (*a)[0]
		switch exact := first.due(); exact {
		case first.wake:
			return exact
		case never:
			heap.Pop(a)
		default:
			first.wake = exact
			heap.Fix(a, 0)
		}
	}
	return never
}

// expireQueues expires leases and messages in the queues that are due, in name order, and then
// deletes the queues that have been idle for too long.
func (m *Machine) expireQueues() {
	due := m.agenda.popDue(m.clock.now)
	for _, q := range due {
		q.expire(m)
	}
	var unused []*queue
	for _, q := range due {
		q.dueAt(m, q.due())
		if q.unusedAt() <= m.clock.now {
			unused = append(unused, q)
		}
	}
	for _, q := range unused {
		// Deleting a queue may leave its dead-letter queue unused, so follow the chain.
		for ; q != nil && q.unusedAt() <= m.clock.now; q = q.deadLetters {
			m.deleteQueue(q)
		}
	}
}
