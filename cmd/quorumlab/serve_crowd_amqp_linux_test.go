package main

import (
	"errors"
	"fmt"
	"slices"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// rareHeartbeats is for publishers. While TCP stops amqp091-go in a write, it doesn't notice the server's
// heartbeats, and would close its connection.
const rareHeartbeats = "?heartbeat=600"

func (c crowd) publishAMQP()        { c.publishBodies(longBody) }
func (c crowd) publishLongestAMQP() { c.publishBodies(mq.MaxMessageBytes) }

func (c crowd) publishBodies(length int) {
	c.dial().declare("q", nil)
	message := amqp091.Publishing{Body: randomBytes(length)}
	c.atOnce(func(string) func() error {
		client := c.dialHost(rareHeartbeats)
		return func() error {
			confirm, err := client.PublishWithDeferredConfirm("", "q", true, false, message)
			return checkAnswer(err, "confirmed", err == nil && confirm.Wait(), true)
		}
	})
}

func (c crowd) commitAMQP() {
	c.dial().declare("q", nil)
	body := randomBytes(longBody)
	c.atOnce(func(string) func() error {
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

// bindQueues gives each client a queue with its name, which is bound to amq.fanout.
func (c crowd) bindQueues(client amqpClient) {
	for i := range c.clients {
		queue := fmt.Sprint("client", i)
		client.declare(queue, nil)
		require.NoError(c.t, client.QueueBind(queue, "", "amq.fanout", false, nil))
	}
}

// fillQueues gives each client such a queue with one long message.
func (c crowd) fillQueues() {
	client := c.dial()
	c.bindQueues(client)
	client.send("amq.fanout", "", amqp091.Publishing{Body: randomBytes(longBody)})
}

func (c crowd) consumeAMQP() {
	c.fillQueues()
	c.atOnce(func(queue string) func() error {
		client := c.dial()
		return func() error {
			deliveries, err := client.Consume(queue, "", true, false, false, false, nil)
			if err != nil {
				return err
			}
			return checkAnswer(nil, "bytes", len((<-deliveries).Body), longBody)
		}
	})
}

func (c crowd) getAMQP() {
	c.fillQueues()
	c.atOnce(func(queue string) func() error {
		client := c.dial()
		return func() error {
			d, _, err := client.Get(queue, true)
			return checkAnswer(err, "bytes", len(d.Body), longBody)
		}
	})
}

// burstLength is the number of messages that go to each client in a burst.
const burstLength = 500

// burstToQueues publishes short messages to all clients' queues without waiting. Then all consume without
// a prefetch, and acknowledge only when they have all.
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
	c.atOnce(func(queue string) func() error {
		client := c.dialHost(rareHeartbeats)
		return func() error {
			deliveries, err := client.Consume(queue, "", false, false, false, false, nil)
			for i := 0; i < burstLength && err == nil; i++ {
				err = checkAnswer(nil, "body", string((<-deliveries).Body), body(i))
			}
			return errors.Join(err, client.Ack(0, true))
		}
	})
}
