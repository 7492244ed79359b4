package mq

import (
	"container/heap"
	"slices"
	"strings"
	"time"
)

// agenda is a heap of the queues in which something will expire, by queue.wake. So the cost of an
// expiry doesn't depend on the number of other queues. It is not part of the state.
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

// dueAt schedules a call of expire for the queue.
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

// perform removes the queues in which something may be due, and returns them sorted by name.
func (a *agenda) popDue(now time.Duration) (due []*queue) {
	for len(*a) > 0 && (*a)[0].wake <= now {
		due = append(due, heap.Pop(a).(*queue))
	}
	countSteps(len(due))
	slices.SortFunc(due, func(p, q *queue) int { return strings.Compare(p.name, q.name) })
	return due
}

// due returns the first time at which something expires in a queue. It corrects the times that are
// too early, for example because a lease has been acknowledged since.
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

// expireQueues ends what is due in the queues, sorted by name, and then deletes unused queues.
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
		// The queue that got its dead letters may be unused now.
		for ; q != nil && q.unusedAt() <= m.clock.now; q = q.deadLetters {
			m.deleteQueue(q)
		}
	}
}
