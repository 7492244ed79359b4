package amqp_test

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/frontend"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
)

// leasePressureQueue is a queue whose lease pressure (the memory used by unacknowledged messages) is
// set by the test.
type leasePressureQueue struct {
	*broker.Memory
	many, tooMany atomic.Bool
}

func (q *leasePressureQueue) LeasePressure() (many, tooMany bool) {
	return q.many.Load(), q.tooMany.Load()
}

func dialUnderPressure(t *testing.T) (*client.Connection, *leasePressureQueue) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	q := &leasePressureQueue{Memory: broker.NewMemory()}
	q.many.Store(true)
	s := &amqp.Server{Queue: q}
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return dial(t, "amqp://"+l.Addr().String()), q
}

// withBacklog opens a channel, declares a queue and fills it with messages.
func withBacklog(t *testing.T, c *client.Connection, queue string, messages int) *client.Channel {
	ch := open(t, c)
	declare(t, ch, queue, nil)
	for range messages {
		publish(t, ch, "", queue, text(queue))
	}
	return ch
}

func TestLeasePressureDoesNotStallConsumersThatAckInBatches(t *testing.T) {
	const consumers, batch, batches = 12, 50, 3
	c, _ := dialUnderPressure(t)
	finished := make(chan client.Delivery, consumers)
	for i := range consumers {
		ch := withBacklog(t, c, fmt.Sprint(i), batch*batches+1)
		require.NoError(t, ch.Qos(batch, 0, false))
		deliveries, err := ch.Consume(fmt.Sprint(i), "", false, false, false, false, nil)
		require.NoError(t, err)
		go func() {
			for d := range deliveries {
				switch {
				case d.DeliveryTag > batch*batches:
					finished <- d
				case d.DeliveryTag%batch == 0:
					_ = d.Ack(true) // if this fails, the consumer never finishes
				}
			}
		}()
	}
	for range consumers {
		next(t, finished)
	}
}

func TestLeaseLimitStopsDeliveries(t *testing.T) {
	c, q := dialUnderPressure(t)
	q.tooMany.Store(true)
	deliveries, err := withBacklog(t, c, "consumed", 10).Consume("consumed", "", false, false, false, false, nil)
	require.NoError(t, err)
	getter := withBacklog(t, c, "got", 10)
	for range frontend.FewLeases {
		next(t, deliveries)
		_, found, err := getter.Get("got", false)
		require.NoError(t, err)
		require.True(t, found)
	}
	_, _, err = getter.Get("got", false)
	require.ErrorContains(t, err, "too many unacknowledged messages")
	select {
	case <-deliveries:
		t.Fatal("the consumer received more than frontend.FewLeases messages")
	case <-time.After(20 * time.Millisecond):
	}

	q.many.Store(false)
	q.tooMany.Store(false)
	next(t, deliveries)
}
