package main

import (
	"errors"
	"fmt"
	"slices"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// rareHeartbeats sets a long heartbeat interval for publishers. While amqp091-go is blocked in a
// write by TCP backpressure, it misses the server's heartbeats and would close its connection.
const rareHeartbeats = "?heartbeat=600"

func (c crowd) publishAMQP()        { c.publishBodies(longBody) }
func (c crowd) publishLongestAMQP() { c.publishBodies(mq.MaxMessageBytes) }

func (c crowd) publishBodies(length int) {
	c.dial().declare("q", nil)
	message := amqp091.Publishing{Body: randomBytes(length)}
	c.concurrently(func(string) func() error {
		client := c.dialHost(rareHeartbeats)
		return func() error {
			confirm, err := client.PublishWithDeferredConfirm("", "q", true, false, message)
			return checkResponse(err, "confirmed", err == nil && confirm.Wait(), true)
		}
	})
}

func (c crowd) commitAMQP() {
	c.dial().declare("q", nil)
	body := randomBytes(longBody)
	c.concurrently(func(string) func() error {
		connection, err := amqp091.Dial("amqp://" + c.address("AMQP") + "/" + rareHeartbeats)
		require.NoError(c.t, err)
		channel, err := connection.Channel()
		require.NoError(c.t, err)
		require.NoError(c.t, channel.Tx())
		return func() error {
			defer connection.Close()
			for part := range slices.Chunk(body, 64<<10) {
				if err := channel.Publish("", "q", false, false, amqp091.Publishing{Body: part}); err != nil {
					return err
				}
			}
			return channel.TxCommit()
		}
	})
}

// bindQueues declares a queue named after each client, and binds it to amq.fanout.
func (c crowd) bindQueues(client amqpClient) {
	for i := range c.clients {
		queue := fmt.Sprint("client", i)
		client.declare(queue, nil)
		require.NoError(c.t, client.QueueBind(queue, "", "amq.fanout", false, nil))
	}
}

// fillQueues is like bindQueues, but also puts one large message in each queue.
func (c crowd) fillQueues() {
	client := c.dial()
	c.bindQueues(client)
	client.send("amq.fanout", "", amqp091.Publishing{Body: randomBytes(longBody)})
}

func (c crowd) consumeAMQP() {
	c.fillQueues()
	c.concurrently(func(queue string) func() error {
		client := c.dial()
		return func() error {
			deliveries, err := client.Consume(queue, "", true, false, false, false, nil)
			if err != nil {
				return err
			}
			return checkResponse(nil, "bytes", len((<-deliveries).Body), longBody)
		}
	})
}

func (c crowd) getAMQP() {
	c.fillQueues()
	c.concurrently(func(queue string) func() error {
		client := c.dial()
		return func() error {
			d, _, err := client.Get(queue, true)
			return checkResponse(err, "bytes", len(d.Body), longBody)
		}
	})
}

// burstLength is the number of messages sent to each client in a burst.
const burstLength = 500

// burstToQueues publishes small messages to every client's queue without waiting for confirms.
// Each client then consumes with no prefetch limit, and acknowledges only after the last message.
func (c crowd) burstToQueues() {
	body := func(i int) string { return fmt.Sprintf("%100d", i) }
	publisher := c.dialHost(rareHeartbeats)
	c.bindQueues(publisher)
	var last *amqp091.DeferredConfirmation
	for i := range burstLength {
		var err error
		last, err = publisher.PublishWithDeferredConfirm("amq.fanout", "", false, false, amqp091.Publishing{Body: []byte(body(i))})
		require.NoError(c.t, err)
	}
	require.True(c.t, last.Wait())
	c.concurrently(func(queue string) func() error {
		client := c.dialHost(rareHeartbeats)
		return func() error {
			deliveries, err := client.Consume(queue, "", false, false, false, false, nil)
			for i := 0; i < burstLength && err == nil; i++ {
				err = checkResponse(nil, "body", string((<-deliveries).Body), body(i))
			}
			return errors.Join(err, client.Ack(0, true))
		}
	})
}
