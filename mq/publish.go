package mq

import (
	"encoding/binary"
	"slices"
	"time"

	"quorumlab/internal/blob"
)

// Publish stores messages in all queues and logs to which the exchange routes the key.
// It is atomic: either all messages are stored everywhere, or none anywhere. When the
// client gets the answer, the messages are on a majority of servers and will not be
// lost.
//
// Errors: ErrTooMany, ErrTooLarge, ErrBadName, ErrBadPattern, ErrUnknownExchange,
// ErrUnroutable, ErrQueueFull, ErrProducerRequired, ErrSequenceGap, ErrSequenceReused;
// with the default exchange also ErrUnknownQueue and ErrWrongType.
type Publish struct {
	change
	// Exchange is the name of the exchange. If it is empty, Key is the name of a queue.
	Exchange string
	Key      string
	// Mandatory means that the publish is refused if it reaches no queue. Otherwise
	// such messages are dropped.
	Mandatory bool
	Number    Number // prevents a second application of a repeated command; optional
	Messages  [][]byte

	// Properties describe the messages to their consumers, in the encoding of AMQP 0-9-1's
	// basic class (flags, then values; specification §4.2.6.1). Headers exchanges read them,
	// and they may contain more routing keys, see HeaderCC.
	Properties []byte
	// TTL is how long the messages may wait, like QueueOptions.TTL. Zero means no limit. A
	// message behind others expires only when it becomes the first.
	TTL time.Duration
	// Priority is used by queues with a MaxPriority.
	Priority uint8
}

// Published is the answer to Publish.
type Published struct {
	Copies uint64 // number of queues and logs that got the messages; 0 if no longer known
	Repetition
}

func (c Publish) kind() kind {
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
	if c.kind() == kindPublishMore {
		b = append(appendDuration(appendBytes(b, c.Properties), c.TTL), c.Priority)
	}
	return b
}

func decodePublishMore(r *reader) Publish {
	var c Publish
	c.decode(r)
	c.Properties = r.optional()
	c.TTL = r.duration()
	c.Priority = r.byte()
	if c.kind() != kindPublishMore {
		r.fail()
	}
	return c
}

// decode reads the fields that every Publish has.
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

// Result decodes the answer.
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
			if err.Code == ErrUnknownQueue { // to AMQP clients, it is confirmed like other unroutable messages
				m.reportPublish(&c, nil)
			}
			return 0, err
		}
		for i := range targets {
			if err := targets[i].admits(&c); err != nil {
				return 0, err
			}
		}
		m.reportPublish(&c, targets)
		if len(targets) > 0 {
			m.store(&c, targets, copyContent)
		}
		return uint64(len(targets)), nil
	})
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
	return checkDuration("TTL", c.TTL, maxAge)
}

// destinations returns where the messages of a command go.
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

// admits returns an error if a queue can't accept the messages.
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

// store adds the messages to all targets, which share one copy of each message.
func (m *Machine) store(c *Publish, targets []target, contentOf func(properties, body []byte) blob.Span) {
	key := c.Key
	if c.Exchange == "" && targets[0].queue.name == key {
		key = targets[0].queue.name // which is in memory anyway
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
