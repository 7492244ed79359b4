package mqtest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"quorumlab/internal/server/mqstory"
	"quorumlab/mq"
	"quorumlab/mq/amqp"
	"quorumlab/mq/front"
)

// AMQP starts a RabbitMQ-compatible broker that is shut down when the test ends. Clients log in as
// "guest" with the password "guest", and use the virtual host "/". See docs/server/amqp.md for the
// supported features.
func AMQP(t testing.TB) *Broker {
	t.Helper()
	return start(t, amqpProtocol{})
}

type amqpProtocol struct{}

func (amqpProtocol) String() string            { return "AMQP" }
func (amqpProtocol) url(address string) string { return "amqp://guest:guest@" + address + "/" }
func (amqpProtocol) decoder() mqstory.Decoder  { return mqstory.AMQP() }
func (amqpProtocol) newServer(q *queue, _ string) server {
	return &amqp.Server{Queue: q, Log: silent}
}

func (amqpProtocol) declare(q *queue, name string) error {
	_, err := front.Ask(q.Memory, mq.DeclareQueue{Queue: name, Options: mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}})
	return err
}

func noQueue(q *queue, name string) string {
	var names []string
	for _, listed := range q.list().Queues {
		names = append(names, listed.Name)
	}
	return fmt.Sprintf("queue %q does not exist (existing queues: %q); declare it in the program, or call Declare", name, names)
}

func (amqpProtocol) publish(q *queue, key string, p Properties, body string) (missing string, err error) {
	err = p.allowOnly("Headers", "ContentType", "CorrelationID", "ReplyTo", "Exchange", "MessageID", "Type", "Priority", "Expiration")
	if err != nil {
		return "", err
	}
	p.MessageID = cmp.Or(p.MessageID, fmt.Sprint("mqtest-", q.published.Load()+1))
	properties, err := encodeProperties(p)
	if err != nil {
		return "", err
	}
	_, err = front.Ask(q.Memory, mq.Publish{
		Exchange:   p.Exchange,
		Key:        key,
		Mandatory:  true,
		SkipFull:   true,
		Properties: properties,
		Priority:   p.Priority,
		TTL:        p.Expiration,
		Messages:   [][]byte{[]byte(body)},
	})
	switch {
	case errors.Is(err, mq.ErrUnknownQueue):
		return noQueue(q, key), nil
	case errors.Is(err, mq.ErrUnknownExchange), errors.Is(err, mq.ErrUnroutable):
		return fmt.Sprintf("exchange %q does not exist or has no binding that matches %q", p.Exchange, key), nil
	}
	q.published.Add(1)
	return "", err
}

func (amqpProtocol) contentsOf(q *queue, name string, withMessages bool) (c contents) {
	s, err := front.Ask(q.Memory, mq.Statistics{Queue: name})
	if err != nil {
		return contents{missing: noQueue(q, name)}
	}
	q.inspect(func(m *mq.Machine) {
		m.Peek(name, func(p mq.Peeked) bool {
			properties := decodeProperties(p.Properties)
			c.properties = append(c.properties, properties)
			c.messages = append(c.messages, Message{
				Body:           string(p.Body),
				Key:            p.Key,
				Headers:        properties.Headers,
				Deliveries:     int(p.Attempt),
				Unacknowledged: p.Leased,
			})
			return withMessages
		})
	})
	c.waiting, c.consumers = int(s.Ready+s.Leased), int(s.Subscriptions)
	return c
}

// redeliver requeues the message, so that the client's acknowledgement has no effect.
func (amqpProtocol) redeliver(q *queue, e mqstory.Event) bool {
	name, p, ok := q.leased(e.Place, e.Body)
	if ok {
		q.Memory.Do(mq.Return{Queue: name, Consumer: p.Holder, Leases: []mq.Lease{p.Lease}}, ignore)
	}
	return ok
}

// cancel removes all of a queue's subscriptions. The server then cancels the corresponding
// consumers, as it would if the queue had been deleted.
func (amqpProtocol) cancel(q *queue, name string) {
	for _, listed := range q.list().Queues {
		for _, id := range listed.Subscribers {
			if listed.Name == name {
				q.Memory.Do(mq.Unsubscribe{Queue: name, Consumer: id}, ignore)
			}
		}
	}
	q.wake(name)
}

// loseTransient deletes the non-durable queues and exchanges and the transient messages that
// RabbitMQ would lose in a restart. Quorumlab's server would otherwise keep them all.
func (amqpProtocol) loseTransient(q *queue, note func(body, what string)) {
	all := q.list()
	isQuorum := func(l mq.ListedQueue) bool {
		return mqstory.DeclaredWith(l.Options.Arguments, "x-queue-type", "quorum")
	}
	for _, x := range all.Exchanges {
		if mqstory.DeclaredWith(x.Options.Arguments, "durable", "false") {
			q.Memory.Do(mq.DeleteExchange{Exchange: x.Name}, ignore)
		}
	}
	for _, listed := range slices.DeleteFunc(all.Queues, isQuorum) {
		// A message must be leased before it can be removed, so the surviving messages are charged
		// one extra delivery.
		for range listed.Ready {
			received, _ := front.Ask(q.Memory, mq.Receive{Queue: listed.Name, Consumer: 1, Max: 1, Lease: mq.MaxLease})
			for _, d := range received.Deliveries {
				why := mqstory.LossInRestart(listed.Options.Arguments, d.Properties)
				if held := (mq.Return{Queue: listed.Name, Consumer: 1, Leases: []mq.Lease{d.Lease}}); why == "" {
					defer q.Memory.Do(held, ignore)
				} else {
					note(string(d.Body), "lost "+why)
					q.Memory.Do(mq.Acknowledge(held), ignore)
				}
			}
		}
		if mqstory.DeclaredWith(listed.Options.Arguments, "durable", "false") {
			q.Memory.Do(mq.DeleteQueue{Queue: listed.Name}, ignore)
		}
	}
}
