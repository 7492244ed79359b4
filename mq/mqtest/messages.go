package mqtest

import (
	"cmp"
	"fmt"
	"time"

	"quorumlab/internal/server/mqstory"
)

// Message is a message that the broker holds.
type Message struct {
	Body    string
	Key     string            // the routing key, MQTT's topic, or the key of a record
	Headers map[string]string // of AMQP and Kafka
	// Deliveries counts how often a consumer has got it. Kafka doesn't know.
	Deliveries int
	// Unacknowledged means that a consumer has it now. For Kafka, it means that a group has not committed it.
	Unacknowledged bool
}

// Publish stores messages in an AMQP queue, or publishes them to a topic. No fault affects them.
//
// It first waits until the program has declared the queue, or has subscribed to the MQTT topic. A Kafka
// topic is created if it is missing. AMQP messages are persistent and have a message ID. MQTT messages
// get the QoS of the subscription.
func (b *Broker) Publish(name string, bodies ...string) {
	b.t.Helper()
	b.publish("Publish", name, Properties{}, bodies)
}

// PublishTo is Publish with a key: for an AMQP exchange, once the key has a binding, or for a Kafka topic.
func (b *Broker) PublishTo(name, key string, bodies ...string) {
	b.t.Helper()
	switch b.protocol.(type) {
	case amqpProtocol:
		b.publish("PublishTo", key, Properties{Exchange: name}, bodies)
	case kafkaProtocol:
		b.publish("PublishTo", name, Properties{Key: key}, bodies)
	default:
		b.t.Fatalf("mqtest: PublishTo doesn't apply to %v: its messages have no key beside the topic; use Publish", b.protocol)
	}
}

func (b *Broker) publish(method, name string, p Properties, bodies []string) {
	b.t.Helper()
	defer func() {
		if len(bodies) > 0 { // the test is failing
			b.Note(bodies[0], "but not stored")
		}
	}()
	for ; len(bodies) > 0; bodies = bodies[1:] {
		b.story.Add(mqstory.Event{Step: mqstory.Published, Body: bodies[0]}) // now, or the delivery could come first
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

// Messages returns what is in a queue or a topic, the oldest first, without delivering it. For MQTT, these
// are the messages that wait for subscribers, once for each, and the name may be a filter. For Kafka,
// they are the committed records, partition by partition. The test fails if there is no such queue, topic
// or subscription.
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

// Bodies returns the bodies of Messages.
func (b *Broker) Bodies(name string) (bodies []string) {
	b.t.Helper()
	for _, m := range b.Messages(name) {
		bodies = append(bodies, m.Body)
	}
	return bodies
}

// WaitIdle waits until a queue has no message that is ready or unacknowledged. For MQTT, this holds for
// all subscribers of the topic or filter. For Kafka, all groups that read the topic must have committed its
// end; call WaitConsumers first if there are several.
//
// A consumer that acknowledges first or not at all (auto-ack, QoS 0) may still be working then. WaitIdle
// lets it compute for 100 ms of CPU time, but doesn't wait while it sleeps or waits for a database.
// Inside testing/synctest, WaitIdle returns only when all other goroutines are blocked, which includes time.Sleep.
func (b *Broker) WaitIdle(name string) {
	b.t.Helper()
	b.await("WaitIdle", func() string {
		c := b.contentsOf(name, false)
		if c.missing == "" && c.waiting > 0 {
			return fmt.Sprintf("%q is not idle: messages left: %d, consumers: %d", name, c.waiting, c.consumers)
		}
		return cmp.Or(c.missing, c.unsettled)
	})
}

// WaitConsumers waits until a queue or a topic has at least n consumers. For Kafka, these are the
// members of stable groups.
func (b *Broker) WaitConsumers(name string, n int) {
	b.t.Helper()
	b.await("WaitConsumers", func() string {
		c := b.contentsOf(name, false)
		if c.missing == "" && c.consumers < n {
			return fmt.Sprintf("%q has %d consumers, not %d", name, c.consumers, n)
		}
		return c.missing
	})
}

func (b *Broker) contentsOf(name string, withMessages bool) contents {
	b.settle()
	return b.protocol.contentsOf(b.queue, name, withMessages)
}

// await calls check until it returns no problem.
func (b *Broker) await(method string, check func() (problem string)) {
	b.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond + time.Since(began)/100) {
		problem := check()
		if problem == "" {
			return
		}
		if time.Since(began) >= b.Timeout {
			b.t.Fatalf("mqtest: %s gave up after %v: %s", method, b.Timeout, problem)
		}
	}
}
