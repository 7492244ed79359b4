package mq

import "encoding/binary"

// DeclareQueue creates a queue. It also succeeds if the queue already exists with the same options.
//
// Errors: ErrBadName, ErrBadOption, ErrMismatch, ErrUnknownGateway. If Options.DeadLetters does not
// name a queue, the error is ErrUnknownQueue or ErrWrongType.
type DeclareQueue struct {
	change
	Queue   string
	Options QueueOptions
}

// Declared is the result of [DeclareQueue], [DeclareLog], [DeclareExchange] and [Bind].
type Declared struct {
	Created bool // false if the object already existed
}

func (c DeclareQueue) kind() kind { return kindDeclareQueue }

func (c DeclareQueue) appendTo(b []byte) []byte {
	return c.Options.appendTo(appendBytes(b, c.Queue))
}

func decodeDeclareQueue(r *reader) DeclareQueue {
	return DeclareQueue{Queue: r.string(), Options: decodeQueueOptions(r)}
}

// Result decodes the response to the command.
func (c DeclareQueue) Result(response []byte) (Declared, error) { return readDeclared(response) }

func readDeclared(response []byte) (Declared, error) {
	r, err := readResponse(response)
	if err != nil {
		return Declared{}, err
	}
	return Declared{Created: r.bool()}, r.finish()
}

func declaredResponse(created bool) []byte { return appendBool([]byte{0}, created) }

func (m *Machine) applyDeclareQueue(c DeclareQueue) ([]byte, *Error) {
	if err := checkName("Queue", c.Queue); err != nil {
		return nil, err
	}
	if err := c.Options.check(); err != nil {
		return nil, err
	}
	options := c.Options.withDefaults()
	if q, exists := m.queues.get(c.Queue); exists {
		if q.options != options {
			return nil, errorf(ErrMismatch, "queue %q has options %s", c.Queue, q.options.text())
		}
		q.use(m)
		return declaredResponse(false), nil
	}
	if err := m.checkGateway(options.Owner); err != nil {
		return nil, err
	}
	if m.isLog(c.Queue) {
		return nil, errorf(ErrMismatch, "%q is a log", c.Queue)
	}
	q := &queue{name: c.Queue, options: options, next: m.nextPos, cursor: m.nextPos}
	if name := options.DeadLetters; name != "" {
		target, err := m.queue(name)
		if err != nil {
			return nil, err
		}
		q.deadLetters = target
		target.sources++
	}
	m.queues.add(q)
	q.use(m)
	return declaredResponse(true), nil
}

// queue returns the queue with the given name.
func (m *Machine) queue(name string) (*queue, *Error) {
	if q, ok := m.queues.get(name); ok {
		return q, nil
	}
	if m.isLog(name) {
		return nil, errorf(ErrWrongType, "%q is a log", name)
	}
	return nil, errorf(ErrUnknownQueue, "%q", name)
}

// DeleteQueue deletes a queue along with its messages and bindings. A queue cannot be deleted while
// it is the dead-letter queue of another queue.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrInUse, ErrNotEmpty, ErrNotHolder.
type DeleteQueue struct {
	change
	Queue    string
	IfUnused bool // fail if the queue has subscribers
	IfEmpty  bool // fail if any messages are ready for delivery
	// Owner, if non-zero, makes the command fail unless it matches the queue's QueueOptions.Owner.
	Owner ConsumerID
}

// Removed is the result of [DeleteQueue] and [Purge].
type Removed struct {
	Messages uint64 // number of removed messages
}

func (c DeleteQueue) kind() kind {
	if c.IfUnused || c.IfEmpty || c.Owner != 0 {
		return kindDeleteQueueIf
	}
	return kindDeleteQueue
}

func (c DeleteQueue) appendTo(b []byte) []byte {
	b = appendBytes(b, c.Queue)
	if c.kind() == kindDeleteQueueIf {
		b = binary.AppendUvarint(appendBool(appendBool(b, c.IfUnused), c.IfEmpty), uint64(c.Owner))
	}
	return b
}

func decodeDeleteQueueIf(r *reader) DeleteQueue {
	c := DeleteQueue{Queue: r.string(), IfUnused: r.bool(), IfEmpty: r.bool(), Owner: ConsumerID(r.number())}
	if c.kind() != kindDeleteQueueIf {
		r.fail()
	}
	return c
}

// Result decodes the response to the command.
func (c DeleteQueue) Result(response []byte) (Removed, error) { return readRemoved(response) }

func readRemoved(response []byte) (Removed, error) {
	r, err := readResponse(response)
	if err != nil {
		return Removed{}, err
	}
	return Removed{Messages: r.number()}, r.finish()
}

func removedResponse(messages uint64) []byte {
	return binary.AppendUvarint([]byte{0}, messages)
}

func (m *Machine) applyDeleteQueue(c DeleteQueue) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	switch {
	case c.Owner != 0 && c.Owner != q.options.Owner:
		return nil, errorf(ErrNotHolder, "queue %q has the owner %d", c.Queue, q.options.Owner)
	case q.sources > 0:
		return nil, errorf(ErrInUse, "dead letters of %d queues go to %q", q.sources, c.Queue)
	case c.IfUnused && len(q.subscriptions) > 0:
		return nil, errorf(ErrInUse, "queue %q has %d consumers", c.Queue, len(q.subscriptions))
	case c.IfEmpty && q.ready > 0:
		return nil, errorf(ErrNotEmpty, "queue %q has %d messages", c.Queue, q.ready)
	}
	m.reportDeletion(q, true)
	m.removeQueue(q)
	return removedResponse(q.ready + uint64(len(q.held))), nil
}

// deleteQueue deletes a queue automatically, as required by its Expires, AutoDelete or Owner
// option.
func (m *Machine) deleteQueue(q *queue) {
	m.reportDeletion(q, false)
	m.removeQueue(q)
}

// removeQueue removes q from the machine. No other queue may be using q as its dead-letter queue.
func (m *Machine) removeQueue(q *queue) {
	if q.deadLetters != nil {
		q.deadLetters.sources--
		q.deadLetters.dueAt(m, q.deadLetters.unusedAt())
	}
	m.unbindAll(target{queue: q})
	m.nextPos = max(m.nextPos, q.next)
	m.queues.remove(q.name)
	m.agenda.remove(q)
	if _, ok := m.values.get(q.name); ok {
		m.values.remove(q.name)
	}
	m.notify(q)
}

// Purge removes all messages that are ready for delivery from a queue. Leased messages are not
// affected.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type Purge struct {
	change
	Queue string
}

func (c Purge) kind() kind               { return kindPurge }
func (c Purge) appendTo(b []byte) []byte { return appendBytes(b, c.Queue) }

// Result decodes the response to the command.
func (c Purge) Result(response []byte) (Removed, error) { return readRemoved(response) }

func (m *Machine) applyPurge(c Purge) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	n := q.ready
	m.reportPurge(q)
	q.purge()
	q.Purged += n
	return removedResponse(n), nil
}

// purge removes all ready messages. Segments that contain no leased messages are dropped without
// being decoded.
func (q *queue) purge() {
	for _, seg := range q.segments.list {
		switch {
		case seg == nil:
		case seg.slots == nil || !seg.slots.hasLeased():
			q.segments.drop(seg)
		default:
			for msg := range seg.slots.messages() {
				if msg.state == ready {
					q.segments.remove(msg.pos)
				}
			}
		}
	}
	q.cursor = q.next
	q.returned = nil
	q.ready = 0
	q.bytes = 0
}
