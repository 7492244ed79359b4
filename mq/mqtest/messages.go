package mqtest

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/internal/server/mqstory"
)

// Message is a message stored in the broker.
type Message struct {
	Body    string
	Key     string            // AMQP routing key, MQTT topic or Kafka record key
	Headers map[string]string // set only for AMQP and Kafka
	// Deliveries is the number of times that the message has been delivered. It is always zero for
	// Kafka.
	Deliveries int
	// Unacknowledged reports whether a consumer currently holds the message. For Kafka, it reports
	// whether any consumer group has yet to commit the record.
	Unacknowledged bool
}

// Publish adds messages to an AMQP queue, or publishes them to an MQTT or Kafka topic. These
// messages bypass any faults injected for publishers.
//
// Publish first waits until the program has declared the AMQP queue or subscribed to the MQTT
// topic. A missing Kafka topic is created automatically. AMQP messages are persistent and have a
// message ID. MQTT messages are delivered with the subscription's QoS.
func (b *Broker) Publish(name string, bodies ...string) {
	b.t.Helper()
	b.publish("Publish", name, Properties{}, bodies)
}

// PublishTo is like Publish, but with a key. For AMQP, name is an exchange and key is the routing
// key, and PublishTo waits until a binding matches the key. For Kafka, name is a topic and key is
// the record key. It is not supported for MQTT.
func (b *Broker) PublishTo(name, key string, bodies ...string) {
	b.t.Helper()
	switch b.protocol.(type) {
	case amqpProtocol:
		b.publish("PublishTo", key, Properties{Exchange: name}, bodies)
	case kafkaProtocol:
		b.publish("PublishTo", name, Properties{Key: key}, bodies)
	default:
		b.t.Fatalf("mqtest: PublishTo is not supported for %v: messages have a topic but no key; use Publish", b.protocol)
	}
}

func (b *Broker) publish(method, name string, p Properties, bodies []string) {
	b.t.Helper()
	defer func() {
		if len(bodies) > 0 { // true only if the test is failing
			b.Note(bodies[0], "but not stored")
		}
	}()
	for ; len(bodies) > 0; bodies = bodies[1:] {
		// record the event first, so that it precedes the delivery
		b.story.Add(mqstory.Event{Step: mqstory.Published, Body: bodies[0]})
		b.await(method, func() string {
			b.t.Helper()
			missing, err := b.protocol.publish(b.queue, name, p, bodies[0])
			if err != nil {
				b.t.Fatalf("mqtest: %s: %v", method, err)
			}
			return missing
		})
	}
}

// Messages returns the messages in a queue or topic, oldest first, without consuming them. It fails
// the test if there is no such queue, topic or subscription.
//
// For MQTT, name may be a topic filter, and the result contains one copy of each pending message
// for each subscriber. For Kafka, the result contains the records that are visible to a
// read-committed consumer, ordered by partition.
func (b *Broker) Messages(name string) []Message {
	b.t.Helper()
	return b.allOf(name).messages
}

func (b *Broker) allOf(name string) contents {
	b.t.Helper()
	c := b.contentsOf(name, true)
	if c.missing != "" {
		b.t.Fatalf("mqtest: %s", c.missing)
	}
	return c
}

// Bodies is like Messages, but returns only the message bodies.
func (b *Broker) Bodies(name string) (bodies []string) {
	b.t.Helper()
	for _, m := range b.Messages(name) {
		bodies = append(bodies, m.Body)
	}
	return bodies
}

// WaitIdle waits until a queue has no ready or unacknowledged messages. For MQTT, it waits until
// that is true for every subscriber to the topic or filter. For Kafka, it waits until every group
// that reads the topic has committed the end offsets; call WaitConsumers first if there are
// multiple groups.
//
// A consumer that acknowledges before processing, or not at all (auto-ack or QoS 0), may still be
// working when the queue becomes idle. WaitIdle allows such a consumer up to 100 ms of CPU time,
// but does not wait while it sleeps or waits for a database. Inside a testing/synctest bubble,
// WaitIdle returns only when all other goroutines are blocked, which includes goroutines in
// time.Sleep.
func (b *Broker) WaitIdle(name string) {
	b.t.Helper()
	b.await("WaitIdle", func() string {
		c := b.contentsOf(name, false)
		if c.missing == "" && c.waiting > 0 {
			return fmt.Sprintf("%q is not idle (messages remaining: %d, consumers: %d)", name, c.waiting, c.consumers)
		}
		return cmp.Or(c.missing, c.unsettled)
	})
}

// WaitConsumers waits until a queue or topic has at least n consumers. For Kafka, it counts the
// members of stable consumer groups.
func (b *Broker) WaitConsumers(name string, n int) {
	b.t.Helper()
	b.await("WaitConsumers", func() string {
		c := b.contentsOf(name, false)
		if c.missing == "" && c.consumers < n {
			return fmt.Sprintf("%q has %d consumers; want at least %d", name, c.consumers, n)
		}
		return c.missing
	})
}

func (b *Broker) contentsOf(name string, withMessages bool) contents {
	b.settle()
	return b.protocol.contentsOf(b.queue, name, withMessages)
}

// await polls check until it returns "", and fails the test if that takes longer than b.Timeout.
func (b *Broker) await(method string, check func() (problem string)) {
	b.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond + time.Since(began)/100) {
		problem := check()
		if problem == "" {
			return
		}
		if time.Since(began) >= b.Timeout {
			b.t.Fatalf("mqtest: %s timed out after %v: %s", method, b.Timeout, problem)
		}
	}
}
