package mq

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// Death describes why a message became a dead letter.
type Death struct {
	Queue      string // the queue that removed it
	Message    uint64 // its number in that queue
	Reason     Reason
	Deliveries uint32 // number of deliveries from that queue
}

// Reason tells why a queue removed a message without an acknowledgement.
type Reason uint8

const (
	ReasonRejected      Reason = iota + 1 // a consumer rejected it
	ReasonDeliveryLimit                   // it reached the delivery limit
	ReasonTTL                             // it waited too long
	ReasonLength                          // the queue was too long

	lastReason = ReasonLength
)

func (r Reason) String() string {
	switch r {
	case ReasonRejected:
		return "rejected"
	case ReasonDeliveryLimit:
		return "delivery limit"
	case ReasonTTL:
		return "time to live"
	case ReasonLength:
		return "length"
	}
	return fmt.Sprintf("Reason(%d)", uint8(r))
}

func (d *Death) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(appendBytes(b, d.Queue), d.Message)
	return binary.AppendUvarint(append(b, byte(d.Reason)), uint64(d.Deliveries))
}

func decodeDeath(r *reader) *Death {
	d := &Death{Queue: r.string(), Message: r.number(), Reason: Reason(r.byte()), Deliveries: r.number32()}
	if d.Reason == 0 || d.Reason > lastReason {
		r.fail()
	}
	return d
}

// DeathCount counts how often a queue with a DeadLetterExchange gave up a message for one
// reason, like an entry of the header x-death in RabbitMQ.
type DeathCount struct {
	Queue    string
	Reason   Reason
	Count    uint64
	First    time.Duration // when it happened first, in the time of the state machine
	Exchange string        // with which the message had come to that queue, the first time
	Key      string
	Copies   []string // its other keys, see HeaderCC
}

// deadLetter is the part of a message that only dead letters have.
type deadLetter struct {
	Death
	counts []DeathCount // the latest first
}

// readdress prepares a message for the dead-letter exchange and returns its destinations.
// previous is its letter so far, or nil.
func (q *queue) readdress(m *Machine, dead *message, previous *deadLetter) []target {
	l := dead.deadLetter
	properties := dead.encodedProperties().Bytes()
	count := DeathCount{Queue: q.name, Reason: l.Reason, First: m.clock.now, Exchange: dead.exchange, Key: dead.key, Copies: keysIn(properties, HeaderCC)}
	l.counts = []DeathCount{count}
	if previous != nil {
		for _, c := range previous.counts {
			if c.Queue == q.name && c.Reason == l.Reason {
				l.counts[0] = c
			} else {
				l.counts = append(l.counts, c)
			}
		}
	}
	l.counts[0].Count++
	if q.options.DeadLetterKey != "" {
		dead.key = q.options.DeadLetterKey
		if dead.key == EmptyKey {
			dead.key = ""
		}
		if properties = WithoutHeaders(properties, HeaderCC, HeaderBCC); len(properties) != int(dead.properties) {
			dead.content, dead.properties = newContent(dead.body().AppendTo(slices.Clone(properties))), uint32(len(properties))
		}
	}
	keys := append([]string{dead.key}, copyKeys(properties)...)
	dead.exchange = q.options.DeadLetterExchange
	var to []target
	if dead.exchange == DefaultExchange {
		dead.exchange = ""
		to = m.appendQueues(nil, keys)
	} else if x, ok := m.exchanges.get(dead.exchange); ok && slices.ContainsFunc(keys, x.kind.accepts) {
		to = m.route(x, nil, keys, properties)
	}
	return slices.DeleteFunc(to, func(t target) bool { return t.queue != nil && l.formsCycle(t.queue.name) })
}

// formsCycle reports whether a message would return to a queue although no consumer has
// rejected it in the meantime. It would then circle for ever.
func (l *deadLetter) formsCycle(queue string) bool {
	for _, c := range l.counts {
		if c.Reason == ReasonRejected {
			return false
		}
		if c.Queue == queue {
			return true
		}
	}
	return false
}

// hasCopies marks the reason in an encoded DeathCount with Copies.
const hasCopies = 0x80

func (l *deadLetter) appendCounts(b []byte) []byte {
	if l == nil {
		return append(b, 0)
	}
	b = binary.AppendUvarint(b, uint64(len(l.counts)))
	for _, c := range l.counts {
		reason := byte(c.Reason)
		if len(c.Copies) > 0 {
			reason |= hasCopies
		}
		b = binary.AppendUvarint(append(appendBytes(b, c.Queue), reason), c.Count)
		b = appendBytes(appendBytes(appendDuration(b, c.First), c.Exchange), c.Key)
		if len(c.Copies) > 0 {
			b = binary.AppendUvarint(b, uint64(len(c.Copies)))
			for _, key := range c.Copies {
				b = appendBytes(b, key)
			}
		}
	}
	return b
}

func decodeCounts(r *reader) (counts []DeathCount) {
	for n := r.count(); n > 0 && !r.failed; n-- {
		c := DeathCount{Queue: r.string()}
		reason := r.byte()
		c.Reason = Reason(reason &^ hasCopies)
		c.Count = r.number()
		c.First = r.duration()
		c.Exchange = r.string()
		c.Key = r.string()
		if reason&hasCopies != 0 {
			for n := r.count(); n > 0 && !r.failed; n-- {
				c.Copies = append(c.Copies, r.string())
			}
			if len(c.Copies) == 0 {
				r.fail()
			}
		}
		if c.Reason == 0 || c.Reason > lastReason || c.Count == 0 {
			r.fail()
		}
		counts = append(counts, c)
	}
	return counts
}
