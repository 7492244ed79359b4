package mq

import (
	"encoding/binary"
	"slices"
	"time"
)

// subscription records that a consumer is subscribed to a queue.
type subscription struct {
	consumer  ConsumerID
	exclusive bool
}

// Subscribe registers a gateway's consumer with a queue. Consumers can receive messages without
// subscribing. Subscriptions are needed only for the Expires, AutoDelete and SingleActive options,
// for exclusive consumers, and for counting consumers.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownGateway, ErrInUse.
type Subscribe struct {
	change
	Queue    string
	Consumer ConsumerID
	// Exclusive prevents other consumers from subscribing. The command fails if the queue already
	// has another subscriber.
	Exclusive bool
}

// Unsubscribe cancels a consumer's subscription to a queue. It does nothing if the consumer is not
// subscribed.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type Unsubscribe struct {
	change
	Queue    string
	Consumer ConsumerID
}

func (c Subscribe) kind() kind   { return kindSubscribe }
func (c Unsubscribe) kind() kind { return kindUnsubscribe }

func (c Subscribe) appendTo(b []byte) []byte {
	return appendBool(binary.AppendUvarint(appendBytes(b, c.Queue), uint64(c.Consumer)), c.Exclusive)
}

func (c Unsubscribe) appendTo(b []byte) []byte {
	return binary.AppendUvarint(appendBytes(b, c.Queue), uint64(c.Consumer))
}

func decodeSubscribe(r *reader) Subscribe {
	return Subscribe{Queue: r.string(), Consumer: ConsumerID(r.number()), Exclusive: r.bool()}
}

// Result decodes the response to the command.
func (c Subscribe) Result(response []byte) error { return readDone(response) }

// Result decodes the response to the command.
func (c Unsubscribe) Result(response []byte) error { return readDone(response) }

func (m *Machine) applySubscribe(c Subscribe) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	if _, alive := m.findGateway(c.Consumer.gateway()); !alive {
		return nil, errorf(ErrUnknownGateway, "%d of consumer %d", c.Consumer.gateway(), c.Consumer)
	}
	i := q.subscription(c.Consumer)
	for j, s := range q.subscriptions {
		if j != i && (s.exclusive || c.Exclusive) {
			return nil, errorf(ErrInUse, "queue %q has an exclusive consumer, or others", q.name)
		}
	}
	s := subscription{consumer: c.Consumer, exclusive: c.Exclusive}
	if i >= 0 {
		q.subscriptions[i] = s
	} else {
		q.subscriptions = append(q.subscriptions, s)
	}
	return doneResponse, nil
}

func (m *Machine) applyUnsubscribe(c Unsubscribe) ([]byte, *Error) {
	q, err := m.queue(c.Queue)
	if err != nil {
		return nil, err
	}
	if i := q.subscription(c.Consumer); i >= 0 {
		q.subscriptions = slices.Delete(q.subscriptions, i, i+1)
		q.unsubscribed(m)
	}
	return doneResponse, nil
}

// subscription returns the index of a consumer's subscription, or -1.
func (q *queue) subscription(c ConsumerID) int {
	return slices.IndexFunc(q.subscriptions, func(s subscription) bool { return s.consumer == c })
}

// unsubscribed applies the Expires, AutoDelete and SingleActive options after a subscription has
// been removed.
func (q *queue) unsubscribed(m *Machine) {
	q.use(m)
	if len(q.subscriptions) == 0 && q.options.AutoDelete && q.sources == 0 {
		m.deleteQueue(q)
	} else if q.options.SingleActive && q.ready > 0 {
		m.notify(q)
	}
}

// active reports whether consumer c may receive messages. This can be false only for a SingleActive
// queue.
func (q *queue) active(c ConsumerID) bool {
	return !q.options.SingleActive || len(q.subscriptions) == 0 || q.subscriptions[0].consumer.gateway() == c.gateway()
}

// use restarts the queue's idle timeout, if it has one.
func (q *queue) use(m *Machine) {
	if q.options.Expires > 0 {
		q.used = m.clock.now
		q.dueAt(m, q.unusedAt())
	}
}

// unusedAt returns the time at which the queue will be deleted if it remains idle.
func (q *queue) unusedAt() time.Duration {
	if q.options.Expires == 0 || len(q.subscriptions) > 0 || q.sources > 0 {
		return never
	}
	return q.used + q.options.Expires
}
