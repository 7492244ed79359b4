package mqtest

import (
	"errors"
	"fmt"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Declare creates durable AMQP queues with no arguments, or Kafka topics with one partition each.
// Use it for programs that expect their queues or topics to exist already. It is not supported for
// MQTT.
func (b *Broker) Declare(names ...string) {
	b.t.Helper()
	p := as[declarer](b, "Declare", "topics do not need to be declared")
	for _, name := range names {
		if err := p.declare(b.queue, name); err != nil {
			b.t.Fatalf("mqtest: Declare: %v", err)
		}
	}
}

// declarer is implemented by protocols whose queues or topics must be created before use.
type declarer interface {
	declare(q *queue, name string) error
}

// DeclareTopic creates a Kafka topic with the given number of partitions. It fails the test if the
// topic already exists with a different number.
func (b *Broker) DeclareTopic(topic string, partitions int) {
	b.t.Helper()
	p := as[kafkaProtocol](b, "DeclareTopic", "the protocol has no partitions; use Declare")
	have, err := p.createTopic(b.queue, topic, partitions)
	if err != nil {
		b.t.Fatalf("mqtest: DeclareTopic: %v", err)
	}
	if have != partitions {
		b.t.Fatalf("mqtest: DeclareTopic: topic %q already exists with a partition count of %d; declare it before the program starts", topic, have)
	}
}

var exchangeTypes = map[string]mq.ExchangeType{"direct": mq.Direct, "fanout": mq.Fanout, "topic": mq.Topic}

// DeclareExchange creates a durable AMQP exchange. The kind must be "direct", "fanout" or "topic".
func (b *Broker) DeclareExchange(exchange, kind string) {
	b.t.Helper()
	as[amqpProtocol](b, "DeclareExchange", "the protocol has no exchanges")
	exchangeType, known := exchangeTypes[kind]
	if !known {
		b.t.Fatalf(`mqtest: DeclareExchange: invalid kind %q; want "direct", "fanout" or "topic"`, kind)
	}
	_, err := front.Ask(b.queue.Memory, mq.DeclareExchange{Exchange: exchange, Type: exchangeType})
	if err != nil {
		b.t.Fatalf("mqtest: DeclareExchange: %v", err)
	}
}

// Bind binds an AMQP queue to an exchange with the given key, waiting until both the queue and the
// exchange exist. A test can bind its own queue to observe the messages that a program publishes.
func (b *Broker) Bind(queue, key, exchange string) {
	b.t.Helper()
	as[amqpProtocol](b, "Bind", "the protocol has no exchanges")
	b.await("Bind", func() string {
		b.t.Helper()
		_, err := front.Ask(b.queue.Memory, mq.Bind{Exchange: exchange, Queue: queue, Pattern: key})
		switch {
		case errors.Is(err, mq.ErrUnknownQueue):
			return noQueue(b.queue, queue)
		case errors.Is(err, mq.ErrUnknownExchange):
			return fmt.Sprintf("exchange %q does not exist; declare it in the program, or call DeclareExchange", exchange)
		case err != nil:
			b.t.Fatalf("mqtest: Bind: %v", err)
		}
		return ""
	})
}
