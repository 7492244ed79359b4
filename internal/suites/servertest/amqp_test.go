package servertest

import (
	"errors"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const exchange = "mqtt"

func (s clientStep) connectAMQP() (*connection, *amqp.Connection, *amqp.Channel, error) {
	socket, err := s.dial(amqpPort)
	if err != nil {
		return nil, nil, nil, err
	}
	client, err := amqp.Open(socket, amqp.Config{
		SASL: []amqp.Authentication{&amqp.PlainAuth{Username: "guest", Password: "guest"}}, Vhost: "/", Locale: "en_US", Heartbeat: 2 * time.Second,
	})
	var channel *amqp.Channel
	if err == nil {
		channel, err = client.Channel()
	}
	if err != nil {
		socket.Close()
	}
	return socket, client, channel, err
}

// publishAMQP publishes a few messages, and then waits for their publisher confirms.
func (c *clients) publishAMQP(v clientStep, topic string) error {
	socket, client, channel, err := v.connectAMQP()
	if err != nil {
		return err
	}
	defer socket.Close()
	if !v.wellBehaved && v.r.IntN(8) == 0 { // the server must reject this deletion, which would remove all MQTT subscriptions
		return channel.ExchangeDelete(exchange, false, false)
	}
	if err := channel.Confirm(false); err != nil {
		return err
	}
	count := 1 + v.r.IntN(8)
	confirmed := make(chan bool, count)
	for range count {
		m := c.send(socket, topic, c.length(v.r, topic))
		answer, err := channel.PublishWithDeferredConfirm(exchange, topic, v.r.IntN(4) == 0, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: m.body()})
		if err != nil {
			return err
		}
		go func() {
			if answer.Wait() {
				m.confirmed = now()
			}
			confirmed <- m.confirmed > 0
		}()
		socket.sleep(pick(v.r, 0, 0, 3*time.Millisecond, 100*time.Millisecond))
	}
	for range count {
		if !<-confirmed {
			err = errUnconfirmed
		}
	}
	return errors.Join(err, client.Close())
}

// declare declares and binds a sink's queue. The work queue sends rejected messages to a
// dead-letter queue, from which they are consumed again.
func (c *clients) declare(channel *amqp.Channel, s *sink) error {
	arguments := amqp.Table{"x-max-length": 3, "x-overflow": "reject-publish"}
	if s == c.work {
		if _, err := channel.QueueDeclare(deadLetters, true, false, false, false, nil); err != nil {
			return err
		}
		arguments = amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": deadLetters}
	}
	if _, err := channel.QueueDeclare(s.name, true, false, false, false, arguments); err != nil {
		return err
	}
	for _, topic := range s.topics {
		if err := channel.QueueBind(s.name, topic, exchange, false, nil); err != nil {
			return err
		}
	}
	s.since = now()
	return nil
}

// deadLetters is the dead-letter queue for the work queue. Its messages still count as deliveries
// to the work sink.
const deadLetters = "rejected"

// consumeAMQP consumes a queue until it is idle. At random, it acknowledges, requeues or rejects
// each message, or leaves it unacknowledged.
func (c *clients) consumeAMQP(v clientStep, s *sink) error {
	if s.since == 0 {
		v = v.withAmpleTime()
	}
	socket, client, channel, err := v.connectAMQP()
	if err != nil {
		return err
	}
	defer socket.Close()
	if s.since == 0 {
		err = c.declare(channel, s)
	}
	if err = errors.Join(err, channel.Qos(pick(v.r, 1, 5, 100), 0, false)); err != nil {
		return err
	}
	var dead <-chan amqp.Delivery
	deliveries, err := channel.Consume(s.name, "", false, false, false, false, nil)
	if s == c.work && err == nil {
		dead, err = channel.Consume(deadLetters, "", false, false, false, false, nil)
	}
	if err != nil {
		return err
	}
	acknowledged := make(map[*message]int) // values are indexes into message.arrivals
	for more := true; more; {
		var d amqp.Delivery
		isDead := false
		select {
		case d, more = <-deliveries:
		case d, more = <-dead:
			isDead = true
		case <-time.After(idle):
			more = false
		}
		if !more {
			break
		}
		choice := v.r.IntN(10)
		takes := v.wellBehaved || choice > 2
		m := c.arrive(d.Body, arrival{sink: s, via: socket, again: d.Redelivered || isDead, taken: takes && socket.writesArrive()})
		switch {
		case m == nil:
		case takes:
			acknowledged[m] = len(m.arrivals) - 1
			d.Ack(false)
		case choice == 0:
			d.Nack(false, true)
		case choice == 1 && s == c.work && !isDead:
			d.Reject(false)
		}
	}
	// The server does not respond to acknowledgements, but it stores them before it closes the
	// channel, unless the other servers have expired its gateway. To confirm that the gateway is
	// still live, we then declare an exclusive queue, which an expired gateway cannot do.
	if err := channel.Close(); err != nil {
		return err
	}
	if channel, err = client.Channel(); err != nil {
		return err
	}
	if _, err := channel.QueueDeclare("", false, true, true, false, nil); err != nil {
		return err
	}
	for m, i := range acknowledged {
		m.arrivals[i].stored = true
	}
	return client.Close()
}
