package mq

import (
	"encoding/binary"
	"math"
	"time"
)

// ConsumerID identifies the consumer that holds a lease. A consumer that returns after
// a crash with the same ID still holds its old leases.
type ConsumerID uint64

// Receive asks a queue for up to Max messages, the oldest first. They are leased to the
// consumer or, if the contract is AtMostOnce, removed from the queue.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrTooMany, ErrBadOption.
type Receive struct {
	change
	Queue    string
	Consumer ConsumerID
	Max      int           // 1 to MaxBatch
	Lease    time.Duration // up to MaxLease; zero means the queue's default
	// Remove takes the messages out of the queue, as if it had the contract AtMostOnce.
	Remove bool
}

// MaxAnswerBytes is the length after which the answer to a Receive gets no more messages,
// even if more were requested.
const MaxAnswerBytes = 1 << 20

// Lease identifies one delivery of a message.
type Lease struct {
	Message uint64 // its number in the queue, which is never used again
	Attempt uint32 // the number of this delivery: 1, 2, 3, ...
}

// Delivery is a message that is delivered to a consumer.
type Delivery struct {
	Lease
	Published time.Duration // in the time of the state machine
	Key       string        // with which it was published
	Body      []byte
	Death     *Death // only for dead letters

	Exchange   string       // with which it was published; only for messages with Properties and dead letters
	Properties []byte       // see Publish
	Deaths     []DeathCount // from queues with a DeadLetterExchange, the latest first
}

// Redelivered reports whether the message was delivered before.
func (d Delivery) Redelivered() bool { return d.Attempt > 1 }

// Received is the answer to Receive.
type Received struct {
	Now        time.Duration // the time of the state machine, when the leases begin
	Lease      time.Duration // the duration of the leases; zero if there are none
	Deliveries []Delivery    // empty if there is nothing to deliver
}

func (c Receive) kind() kind {
	if c.Remove {
		return kindReceiveMore
	}
	return kindReceive
}

func (c Receive) appendTo(b []byte) []byte {
	b = appendBytes(b, c.Queue)
	b = binary.AppendUvarint(b, uint64(c.Consumer))
	b = binary.AppendUvarint(b, uint64(max(0, c.Max)))
	return appendDuration(b, c.Lease)
}

func decodeReceive(r *reader) Receive {
	return Receive{
		Queue: r.string(), Consumer: ConsumerID(r.number()), Max: int(r.number32()), Lease: r.duration(),
	}
}

func decodeReceiveMore(r *reader) Receive {
	c := decodeReceive(r)
	c.Remove = true
	return c
}

// Result decodes the answer.
func (c Receive) Result(response []byte) (Received, error) {
	r, err := readResponse(response)
	if err != nil {
		return Received{}, err
	}
	received := Received{Now: r.duration(), Lease: r.duration()}
	for left := len(r.rest); left > 0; left = len(r.rest) {
		d := decodeDelivery(&r)
		if received.Deliveries == nil { // the others are probably as long
			received.Deliveries = make([]Delivery, 0, min(left/max(left-len(r.rest), 1), MaxBatch))
		}
		received.Deliveries = append(received.Deliveries, d)
	}
	if err := r.finish(); err != nil {
		return Received{}, err
	}
	return received, nil
}

func (m *Machine) applyReceive(c Receive) ([]byte, *Error) {
	q, err := m.checkReceive(c)
	if err != nil {
		return nil, err
	}
	response, _ := m.deliver(c, q, math.MaxInt)
	return m.finishResponse(response, &m.scratch), nil
}

// checkReceive returns the queue of a valid command.
func (m *Machine) checkReceive(c Receive) (*queue, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	if c.Max < 1 || c.Max > MaxBatch {
		return nil, errorf(ErrTooMany, "Max %d: must be 1 to %d", c.Max, MaxBatch)
	}
	if err := checkDuration("Lease", c.Lease, MaxLease); err != nil {
		return nil, err
	}
	return q, m.checkGateway(c.Consumer)
}

// deliver builds an answer of at most so many bytes in m.scratch. It also reports whether the next
// message had no room.
func (m *Machine) deliver(c Receive, q *queue, bytes int) (response []byte, full bool) {
	q.use(m)
	lease := c.Lease
	remove := c.Remove || q.options.Contract == AtMostOnce
	switch {
	case remove:
		lease = 0
	case lease == 0:
		lease = q.options.Lease
	}
	response = appendDuration(append(m.scratch[:0], 0), m.clock.now)
	response = appendDuration(response, lease)
	for n := 0; n < c.Max && q.ready > 0 && q.active(c.Consumer); n++ {
		if len(response) >= MaxAnswerBytes || len(response)+q.nextDeliveryBytes() > bytes {
			return response, true
		}
		if !remove {
			response = appendDelivery(response, q.lease(m, c.Consumer, lease))
			q.trim(m)
			continue
		}
		msg := q.takeHead(m)
		q.count(msg)
		response = appendDelivery(response, msg)
		q.segments.remove(msg.pos)
		if q.options.Contract != AtMostOnce {
			q.Acknowledged++
		}
		q.trim(m)
	}
	return response, false
}

func appendDelivery(b []byte, msg *message) []byte {
	b = binary.AppendUvarint(b, msg.pos)
	b = binary.AppendUvarint(b, uint64(msg.deliveries))
	b = appendDuration(b, msg.published)
	b = appendBytes(b, msg.key)
	b = appendContent(b, msg.body())
	b = append(b, msg.parts())
	if msg.deadLetter != nil {
		b = msg.deadLetter.Death.appendTo(b)
	}
	if msg.more() {
		b = appendContent(appendBytes(b, msg.exchange), msg.encodedProperties())
		b = msg.deadLetter.appendCounts(b)
	}
	return b
}

// The parts of a message that may be missing.
const (
	hasDeadLetter byte = 1 << iota
	hasMore
)

// parts tells which optional parts of a message are present.
func (msg *message) parts() (p byte) {
	if msg.deadLetter != nil {
		p |= hasDeadLetter
	}
	if msg.more() {
		p |= hasMore
	}
	return p
}

// more reports whether a message has something that messages of the first release didn't
// have.
func (msg *message) more() bool {
	return msg.properties > 0 || msg.exchange != "" || msg.expires > 0 || msg.priority > 0 ||
		msg.deadLetter != nil && len(msg.deadLetter.counts) > 0
}

func decodeDelivery(r *reader) Delivery {
	d := Delivery{
		Lease:     Lease{Message: r.number(), Attempt: r.number32()},
		Published: r.duration(),
		Key:       r.string(),
		Body:      r.bytes(),
	}
	parts := r.byte()
	if parts&hasDeadLetter != 0 {
		d.Death = decodeDeath(r)
	}
	if parts&hasMore != 0 {
		d.Exchange = r.string()
		d.Properties = r.optional()
		d.Deaths = decodeCounts(r)
	}
	if parts >= hasMore<<1 {
		r.fail()
	}
	return d
}
