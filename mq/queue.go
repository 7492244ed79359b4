package mq

import "time"

// queue is a work queue. Its messages are ordered by place, and each is either ready
// for delivery or leased to a consumer.
type queue struct {
	name        string
	options     QueueOptions
	deadLetters *queue // nil if there is none
	forwarding  int    // calls of giveUp that are passing a message to deadLetters
	sources     int    // number of queues that send their dead letters here
	Counters

	next     uint64  // of the next message
	cursor   uint64  // messages from here on have never been delivered and are all ready
	returned posHeap // ranks of the ready messages before the cursor
	ready    uint64  // number of ready messages
	bytes    uint64  // length of their bodies
	held     leaseHeap
	segments segments
	lastHead headTimes

	subscriptions []subscription // in the order in which they began
	used          time.Duration  // see Expires

	wake time.Duration // nothing expires before this time; valid if the queue is in the agenda
	slot int           // its index there plus one, or zero
}

func (q *queue) getName() string { return q.name }

// store adds a message at the end.
func (q *queue) store(m *Machine, content message) {
	m.unsaved++
	slot := q.segments.put(q.next)
	pos := slot.pos
	*slot = content
	slot.pos, slot.state = pos, ready
	slot.published = m.clock.now
	if q.options.MaxPriority > 0 {
		q.returned.push(q.rank(slot))
		q.cursor++
	}
	q.next++
	q.markReady(m, slot)
}

// markReady counts a message that has become ready for delivery.
func (q *queue) markReady(m *Machine, msg *message) {
	q.ready++
	q.bytes += msg.bodyLength()
	q.dueAt(m, q.expiry(msg.published, msg.expires))
	m.notify(q)
}

// expiry returns when the queue gives up a message that is still ready.
func (q *queue) expiry(published, expires time.Duration) time.Duration {
	at := never
	if q.options.TTL > 0 {
		at = published + q.options.TTL
	}
	if expires > 0 {
		at = min(at, expires)
	}
	return at
}

// headTimes are the times of the message in a place. They never change.
type headTimes struct {
	pos                uint64
	published, expires time.Duration
}

// headExpiry returns the expiry of the oldest ready message. There must be one. It doesn't thaw
// a segment twice for the same message.
func (q *queue) headExpiry() time.Duration {
	if pos := q.headPos(); pos != q.lastHead.pos {
		msg := q.segments.at(pos)
		q.lastHead = headTimes{pos, msg.published, msg.expires}
	}
	return q.expiry(q.lastHead.published, q.lastHead.expires)
}

// posBits is the part of a rank that contains the place.
const posBits = 56

// rank orders the messages in returned: by priority, then by place.
func (q *queue) rank(msg *message) uint64 {
	if q.options.MaxPriority == 0 {
		return msg.pos
	}
	return uint64(q.options.MaxPriority-min(msg.priority, q.options.MaxPriority))<<posBits | msg.pos
}

// headPos returns the place of the oldest ready message. There must be one.
func (q *queue) headPos() uint64 {
	if len(q.returned) > 0 {
		return q.returned[0] & (1<<posBits - 1)
	}
	return q.cursor
}

// takeHead returns the oldest ready message and marks it as no longer ready. The
// message stays in its place.
func (q *queue) takeHead(m *Machine) *message {
	m.unsaved++
	msg := q.segments.at(q.headPos())
	if len(q.returned) > 0 {
		q.returned.pop()
	} else {
		q.cursor++
	}
	q.ready--
	q.bytes -= msg.bodyLength()
	return msg
}

// lease delivers the oldest ready message to a consumer.
func (q *queue) lease(m *Machine, consumer ConsumerID, d time.Duration) *message {
	msg := q.takeHead(m)
	q.count(msg)
	msg.state = leased
	msg.consumer = consumer
	msg.leasedAt, msg.deadline = m.clock.now, m.clock.now+d
	q.segments.changed(msg.pos)
	q.held.push(msg)
	q.dueAt(m, msg.deadline)
	return msg
}

func (q *queue) count(msg *message) {
	q.Delivered++
	if msg.deliveries > 0 {
		q.Redelivered++
	}
	msg.deliveries++
}

// release ends a lease without an acknowledgement. The message goes back to its place,
// unless it has reached the delivery limit.
func (q *queue) release(m *Machine, msg *message) {
	q.held.remove(msg)
	if msg.deliveries >= q.options.DeliveryLimit && q.options.DeliveryLimit != NoDeliveryLimit {
		q.giveUp(m, msg, ReasonDeliveryLimit)
		return
	}
	msg.state = ready
	msg.consumer = 0
	msg.leasedAt = 0
	msg.deadline = 0
	q.segments.changed(msg.pos)
	q.returned.push(q.rank(msg))
	q.markReady(m, msg)
}

// acknowledge ends a lease and removes the message.
func (q *queue) acknowledge(msg *message) {
	q.held.remove(msg)
	q.segments.remove(msg.pos)
	q.Acknowledged++
}

// giveUp removes a message that is neither leased nor ready, and moves it to the
// dead-letter queue or exchange, if there is one.
func (q *queue) giveUp(m *Machine, msg *message, reason Reason) {
	// DeadLetters keeps no counts, so letter.circles can't see a cycle that passes through it.
	inCycle := q.forwarding > 0 && msg.deadLetter != nil
	if inCycle || q.deadLetters == nil && q.options.DeadLetterExchange == "" {
		m.reportGivenUp(q, msg, reason, false)
		q.Discarded++
		q.segments.remove(msg.pos)
		return
	}
	dead := message{
		exchange: msg.exchange, key: msg.key, content: msg.content, properties: msg.properties, priority: msg.priority,
		deadLetter: &deadLetter{Death: Death{Queue: q.name, Message: msg.pos, Reason: reason, Deliveries: msg.deliveries}},
	}
	var to []target
	if q.deadLetters != nil {
		to = []target{{queue: q.deadLetters}}
		q.forwarding++
		defer func() { q.forwarding-- }()
	} else {
		to = q.readdress(m, &dead, msg.deadLetter)
	}
	m.reportGivenUp(q, msg, reason, len(to) > 0)
	q.segments.remove(msg.pos)
	if len(to) == 0 {
		q.Discarded++
		return
	}
	q.DeadLettered++
	for _, t := range to {
		if t.queue == nil {
			t.record(m, &dead)
			continue
		}
		t.queue.DeadLetters++
		t.queue.store(m, dead)
		t.queue.trim(m)
	}
}

// trim gives up the first messages, as long as they have waited too long or are too many.
// It is called whenever messages have come back or the first ones are gone. Those behind
// them may have waited too long already.
func (q *queue) trim(m *Machine) {
	for q.ready > 0 {
		at := q.headExpiry()
		switch {
		case at <= m.clock.now:
			q.giveUp(m, q.takeHead(m), ReasonTTL)
		case q.options.Overflow == DropHead && q.exceeds(q.ready, q.bytes):
			q.giveUp(m, q.takeHead(m), ReasonLength)
		default:
			q.dueAt(m, at)
			return
		}
	}
}

// exceeds reports whether a number of ready messages, with bodies of this length, is more
// than the queue accepts.
func (q *queue) exceeds(messages, bytes uint64) bool {
	o := &q.options
	return o.MaxLength > 0 && messages > o.MaxLength || o.MaxBytes > 0 && bytes > o.MaxBytes
}

// expire ends expired leases and gives up messages that have waited too long.
func (q *queue) expire(m *Machine) {
	now := m.clock.now
	for len(q.held) > 0 && q.held[0].deadline <= now {
		q.LeasesExpired++
		q.release(m, q.held[0])
	}
	q.trim(m)
}

// due returns when expire will have something to do.
func (q *queue) due() time.Duration {
	due := never
	if len(q.held) > 0 {
		due = q.held[0].deadline
	}
	if q.ready > 0 {
		due = min(due, q.headExpiry())
	}
	return min(due, q.unusedAt())
}
