package mq

import (
	"encoding/binary"
	"time"
)

// settle holds the fields that Acknowledge, Return and Reject have in common.
type settle struct {
	change
	Queue    string
	Consumer ConsumerID
	Leases   []Lease // 1 to MaxBatch leases
}

// Acknowledge removes messages that the consumer has finished processing. It is atomic: if any
// lease is invalid, the command has no effect.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrTooMany, ErrUnknownLease, ErrNotHolder,
// ErrLeaseExpired, ErrSettled, ErrNoLeases. Acknowledging a message twice returns ErrSettled.
type Acknowledge struct {
	change
	Queue    string
	Consumer ConsumerID
	Leases   []Lease // 1 to MaxBatch leases
}

// Return requeues leased messages at their original positions, so they are redelivered ahead of
// newer messages. A message that has reached the delivery limit is dead-lettered or discarded
// instead. The errors are the same as for [Acknowledge].
type Return struct {
	change
	Queue    string
	Consumer ConsumerID
	Leases   []Lease // 1 to MaxBatch leases
}

// Reject removes leased messages from the queue and dead-letters them, or discards them if the
// queue has no dead-letter destination. The errors are the same as for [Acknowledge].
type Reject struct {
	change
	Queue    string
	Consumer ConsumerID
	Leases   []Lease // 1 to MaxBatch leases
}

func (c Acknowledge) kind() kind { return kindAcknowledge }
func (c Return) kind() kind      { return kindReturn }
func (c Reject) kind() kind      { return kindReject }

func (c Acknowledge) appendTo(b []byte) []byte { return settle(c).appendTo(b) }
func (c Return) appendTo(b []byte) []byte      { return settle(c).appendTo(b) }
func (c Reject) appendTo(b []byte) []byte      { return settle(c).appendTo(b) }

// Result decodes the response to the command.
func (c Acknowledge) Result(response []byte) error { return readDone(response) }

// Result decodes the response to the command.
func (c Return) Result(response []byte) error { return readDone(response) }

// Result decodes the response to the command.
func (c Reject) Result(response []byte) error { return readDone(response) }

func (c settle) appendTo(b []byte) []byte {
	b = appendBytes(b, c.Queue)
	b = binary.AppendUvarint(b, uint64(c.Consumer))
	b = binary.AppendUvarint(b, uint64(len(c.Leases)))
	for _, l := range c.Leases {
		b = binary.AppendUvarint(b, l.Message)
		b = binary.AppendUvarint(b, uint64(l.Attempt))
	}
	return b
}

func decodeSettle(r *reader) settle {
	c := settle{Queue: r.string(), Consumer: ConsumerID(r.number())}
	n := r.count()
	r.leases = r.leases[:0]
	for ; n > 0 && !r.failed; n-- {
		r.leases = append(r.leases, Lease{Message: r.number(), Attempt: r.number32()})
	}
	c.Leases = r.leases
	return c
}

func (m *Machine) applyAcknowledge(c Acknowledge) ([]byte, *Error) {
	return m.eachLeased(settle(c), nil, func(q *queue, msg *message) { q.acknowledge(msg) })
}

func (m *Machine) applyReturn(c Return) ([]byte, *Error) {
	response, err := m.eachLeased(settle(c), nil, func(q *queue, msg *message) {
		q.Returned++
		q.release(m, msg)
	})
	if err == nil {
		q, _ := m.queues.get(c.Queue)
		q.trim(m)
	}
	return response, err
}

func (m *Machine) applyReject(c Reject) ([]byte, *Error) {
	return m.eachLeased(settle(c), nil, func(q *queue, msg *message) {
		q.Rejected++
		q.held.remove(msg)
		q.giveUp(m, msg, ReasonRejected)
	})
}

// eachLeased calls do for each message named by c.Leases, but only if every lease is valid and
// every message passes check, which may be nil.
func (m *Machine) eachLeased(c settle, check func(msg *message) *Error, do func(q *queue, msg *message)) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	if len(c.Leases) < 1 || len(c.Leases) > MaxBatch {
		return nil, errorf(ErrTooMany, "%d Leases: must be 1 to %d", len(c.Leases), MaxBatch)
	}
	messages := m.leased[:0] // the pointers stay valid until do removes the message
	for _, l := range c.Leases {
		var msg *message
		msg, err = q.holds(c.Consumer, l)
		if err == nil && msg.marked {
			err = errorf(ErrSettled, "lease %d.%d is named twice", l.Message, l.Attempt)
		}
		if err == nil && check != nil {
			err = check(msg)
		}
		if err != nil {
			break
		}
		msg.marked = true
		messages = append(messages, msg)
	}
	m.leased = messages
	for _, msg := range messages {
		msg.marked = false
	}
	if err != nil {
		return nil, err
	}
	for _, msg := range messages {
		do(q, msg)
	}
	return doneResponse, nil
}

// holds returns the message for lease l, or an error if the consumer does not currently hold that
// lease.
func (q *queue) holds(consumer ConsumerID, l Lease) (*message, *Error) {
	switch {
	case q.options.Contract == AtMostOnce:
		return nil, errorf(ErrNoLeases, "queue %q delivers at most once", q.name)
	case l.Message >= q.next || l.Attempt == 0:
		return nil, errorf(ErrUnknownLease, "%d.%d of queue %q", l.Message, l.Attempt, q.name)
	}
	msg := q.segments.at(l.Message)
	switch {
	case msg == nil:
		return nil, errorf(ErrSettled, "message %d of queue %q", l.Message, q.name)
	case l.Attempt > msg.deliveries:
		return nil, errorf(ErrUnknownLease, "%d.%d of queue %q", l.Message, l.Attempt, q.name)
	case msg.state != leased || l.Attempt < msg.deliveries:
		return nil, errorf(ErrLeaseExpired, "%d.%d of queue %q", l.Message, l.Attempt, q.name)
	case msg.consumer != consumer:
		return nil, errorf(ErrNotHolder, "%d.%d of queue %q is held by consumer %d", l.Message, l.Attempt, q.name, msg.consumer)
	}
	return msg, nil
}

// Extend resets leases to expire Timeout from now, regardless of their previous deadlines, like
// ChangeMessageVisibility in SQS. A zero Timeout expires them immediately. The total duration of a
// lease cannot exceed MaxLease. The command is atomic, and can fail with ErrBadOption or any of the
// errors of [Acknowledge].
type Extend struct {
	change
	Queue    string
	Consumer ConsumerID
	Leases   []Lease       // 1 to MaxBatch leases
	Timeout  time.Duration // at most MaxLease
}

func (c Extend) kind() kind { return kindExtend }

func (c Extend) settle() settle {
	return settle{Queue: c.Queue, Consumer: c.Consumer, Leases: c.Leases}
}

func (c Extend) appendTo(b []byte) []byte {
	return c.settle().appendTo(appendDuration(b, c.Timeout))
}

func decodeExtend(r *reader) Extend {
	timeout := r.duration()
	s := decodeSettle(r)
	return Extend{Queue: s.Queue, Consumer: s.Consumer, Leases: s.Leases, Timeout: timeout}
}

// Extended is the result of [Extend].
type Extended struct {
	Now time.Duration // state machine time at which the new timeout starts
}

// Result decodes the response to the command.
func (c Extend) Result(response []byte) (Extended, error) {
	r, err := readResponse(response)
	if err != nil {
		return Extended{}, err
	}
	return Extended{Now: r.duration()}, r.finish()
}

func (m *Machine) applyExtend(c Extend) ([]byte, *Error) {
	if err := checkDuration("Timeout", c.Timeout, MaxLease); err != nil {
		return nil, err
	}
	deadline := m.clock.now + c.Timeout
	check := func(msg *message) *Error {
		return checkDuration("Timeout since the message was received", deadline-msg.leasedAt, MaxLease)
	}
	_, err := m.eachLeased(c.settle(), check, func(q *queue, msg *message) {
		msg.deadline = deadline
		q.held.moved(msg)
		q.segments.changed(msg.pos)
		q.dueAt(m, msg.deadline)
	})
	if err != nil {
		return nil, err
	}
	if c.Timeout == 0 {
		q, _ := m.queues.get(c.Queue)
		q.expire(m)
	}
	return appendDuration([]byte{0}, m.clock.now), nil
}
