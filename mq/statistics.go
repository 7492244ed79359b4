package mq

import "encoding/binary"

// Counters holds a queue's event counts since it was declared. The counters account for every
// message:
//
//	Published + DeadLetters = ready + leased + gone
//
// Here, gone is Acknowledged + Purged + DeadLettered + Discarded. For an AtMostOnce queue, use
// Delivered instead of Acknowledged.
type Counters struct {
	Published     uint64 // messages published to this queue
	DeadLetters   uint64 // dead letters received from other queues
	Delivered     uint64 // deliveries, including redeliveries
	Redelivered   uint64 // deliveries of messages that had been delivered before
	Acknowledged  uint64 // messages acknowledged by consumers
	Returned      uint64 // leases ended by Return
	Rejected      uint64 // leases ended by Reject
	LeasesExpired uint64 // leases that expired or were ended by Extend
	Purged        uint64 // messages removed by Purge
	DeadLettered  uint64 // messages sent to a dead-letter queue or exchange
	Discarded     uint64 // messages dropped because they could not be dead-lettered
}

// all returns pointers to the counters, in encoding order.
func (c *Counters) all() [11]*uint64 {
	return [...]*uint64{
		&c.Published, &c.DeadLetters, &c.Delivered, &c.Redelivered, &c.Acknowledged, &c.Returned,
		&c.Rejected, &c.LeasesExpired, &c.Purged, &c.DeadLettered, &c.Discarded,
	}
}

func (c *Counters) appendTo(b []byte) []byte {
	for _, n := range c.all() {
		b = binary.AppendUvarint(b, *n)
	}
	return b
}

func (c *Counters) decode(r *reader) {
	for _, n := range c.all() {
		*n = r.number()
	}
}

// Statistics returns a queue's options, message counts and counters.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type Statistics struct {
	question
	Queue string
}

// QueueStatistics is the result of [Statistics].
type QueueStatistics struct {
	Options QueueOptions // with the defaults filled in
	Ready   uint64       // messages that are ready for delivery
	Leased  uint64       // messages that are leased to consumers
	Counters
	Subscriptions uint64
}

func (c Statistics) kind() kind               { return kindStatistics }
func (c Statistics) appendTo(b []byte) []byte { return appendBytes(b, c.Queue) }

// Result decodes the response to the command.
func (c Statistics) Result(response []byte) (QueueStatistics, error) {
	r, err := readResponse(response)
	if err != nil {
		return QueueStatistics{}, err
	}
	s := QueueStatistics{Options: decodeQueueOptions(&r), Ready: r.number(), Leased: r.number()}
	s.decode(&r)
	if len(r.rest) > 0 {
		s.Subscriptions = r.number()
	}
	return s, r.finish()
}

func (m *Machine) applyStatistics(c Statistics) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	b := q.options.appendTo(make([]byte, 1, 48))
	b = binary.AppendUvarint(b, q.ready)
	b = binary.AppendUvarint(b, uint64(len(q.held)))
	b = q.Counters.appendTo(b)
	if n := len(q.subscriptions); n > 0 { // omit a zero count to match the encoding of the first release
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b, nil
}
