package client

import (
	"cmp"
	"context"
	"errors"
	"net"

	amqp "github.com/rabbitmq/amqp091-go"
)

// channel is an AMQP channel with publisher confirms enabled.
type channel struct {
	*amqp.Channel
	returned chan amqp.Return
}

func openChannel(e Endpoint) (c channel, err error) {
	connection, err := amqp.DialConfig("amqp://"+e.Address, amqp.Config{
		SASL: []amqp.Authentication{&amqp.PlainAuth{Username: cmp.Or(e.User, "guest"), Password: cmp.Or(e.Password, "guest")}},
		Dial: func(_, address string) (net.Conn, error) { return e.Dial(address) },
	})
	if err != nil {
		return c, err
	}
	if c.Channel, err = connection.Channel(); err != nil {
		return c, err
	}
	c.returned = c.NotifyReturn(make(chan amqp.Return, MaxInFlight))
	return c, c.Confirm(false)
}

func (c channel) declare(queue string, arguments amqp.Table) error {
	_, err := c.QueueDeclare(queue, true, false, false, false, arguments)
	return err
}

// publish sends a persistent message and returns a function that waits for its publisher confirm. A
// broker also confirms an unroutable message, after first returning it to the publisher. Once any
// message has been returned, all confirms on this channel are therefore treated as failures.
func (c channel) publish(ctx context.Context, queue string, m amqp.Publishing) (wait func() error) {
	m.DeliveryMode = amqp.Persistent
	confirmation, err := c.PublishWithDeferredConfirm("", queue, true, false, m)
	return func() error {
		if err != nil {
			return err
		}
		confirmed, err := confirmation.WaitContext(ctx)
		if !confirmed || len(c.returned) > 0 {
			return cmp.Or(err, errors.New("the broker did not confirm a message"))
		}
		return nil
	}
}

func connectAMQP(ctx context.Context, e Endpoint) (Publish, error) {
	c, err := openChannel(e)
	if err != nil {
		return nil, err
	}
	publish := func(body string) func() (int64, error) {
		wait := c.publish(ctx, e.Queue, amqp.Publishing{Body: []byte(body)})
		return func() (int64, error) { return NoOffset, wait() }
	}
	return publish, c.declare(e.Queue, e.Arguments)
}

func consumeAMQP(ctx context.Context, e Endpoint, deliver Deliver) error {
	c, err := openChannel(e)
	if err != nil {
		return err
	}
	defer c.Close() // blocks until the broker has received the acknowledgements
	if err := cmp.Or(c.declare(e.Queue, e.Arguments), c.Qos(100, 0, false)); err != nil {
		return err
	}
	deliveries, err := c.Consume(e.Queue, e.Name, false, false, false, false, nil)
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case d, open := <-deliveries:
			if !open {
				return errors.New("the broker cancelled the subscription")
			}
			acknowledge := deliver(string(d.Body), NoOffset)
			if acknowledge {
				err = d.Ack(false)
			}
		}
	}
	return err
}
