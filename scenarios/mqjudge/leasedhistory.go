package mqjudge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// History returns the clients' history in the form that the models in package linearizability
// expect. Unlike [Evidence.Operations], it includes receives that returned no message or had no
// response, and lease expirations.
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

// queueHistory returns a queue's history for the linearizability.LeasedQueue model or, if the queue
// delivers at most once, for linearizability.Queue.
//
// Messages are sorted by number, and each message's operations by delivery attempt. The checker
// uses this order as a hint, and verifies it. Where the model does not support a queue feature, the
// history omits the affected messages or enqueue responses. Such an omission can hide a violation,
// but never introduces one.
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
	// The models do not support priorities, so we check each priority under a separate key.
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

// priorities returns the priority of each message body, capped at highest. It omits bodies that
// were published with conflicting priorities.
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
	key       string                // key of the operations in the history
	receive   linearizability.Input // Dequeue if the queue has no leases; otherwise Receive
	drops     bool                  // the queue may drop ready messages
	strays    bool                  // messages may arrive by unknown routes, and ready messages may be withheld
	published map[string][]*enqueue // keyed by body, in invocation order
	copies    map[string][]uint64   // numbers of the delivered messages with each body, excluding dead letters
}

// list returns the operations on the messages whose bodies satisfy includes, followed by the
// receives that returned no message.
func (l leasedListing) list(includes func(value string) bool) (h linearizability.History) {
	l.published = make(map[string][]*enqueue)
	l.copies = make(map[string][]uint64)
	for _, e := range l.enqueues {
		if e.queue == l.queue && e.outcome != linearizability.OutcomeFailed && includes(e.value) {
			l.published[e.value] = append(l.published[e.value], e)
		}
	}
	names, deliveries := l.byMessage()
	var messages [][]delivery
	for _, name := range names {
		if name.queue == l.queue {
			messages = append(messages, splitByBody(deliveries[name])...)
		}
	}
	messages = slices.DeleteFunc(messages, func(m []delivery) bool { return !includes(m[0].value) })
	for _, m := range messages {
		if d := m[0]; d.reason == 0 {
			l.copies[d.value] = append(l.copies[d.value], d.lease.Message)
		}
	}
	for _, m := range messages {
		sharesNumber := len(m) < len(deliveries[queueMessage{l.queue, m[0].lease.Message}])
		h = append(h, l.message(m, sharesNumber)...)
	}
	return slices.Concat(h, l.undelivered(), l.withoutMessage())
}

// message returns the operations on a delivered message. If the message shares its number with
// another, a settlement could refer to either, so its outcome counts as unknown.
func (l leasedListing) message(deliveries []delivery, sharesNumber bool) linearizability.History {
	const ok, unknown = linearizability.OutcomeOK, linearizability.OutcomeUnknown
	value := deliveries[0].value
	// The queue model requires unique values, so add the message number to a repeated body.
	if deliveries[0].reason != 0 || len(l.copies[value]) > 1 {
		value = numbered(value, deliveries[0].lease.Message)
	}
	h := l.arrival(deliveries[0], value)
	if l.Topology.Queues[l.queue].Contract == mq.AtMostOnce {
		for _, d := range deliveries {
			h = append(h, d.operation(l.key, l.receive, ok, value))
		}
		return h
	}
	var since interval // last known event before the current lease
	ended := 0         // number of leases that have ended
	for i, d := range deliveries {
		// Clients are not notified when a lease expires, so we infer the number of expirations from
		// the attempt number.
		for range min(int(d.lease.Attempt)-1-ended, len(l.receives)) {
			h = append(h, since.operation(l.key, linearizability.Expire{Value: value}, unknown, nil))
		}
		since, ended = d.interval, int(d.lease.Attempt)-1
		h = append(h, d.operation(l.key, l.receive, ok, value))
		leaves := i == len(deliveries)-1 && (l.drops || d.lease.Attempt == limitOf(l.Topology.Queues[l.queue]))
		for _, s := range l.settlementsOf(d) {
			switch acknowledge := (linearizability.Acknowledge{Value: value}); {
			case s.implied || s.how == mq.Extending || l.settlesOther(s, d):
			case s.how == mq.Returning && !leaves:
				if s.known && s.err == nil && !sharesNumber {
					h = append(h, s.operation(l.key, linearizability.Expire{Value: value}, ok, true))
					ended++
				}
			case !s.known || sharesNumber:
				h = append(h, s.operation(l.key, acknowledge, unknown, nil))
			// The model cannot tell which consumer holds a lease, so treat a rejected request as
			// having no effect.
			case s.err != nil:
				h = append(h, s.operation(l.key, acknowledge, linearizability.OutcomeFailed, nil))
			default:
				h = append(h, s.operation(l.key, acknowledge, ok, true))
			}
		}
	}
	return h
}

// splitByBody separates the messages that share a number, because a faulty service reused it.
func splitByBody(deliveries []delivery) (messages [][]delivery) {
	for _, d := range deliveries {
		if i := slices.IndexFunc(messages, func(m []delivery) bool { return m[0].value == d.value }); i >= 0 {
			messages[i] = append(messages[i], d)
		} else {
			messages = append(messages, []delivery{d})
		}
	}
	return messages
}

// settlesOther reports whether s belongs to a delivery other than d. If a faulty service granted
// the same lease twice, a client settles the delivery that it received last.
func (l leasedListing) settlesOther(s settlement, d delivery) bool {
	precedes := func(d delivery) bool { return d.lease == s.lease && d.machine == s.machine && d.end <= s.call }
	return slices.ContainsFunc(l.deliveriesWith(d.queue, s.lease), func(other delivery) bool {
		isCloser := !precedes(d) || other.end > d.end
		return precedes(other) && isCloser
	})
}

// deliveriesWith returns the deliveries that granted the given lease. It avoids a linear search, because
// a poison message may have thousands of deliveries.
func (ev *Evidence) deliveriesWith(queue string, lease mq.Lease) []delivery {
	_, all := ev.byMessage()
	deliveries := all[queueMessage{queue, lease.Message}]
	first := sort.Search(len(deliveries), func(i int) bool { return deliveries[i].lease.Attempt >= lease.Attempt })
	end := sort.Search(len(deliveries), func(i int) bool { return deliveries[i].lease.Attempt > lease.Attempt })
	return deliveries[first:end]
}

// arrival returns the enqueue operation for a delivered message, or nil if no client published the
// message.
func (l leasedListing) arrival(d delivery, value string) linearizability.History {
	input := linearizability.Enqueue{Value: value}
	if d.reason != 0 || l.strays { // clients cannot observe when a dead letter is enqueued
		return linearizability.History{interval{}.operation(l.key, input, linearizability.OutcomeUnknown, nil)}
	}
	published, copies := l.published[d.value], l.copies[d.value]
	k, _ := slices.BinarySearch(copies, d.lease.Message)
	if k >= len(published) {
		return nil
	}
	// Among messages with identical bodies, the k-th was stored after the k-th publish was invoked.
	// If all of them were delivered, it was also stored before the k-th confirmation.
	confirmed := slices.DeleteFunc(slices.Clone(published), func(e *enqueue) bool { return e.outcome != linearizability.OutcomeOK })
	slices.SortFunc(confirmed, func(a, b *enqueue) int { return cmp.Compare(a.end, b.end) })
	when, outcome := interval{call: published[k].call}, linearizability.OutcomeUnknown
	if len(copies) == len(published) && k < len(confirmed) {
		when.end, outcome = confirmed[k].end, linearizability.OutcomeOK
	}
	return linearizability.History{when.operation(l.key, input, outcome, nil)}
}

// undelivered returns the enqueue operations for the messages that were never delivered.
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

// withoutMessage returns the receives that found the queue empty or had no response.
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
