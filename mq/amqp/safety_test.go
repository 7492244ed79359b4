package amqp_test

import (
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// These tests cover situations in which a confirmed message could be lost.

// take fetches a message without acknowledging it, and fails the test if the queue is empty.
func take(t *testing.T, ch *client.Channel, queue string) client.Delivery {
	d, ok, err := ch.Get(queue, false)
	require.NoError(t, err)
	require.True(t, ok, "%s is empty", queue)
	return d
}

func TestDefaultDeliveryLimitDropsNothing(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "dead", nil)
	declare(t, ch, "keeps", client.Table{"x-queue-type": "quorum"})
	declare(t, ch, "moves", client.Table{"x-queue-type": "quorum", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
	for _, queue := range []string{"keeps", "moves"} {
		publish(t, ch, "", queue, text(queue))
		for range 21 {
			require.NoError(t, take(t, ch, queue).Nack(false, true))
		}
	}
	require.Equal(t, []string{"keeps"}, get(t, ch, "keeps"))
	require.Equal(t, []string{"moves"}, get(t, ch, "dead"))
}

func TestTransactionDoesNotAckLaterDeliveries(t *testing.T) {
	c := dial(t, serve(t))
	ch, other := open(t, c), open(t, c)
	declare(t, ch, "q", nil)
	publish(t, ch, "", "q", text("a"))
	publish(t, ch, "", "q", text("b"))
	require.NoError(t, ch.Tx())
	take(t, ch, "q")
	require.NoError(t, ch.Ack(0, true))
	take(t, ch, "q")
	require.NoError(t, ch.TxCommit())
	require.NoError(t, ch.Close())
	require.Equal(t, []string{"b"}, get(t, other, "q"))
}

func TestFailedTransactionAcknowledgesNothing(t *testing.T) {
	c := dial(t, serve(t))
	ch, other := open(t, c), open(t, c)
	declare(t, ch, "from", nil)
	declare(t, ch, "to", client.Table{"x-max-length-bytes": 1, "x-overflow": "reject-publish"})
	publish(t, ch, "", "from", text("long"))
	require.NoError(t, ch.Tx())
	require.NoError(t, take(t, ch, "from").Ack(false))
	publish(t, ch, "", "to", text("long"))
	require.ErrorContains(t, ch.TxCommit(), "partial tx completion")
	messages, err := other.Consume("from", "", true, false, false, false, nil)
	require.NoError(t, err)
	require.Equal(t, "long", string(next(t, messages).Body))
}

// An exclusive queue is deleted only after its rejected messages have been dead-lettered, and
// the server confirms the connection close only after both have happened.
func TestRejectedMessagesAreDeadLetteredBeforeClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		l := &link{Queue: queue}
		c := connect(t, l)
		ch := open(t, c)
		declare(t, ch, "dead", nil)
		_, err := ch.QueueDeclare("q", false, false, true, false, client.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
		require.NoError(t, err)
		publish(t, ch, "", "q", text("a"))
		publish(t, ch, "", "q", text("b"))
		a, b := take(t, ch, "q"), take(t, ch, "q")
		l.setBroken(true)
		require.NoError(t, a.Reject(false))
		require.NoError(t, b.Reject(false))
		closed := make(chan error, 1)
		go func() { closed <- c.Close() }()
		synctest.Wait()
		early := len(closed) > 0
		l.setBroken(false)
		require.NoError(t, <-closed)
		require.Equal(t, []string{"a", "b"}, get(t, open(t, connect(t, queue)), "dead"))
		require.False(t, early)
	})
}

// A message that has one delivery attempt left is in flight when its consumer is cancelled. The
// message must still be delivered.
func TestCancelDoesNotWasteDeliveryAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		l := &link{Queue: queue}
		ch, other := open(t, connect(t, l)), open(t, connect(t, queue))
		declare(t, ch, "q", client.Table{"x-queue-type": "quorum", "x-delivery-limit": 0})
		messages, err := ch.Consume("q", "me", false, false, false, false, nil)
		require.NoError(t, err)
		synctest.Wait()
		l.setBroken(true)
		publish(t, other, "", "q", text("a"))
		synctest.Wait()
		go ch.Cancel("me", false)
		synctest.Wait()
		l.setBroken(false)
		require.Equal(t, "a", string(next(t, messages).Body))
	})
}

func TestRedeclarationResetsQueueExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch := open(t, connect(t, broker.NewMemory()))
		declare(t, ch, "q", client.Table{"x-expires": 3000})
		publish(t, ch, "", "q", text("a"))
		time.Sleep(2 * time.Second)
		declare(t, ch, "q", client.Table{"x-expires": int64(3000), "x-queue-type": "classic"})
		time.Sleep(2 * time.Second)
		_, err := ch.QueueDeclarePassive("q", false, false, false, false, nil)
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		require.Equal(t, []string{"a"}, get(t, ch, "q"))
	})
}

// A consumer that is at its prefetch limit is cancelled when its queue is deleted, and receives
// nothing from a new queue with the same name.
func TestDeletingQueueCancelsBusyConsumer(t *testing.T) {
	for _, again := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			queue := broker.NewMemory()
			ch, other := open(t, connect(t, queue)), open(t, connect(t, queue))
			declare(t, ch, "q", nil)
			publish(t, ch, "", "q", text("old"))
			require.NoError(t, ch.Qos(1, 0, false))
			cancelled := ch.NotifyCancel(make(chan string, 1))
			messages, err := ch.Consume("q", "me", false, false, false, false, nil)
			require.NoError(t, err)
			old := next(t, messages)
			_, err = other.QueueDelete("q", false, false, false)
			require.NoError(t, err)
			if again {
				declare(t, other, "q", nil)
				publish(t, other, "", "q", text("new"))
				synctest.Wait()
				require.NoError(t, old.Ack(false))
			}
			time.Sleep(time.Second)
			require.Len(t, cancelled, 1)
			if again {
				require.Equal(t, []string{"new"}, get(t, other, "q"))
			}
		})
	}
}

func TestMQTTExchangeCannotBeDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		_, err := front.Ask(queue, mq.DeclareExchange{Exchange: "mqtt", Type: mq.MQTT})
		require.NoError(t, err)
		require.ErrorContains(t, open(t, connect(t, queue)).ExchangeDelete("mqtt", false, false), "ACCESS_REFUSED")
	})
}

// amqplib sends buffered messages after connection.close. It must still receive close-ok.
func TestFramesAfterCloseDoNotCauseTCPReset(t *testing.T) {
	u, err := client.ParseURI(serve(t))
	require.NoError(t, err)
	conn, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.ParseIP(u.Host), Port: u.Port})
	require.NoError(t, err)
	defer conn.Close()
	message := append(methodFrame(1, "basic.publish", uint16(0), "", "q", bits{}), contentFrames(1, []byte{0, 0}, "late")...)
	_, err = conn.Write(slices.Concat(append(handshake("guest", "guest", "/"),
		methodFrame(0, "connection.close", uint16(200), "", uint32(0)), slices.Repeat(message, 1000))...))
	require.NoError(t, err)
	require.NoError(t, conn.CloseWrite())
	responses, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Contains(t, string(responses), string(methodFrame(0, "connection.close-ok")))
}
