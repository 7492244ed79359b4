package amqp_test

import (
	"flag"
	"testing"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

var address = flag.String("amqp", "", "URL of the AMQP server that BenchmarkServer measures")

// BenchmarkServer measures any running AMQP server, so that other brokers can be compared with
// Quorumlab. It publishes 100-byte messages to a quorum queue.
func BenchmarkServer(b *testing.B) {
	if *address == "" {
		b.Skip("start a server and add its address, for example -amqp amqp://localhost:5672")
	}
	message := client.Publishing{DeliveryMode: client.Persistent, Body: make([]byte, 100)}
	channel := func(b *testing.B) *client.Channel {
		c, err := client.Dial(*address)
		require.NoError(b, err)
		b.Cleanup(func() { c.Close() })
		ch, err := c.Channel()
		require.NoError(b, err)
		return ch
	}
	// publish sends b.N messages, with a limit on the number outstanding. A message is
	// outstanding until it is confirmed or, if receive is set, until it is received.
	publish := func(b *testing.B, outstanding int, receive bool) {
		ch := channel(b)
		q, err := ch.QueueDeclare("benchmark", true, false, false, false, client.Table{"x-queue-type": "quorum"})
		require.NoError(b, err)
		defer func() {
			_, err := ch.QueueDelete(q.Name, false, false, false)
			require.NoError(b, err)
		}()
		require.NoError(b, ch.Confirm(false))
		done := ch.NotifyPublish(make(chan client.Confirmation, outstanding))
		received := make(<-chan client.Delivery)
		if receive {
			consumer := channel(b)
			require.NoError(b, consumer.Qos(outstanding, 0, false))
			received, err = consumer.Consume(q.Name, "", false, false, false, false, nil)
			require.NoError(b, err)
		}
		began := time.Now()
		b.ResetTimer()
		for sent, confirmed, taken := 0, 0, 0; confirmed < b.N || receive && taken < b.N; {
			first := confirmed
			if receive {
				first = min(first, taken)
			}
			if sent < b.N && sent < first+outstanding {
				require.NoError(b, ch.PublishWithContext(b.Context(), "", q.Name, false, false, message))
				sent++
				continue
			}
			select {
			case c := <-done:
				require.True(b, c.Ack)
				confirmed++
			case d := <-received:
				require.NoError(b, d.Ack(false))
				taken++
			}
		}
		b.ReportMetric(float64(b.N)/time.Since(began).Seconds(), "messages/s")
	}
	b.Run("one by one", func(b *testing.B) { publish(b, 1, false) })
	b.Run("1000 outstanding", func(b *testing.B) { publish(b, 1000, false) })
	b.Run("published and received", func(b *testing.B) { publish(b, 1000, true) })
}
