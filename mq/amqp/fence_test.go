package amqp_test

import (
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// A client's request waits in a partitioned server, which eventually disconnects the client. The
// request must not take effect when the partition heals, because the client has since continued on
// another server.
func TestExpiredServerCannotRemoveLaterMessages(t *testing.T) {
	requests := map[string]func(ch *client.Channel) error{
		"queue.purge": func(ch *client.Channel) error {
			_, err := ch.QueuePurge("q", false)
			return err
		},
		"queue.delete": func(ch *client.Channel) error {
			_, err := ch.QueueDelete("q", false, false, false)
			return err
		},
		"queue.unbind":    func(ch *client.Channel) error { return ch.QueueUnbind("q", "key", "x", nil) },
		"exchange.delete": func(ch *client.Channel) error { return ch.ExchangeDelete("x", false, false) },
	}
	setUp := func(t *testing.T, ch *client.Channel) {
		declare(t, ch, "q", nil)
		require.NoError(t, ch.ExchangeDeclare("x", "direct", true, false, false, false, nil))
		require.NoError(t, ch.QueueBind("q", "key", "x", false, nil))
	}
	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				queue := broker.NewMemory()
				l := &link{Queue: queue}
				partitioned, healthy := open(t, connect(t, l)), open(t, connect(t, queue))
				setUp(t, partitioned)
				l.setBroken(true)
				require.Error(t, request(partitioned))

				require.NoError(t, request(healthy))
				setUp(t, healthy)
				publish(t, healthy, "x", "key", text("before"))
				time.Sleep(time.Minute)
				l.setBroken(false)
				synctest.Wait()
				publish(t, healthy, "x", "key", text("after"))
				require.Equal(t, []string{"before", "after"}, get(t, healthy, "q"))
			})
		})
	}
}

// A queue expires between the commands with which the server finds it and renews it. The response
// to the declaration must still show whether the queue exists.
func TestQueueExpiresDuringRedeclaration(t *testing.T) {
	for name, passive := range map[string]bool{"active": false, "passive": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testExpiryDuringRedeclaration(t, passive) })
		})
	}
}

func testExpiryDuringRedeclaration(t *testing.T, passive bool) {
	queue := broker.NewMemory()
	l := &link{Queue: queue}
	ch, other := open(t, connect(t, l)), open(t, connect(t, queue))
	declare(t, ch, "q", client.Table{"x-expires": int32(1000)})
	redeclare := ch.QueueDeclare
	if passive {
		redeclare = ch.QueueDeclarePassive
	}
	l.breakAfter(func(c mq.Command) bool { return c == mq.Statistics{Queue: "q"} })
	time.AfterFunc(2*time.Second, func() { l.setBroken(false) })
	_, err := redeclare("q", true, false, false, false, client.Table{"x-expires": int64(1000)})

	if passive {
		require.ErrorContains(t, err, "NOT_FOUND")
		_, err = front.Ask(queue, mq.Statistics{Queue: "q"})
		require.ErrorIs(t, err, mq.ErrUnknownQueue)
		return
	}
	require.NoError(t, err)
	publish(t, other, "", "q", text("a"))
	require.Equal(t, []string{"a"}, get(t, other, "q"))
}
