package mq

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"quorumlab/internal/consensus/blob"
)

// Publish stores messages in every queue and log to which the exchange routes Key. Unless SkipFull
// is set, it is atomic: either all messages are stored in all destinations, or none are stored. By
// the time the client receives a successful response, the messages are replicated on a majority of
// servers and will not be lost.
//
// Errors: ErrTooMany, ErrTooLarge, ErrBadOption, ErrBadPattern, ErrUnknownExchange, ErrInternal,
// ErrUnroutable, ErrQueueFull, ErrProducerRequired, ErrSequenceGap, ErrSequenceReused. The default
// exchange can also return ErrUnknownQueue and ErrWrongType.
type Publish struct {
	change
	// Exchange names the exchange that routes the messages. If it is empty, the default exchange
	// delivers them to the queue named by Key.
	Exchange string
	Key      string
	// Mandatory makes the publish fail with ErrUnroutable if no binding matches. By default,
	// unroutable messages are silently dropped.
	Mandatory bool
	Number    Number // optional; lets the service detect duplicates
	Messages  [][]byte

	// Properties contains message metadata for consumers, encoded as in the AMQP 0-9-1 basic class:
	// flags followed by values (specification §4.2.6.1). Headers exchanges match on the headers in
	// Properties, and the headers can also carry additional routing keys; see [HeaderCC].
	Properties []byte
	// TTL is the messages' time to live, like QueueOptions.TTL. If zero, there is no limit. An
	// expired message is removed only when it reaches the head of the queue.
	TTL time.Duration
	// Priority is the messages' priority. It is ignored by queues that do not set
	// QueueOptions.MaxPriority.
	Priority uint8

	// SkipFull stores the messages in the other destinations even if a full queue rejects them, as
	// RabbitMQ does. The command still returns ErrQueueFull, so a retry duplicates the messages in
	// those destinations. SkipFull cannot be combined with a Number, whose purpose is to make
	// retries safe. Servers running release 0.15 or earlier do not support this field.
	SkipFull bool
}

// Published is the result of [Publish].
type Published struct {
	// number of queues and logs that received the messages; zero for a duplicate whose original
	// result is no longer stored
	Copies uint64
	Repetition
}

func (c Publish) kind() kind {
	if c.SkipFull {
		return kindPublishSkipFull
	}
	if len(c.Properties) > 0 || c.TTL != 0 || c.Priority != 0 {
		return kindPublishMore
	}
	return kindPublish
}

func (c Publish) appendTo(b []byte) []byte {
	b = appendBytes(b, c.Exchange)
	b = appendBytes(b, c.Key)
	b = appendBool(b, c.Mandatory)
	b = c.Number.appendTo(b)
	b = binary.AppendUvarint(b, uint64(len(c.Messages)))
	for _, m := range c.Messages {
		b = appendBytes(b, m)
	}
	if c.kind() != kindPublish {
		b = append(appendDuration(appendBytes(b, c.Properties), c.TTL), c.Priority)
	}
	return b
}

// decodePublishMore decodes a Publish of kind k, which is kindPublishMore or kindPublishSkipFull.
func decodePublishMore(k kind, r *reader) Publish {
	c := Publish{SkipFull: k == kindPublishSkipFull}
	c.decode(r)
	c.Properties = r.optional()
	c.TTL = r.duration()
	c.Priority = r.byte()
	if c.kind() != k {
		r.fail()
	}
	return c
}

// decode reads the fields that are common to all encodings of Publish.
func (c *Publish) decode(r *reader) {
	c.Exchange = r.string()
	c.Key = r.string()
	c.Mandatory = r.bool()
	c.Number = decodeNumber(r)
	n := r.count()
	r.bodies = r.bodies[:0]
	for ; n > 0 && !r.failed; n-- {
		r.bodies = append(r.bodies, r.bytes())
	}
	c.Messages = r.bodies
}

// Result decodes the response to the command.
func (c Publish) Result(response []byte) (Published, error) {
	copies, repetition, err := readOnce(response)
	return Published{Copies: copies, Repetition: repetition}, err
}

func (m *Machine) applyPublish(c Publish) ([]byte, *Error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	return m.once(c.Number, func() (uint64, *Error) {
		targets, err := m.destinations(&c)
		if err != nil {
			// report the message as unrouted, because AMQP clients receive a confirmation rather
			// than this error
			if err.Code == ErrUnknownQueue {
				m.reportPublish(&c, nil)
			}
			return 0, err
		}
		targets, err = acceptingTargets(&c, targets)
		if err != nil && len(targets) == 0 {
			return 0, err
		}
		m.reportPublish(&c, targets)
		if len(targets) > 0 {
			m.store(&c, targets, copyContent)
		}
		return uint64(len(targets)), err
	})
}

// acceptingTargets returns the targets that must store c's messages, and an error if any target
// rejects them. Only SkipFull can produce both. The result reuses the storage of targets.
//
// It is not a method, because every package that uses Publish would then recompile the generic
// containers that a target refers to.
func acceptingTargets(c *Publish, targets []target) (accepted []target, rejection *Error) {
	accepted = targets[:0]
	for _, t := range targets {
		switch err := t.admits(c); {
		case err == nil:
			accepted = append(accepted, t)
		case c.SkipFull && err.Code == ErrQueueFull:
			rejection = cmp.Or(rejection, err)
		default:
			return nil, err
		}
	}
	return accepted, rejection
}

func (c *Publish) check() *Error {
	if len(c.Messages) < 1 || len(c.Messages) > MaxBatch {
		return errorf(ErrTooMany, "%d Messages: must be 1 to %d", len(c.Messages), MaxBatch)
	}
	for i, body := range c.Messages {
		if len(body) > MaxMessageBytes {
			return errorf(ErrTooLarge, "message %d has %d bytes: must be at most %d", i, len(body), MaxMessageBytes)
		}
	}
	if len(c.Properties) > MaxPropertyBytes {
		return errorf(ErrTooLarge, "Properties have %d bytes: must be at most %d", len(c.Properties), MaxPropertyBytes)
	}
	if c.SkipFull && c.Number != (Number{}) {
		// A rejected command does not use up its number, so a retry would store the messages again.
		return errorf(ErrBadOption, "SkipFull: cannot be combined with a Number")
	}
	return checkDuration("TTL", c.TTL, maxAge)
}

// destinations returns the targets to which c's messages are routed.
func (m *Machine) destinations(c *Publish) ([]target, *Error) {
	m.targets = m.targets[:0]
	m.keys = append(append(m.keys[:0], c.Key), copyKeys(c.Properties)...)
	if c.Exchange == "" {
		m.targets = m.appendQueues(m.targets, m.keys)
		if len(m.targets) == 0 {
			_, err := m.queue(c.Key)
			return nil, err
		}
		return m.targets, nil
	}
	x, ok := m.exchanges.get(c.Exchange)
	if !ok {
		return nil, errorf(ErrUnknownExchange, "%q", c.Exchange)
	}
	if err := x.kind.checkKey(c.Key); err != nil {
		return nil, err
	}
	if x.options.Internal {
		return nil, errorf(ErrInternal, "%q", c.Exchange)
	}
	m.targets = m.route(x, m.targets, m.keys, c.Properties)
	if len(m.targets) == 0 && c.Mandatory {
		return nil, errorf(ErrUnroutable, "key %q at exchange %q", c.Key, c.Exchange)
	}
	return m.targets, nil
}

// admits returns an error if t is a queue that cannot accept c's messages.
func (t target) admits(c *Publish) *Error {
	q := t.queue
	if q == nil {
		return nil
	}
	if q.options.Contract == EffectivelyOnce && c.Number.Producer == 0 {
		return errorf(ErrProducerRequired, "queue %q has the contract %v", q.name, EffectivelyOnce)
	}
	if q.options.Overflow != RejectPublish {
		return nil
	}
	var bytes uint64
	for _, body := range c.Messages {
		bytes += uint64(len(body))
	}
	if q.exceeds(q.ready+uint64(len(c.Messages)), q.bytes+bytes) {
		return errorf(ErrQueueFull, "queue %q has %d messages with %d bytes", q.name, q.ready, q.bytes)
	}
	return nil
}

func copyContent(properties, body []byte) blob.Span {
	return newContent(slices.Concat(properties, body))
}

// store adds c's messages to all targets. The targets share a single copy of each message's
// content.
func (m *Machine) store(c *Publish, targets []target, contentOf func(properties, body []byte) blob.Span) {
	key := c.Key
	if c.Exchange == "" && targets[0].queue.name == key {
		key = targets[0].queue.name // share the queue's copy of the string
	}
	msg := message{key: key, priority: c.Priority, properties: uint32(len(c.Properties))}
	if len(c.Properties) > 0 {
		msg.exchange = c.Exchange
	}
	if c.TTL > 0 {
		msg.expires = m.clock.now + c.TTL
	}
	for _, body := range c.Messages {
		msg.content = contentOf(c.Properties, body)
		for _, t := range targets {
			if t.queue != nil {
				t.queue.store(m, msg)
				t.queue.Published++
			} else {
				t.record(m, &msg)
			}
		}
	}
	for _, t := range targets {
		if t.queue != nil {
			t.queue.trim(m)
		}
	}
}
