package mqjudge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// History returns what clients saw, for the models of package linearizability. Unlike Operations, it has
// the receives without a message or without an answer, and the ends of leases.
func (ev *Evidence) History() linearizability.History {
	h := checker{Evidence: ev}.logAnswers()
	unsupported := ev.unsupportedOptions()
	for _, queue := range slices.Sorted(maps.Keys(ev.Topology.Queues)) {
		if len(unsupported) == 0 && (checker{Evidence: ev}).isPlain(queue) {
			h = append(h, ev.fifo(queue)...)
		} else {
			h = append(h, ev.queueHistory(queue, unsupported)...)
		}
	}
	return anonymous(h)
}

// queueHistory returns the history of a queue for linearizability.LeasedQueue, or for linearizability.Queue
// if it delivers at most once.
//
// It lists the messages by number, and the operations on each by attempt. The checker takes this order as
// a hint, and verifies it. Wherever the model lacks a feature, the history says less than clients know:
// leaving out a message, or the answer to an enqueue, can hide a violation but never makes one.
func (ev *Evidence) queueHistory(queue string, unsupported []string) (h linearizability.History) {
	l := leasedListing{Evidence: ev, queue: queue, key: queue, drops: checker{Evidence: ev}.drops(queue), receive: linearizability.Receive{}}
	if ev.Topology.Queues[queue].Contract == mq.AtMostOnce {
		l.receive = linearizability.Dequeue{}
	}
	if !onlyDeadLettersDiffer(unsupported) {
		l.drops = true
		l.strays = true
	}
	highest := ev.Topology.Queues[queue].MaxPriority
	if highest == 0 {
		return anonymous(l.list(func(string) bool { return true }))
	}
	// The models have no priorities, so each priority gets its own key.
	priorities := ev.priorities(highest)
	for _, priority := range slices.Compact(slices.Sorted(maps.Values(priorities))) {
		l.key = fmt.Sprintf("%s, priority %d", queue, priority)
		h = append(h, l.list(func(value string) bool {
			own, known := priorities[value]
			return known && own == priority
		})...)
	}
	return anonymous(h)
}

// priorities returns the priority of each value, up to a highest one. It leaves out the values that have several.
func (ev *Evidence) priorities(highest uint8) map[string]uint8 {
	all := make(map[string]uint8)
	for _, e := range ev.enqueues {
		all[e.value] = min(e.priority, highest)
	}
	for _, e := range ev.enqueues {
		if all[e.value] != min(e.priority, highest) {
			delete(all, e.value)
		}
	}
	return all
}

// leasedListing builds the history of one queue.
type leasedListing struct {
	*Evidence
	queue     string
	key       string                // in the history
	receive   linearizability.Input // a Dequeue if the queue has no leases
	drops     bool                  // messages may vanish while they are ready
	strays    bool                  // messages may arrive by unknown routes, and a ready one may be withheld
	published map[string][]*enqueue // by value, in the order of their calls
	copies    map[string][]uint64   // by value: the numbers of the delivered messages, without dead letters
}

// list returns the operations on the messages with some values, and the receives without a message.
func (l leasedListing) list(includes func(value string) bool) (h linearizability.History) {
	l.published = make(map[string][]*enqueue)
	l.copies = make(map[string][]uint64)
	for _, e := range l.enqueues {
		if e.queue == l.queue && e.outcome != linearizability.OutcomeFailed && includes(e.value) {
			l.published[e.value] = append(l.published[e.value], e)
		}
	}
	names, deliveries := l.byMessage()
	names = slices.DeleteFunc(slices.Clone(names), func(name queueMessage) bool {
		return name.queue != l.queue || !includes(deliveries[name][0].value)
	})
	for _, name := range names {
		if d := deliveries[name][0]; d.reason == 0 {
			l.copies[d.value] = append(l.copies[d.value], name.number)
		}
	}
	for _, name := range names {
		h = append(h, l.message(deliveries[name])...)
	}
	return slices.Concat(h, l.undelivered(), l.withoutMessage())
}

// message returns the operations on a delivered message.
func (l leasedListing) message(deliveries []delivery) linearizability.History {
	const ok, unknown = linearizability.OutcomeOK, linearizability.OutcomeUnknown
	value := deliveries[0].value
	if deliveries[0].reason != 0 || len(l.copies[value]) > 1 { // the model needs unique values
		value = numbered(value, deliveries[0].lease.Message)
	}
	h := l.arrival(deliveries[0], value)
	if l.Topology.Queues[l.queue].Contract == mq.AtMostOnce {
		for _, d := range deliveries {
			h = append(h, d.operation(l.key, l.receive, ok, value))
		}
		return h
	}
	var since interval // the last known moment before the current lease
	ended := 0         // the number of leases that have ended
	for i, d := range deliveries {
		// No client is told when a lease expires. The number of an attempt shows how many have.
		for range min(int(d.lease.Attempt)-1-ended, len(l.receives)) {
			h = append(h, since.operation(l.key, linearizability.Expire{Value: value}, unknown, nil))
		}
		since, ended = d.interval, int(d.lease.Attempt)-1
		h = append(h, d.operation(l.key, l.receive, ok, value))
		leaves := i == len(deliveries)-1 && (l.drops || d.lease.Attempt == limitOf(l.Topology.Queues[l.queue]))
		for _, s := range l.settlementsOf(d) {
			switch acknowledge := (linearizability.Acknowledge{Value: value}); {
			case s.implied || s.how == mq.Extending:
			case s.how == mq.Returning && !leaves:
				if s.known && s.err == nil {
					h = append(h, s.operation(l.key, linearizability.Expire{Value: value}, ok, true))
					ended++
				}
			case !s.known:
				h = append(h, s.operation(l.key, acknowledge, unknown, nil))
			case s.err != nil: // the model doesn't know who holds a lease
				h = append(h, s.operation(l.key, acknowledge, linearizability.OutcomeFailed, nil))
			default:
				h = append(h, s.operation(l.key, acknowledge, ok, true))
			}
		}
	}
	return h
}

// arrival returns the enqueue of a delivered message, or nothing if no client has published it.
func (l leasedListing) arrival(d delivery, value string) linearizability.History {
	input := linearizability.Enqueue{Value: value}
	if d.reason != 0 || l.strays { // no client sees when a dead letter arrives
		return linearizability.History{interval{}.operation(l.key, input, linearizability.OutcomeUnknown, nil)}
	}
	published, copies := l.published[d.value], l.copies[d.value]
	k, _ := slices.BinarySearch(copies, d.lease.Message)
	if k >= len(published) {
		return nil
	}
	// Of equal messages, the k-th was stored after the k-th call. If all were delivered, that was before
	// the k-th confirmation.
	confirmed := slices.DeleteFunc(slices.Clone(published), func(e *enqueue) bool { return e.outcome != linearizability.OutcomeOK })
	slices.SortFunc(confirmed, func(a, b *enqueue) int { return cmp.Compare(a.end, b.end) })
	when, outcome := interval{call: published[k].call}, linearizability.OutcomeUnknown
	if len(copies) == len(published) && k < len(confirmed) {
		when.end, outcome = confirmed[k].end, linearizability.OutcomeOK
	}
	return linearizability.History{when.operation(l.key, input, outcome, nil)}
}

// undelivered returns the enqueues of the messages that no client has received.
func (l leasedListing) undelivered() (h linearizability.History) {
	for _, value := range slices.Sorted(maps.Keys(l.published)) {
		if len(l.copies[value]) > 0 {
			continue
		}
		e := l.published[value][0]
		outcome := e.outcome
		if l.drops {
			outcome = linearizability.OutcomeUnknown
		}
		h = append(h, e.operation(l.key, linearizability.Enqueue{Value: value}, outcome, nil))
	}
	return h
}

// withoutMessage returns the receives that found the queue empty, and those that got no answer.
func (l leasedListing) withoutMessage() (h linearizability.History) {
	for _, r := range l.receives {
		switch {
		case r.queue != l.queue:
		case !r.known:
			for range min(r.max, len(l.enqueues)) {
				h = append(h, r.operation(l.key, l.receive, linearizability.OutcomeUnknown, nil))
			}
		case len(r.numbers) == 0 && !l.strays:
			h = append(h, r.operation(l.key, l.receive, linearizability.OutcomeOK, nil))
		}
	}
	return h
}
