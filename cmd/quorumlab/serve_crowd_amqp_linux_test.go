package main

import (
	"fmt"
	"slices"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// rareHeartbeats is for publishers. While TCP stops amqp091-go in a write, it doesn't notice the server's
// heartbeats, and would close its connection.
const rareHeartbeats = "?heartbeat=600"

func (c crowd) publishAMQP() {
	c.dial().declare("q", nil)
	message := amqp091.Publishing{Body: randomBytes(longBody)}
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

// fillQueues gives each client a queue with its name and one long message.
func (c crowd) fillQueues() {
	client := c.dial()
	for i := range c.clients {
		queue := fmt.Sprint("client", i)
		client.declare(queue, nil)
		require.NoError(c.t, client.QueueBind(queue, "", "amq.fanout", false, nil))
	}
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
