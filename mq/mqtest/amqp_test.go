package mqtest_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq/mqtest"
)

func drop(p mqtest.Point) func(*mqtest.Broker) { return func(b *mqtest.Broker) { b.DropAt(p) } }

func noFault(*mqtest.Broker) {}

// chargeOnce is the body of a user's test. It injects a fault, and checks that a running consumer
// charges an order exactly once.
func chargeOnce(t testing.TB, b *mqtest.Broker, s *billing, fault func(*mqtest.Broker)) {
	b.WaitConsumers("orders", 1)
	fault(b)
	b.Publish("orders", "17")
	b.WaitIdle("orders")
	if n := s.charges("17"); n != 1 {
		t.Errorf("charged %d times", n)
	}
}

const story = "mqtest: message timelines:\n"

func TestAMQPConsumers(t *testing.T) {
	cancel := func(b *mqtest.Broker) { b.CancelConsumers("orders") }
	closeChannels := func(b *mqtest.Broker) { b.CloseChannels("orders") }
	outage := func(b *mqtest.Broker) { b.Stop(); time.Sleep(time.Second); b.Start() }
	check := func(s *billing, fault func(*mqtest.Broker), want string) {
		t.Helper()
		expect(t, want, outcome(t, func(t testing.TB) {
			b := mqtest.AMQP(t)
			s.config.Dial = b.Dial
			go s.run(t.Context(), b.URL)
			chargeOnce(t, b, s, fault)
		}))
	}
	for _, fault := range []func(*mqtest.Broker){
		drop(mqtest.Ack), drop(mqtest.Deliver), cancel, closeChannels, outage, (*mqtest.Broker).Redeliver, (*mqtest.Broker).DropConnections, (*mqtest.Broker).Restart,
	} {
		check(&billing{}, fault, "")
		check(&billing{crashes: 1}, fault, "")
	}
	check(&billing{notIdempotent: true}, noFault, "")
	check(&billing{notIdempotent: true}, drop(mqtest.Ack), "charged 2 times\n"+story+"17 published, delivered, acknowledgement lost, delivered again, acknowledged\n")
	check(&billing{notIdempotent: true}, (*mqtest.Broker).Redeliver, "charged 2 times\n"+story+"17 published, delivered, acknowledged, (redelivery forced), delivered again, acknowledged\n")
	check(&billing{ackFirst: true, crashes: 1}, noFault, "charged 0 times\n"+story+"17 published, delivered, acknowledged\n")
	check(&billing{autoAck: true}, drop(mqtest.Deliver), "charged 0 times\n"+story+"17 published, delivery lost")
	check(&billing{ignoresCancel: true}, cancel, "messages remaining: 1, consumers: 0")
}

func TestClosedChannels(t *testing.T) {
	for name, closeIt := range map[string]func(*mqtest.Broker){
		"CloseChannels": func(b *mqtest.Broker) { b.CloseChannels("slow") },
		"Advance":       func(b *mqtest.Broker) { b.Advance(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			b := mqtest.AMQP(t)
			conn, slow := channel(t, b)
			idle, err := conn.Channel()
			require.NoError(t, err)
			consume := func(ch *amqp091.Channel, queue string) <-chan amqp091.Delivery {
				_, err := ch.QueueDeclare(queue, true, false, false, false, amqp091.Table{"x-consumer-timeout": 60_000})
				require.NoError(t, err)
				deliveries, err := ch.Consume(queue, "", false, false, false, false, nil)
				require.NoError(t, err)
				return deliveries
			}
			closed := slow.NotifyClose(make(chan *amqp091.Error, 1))
			consume(idle, "idle")
			deliveries := consume(slow, "slow")
			b.Publish("slow", "17")
			<-deliveries
			b.Advance(59 * time.Second)
			require.NoError(t, slow.Qos(1, 0, false), "the channel must stay open before the consumer timeout")

			closeIt(b)
			reason := <-closed
			assert.Equal(t, amqp091.PreconditionFailed, reason.Code)
			assert.Contains(t, reason.Reason, "delivery acknowledgement on channel 1 timed out")
			again := <-consume(idle, "slow") // the connection and its other channel still work
			assert.True(t, again.Redelivered)
		})
	}
}

func channel(t testing.TB, b *mqtest.Broker) (*amqp091.Connection, *amqp091.Channel) {
	c, err := amqp091.DialConfig(b.URL, amqp091.Config{Dial: b.Dial})
	require.NoError(t, err)
	ch, err := c.Channel()
	require.NoError(t, err)
	return c, ch
}

func TestAMQPPublishers(t *testing.T) {
	for _, c := range []struct {
		confirms bool
		fault    func(*mqtest.Broker)
		stored   int
		story    string
	}{
		{true, drop(mqtest.Publish), 1, "17 publish lost, published, confirmed"},
		{true, drop(mqtest.Confirm), 2, "17 published, confirmation lost, published again, confirmed"},
		{true, (*mqtest.Broker).RefusePublish, 1, "17 published, rejected by the broker, published again, confirmed"},
		{false, drop(mqtest.Publish), 0, "17 publish lost without confirmation"},
		{false, (*mqtest.Broker).RefusePublish, 0, "17 published without confirmation"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := mqtest.AMQP(t)
			b.Declare("orders")
			c.fault(b)
			for sent := false; !sent; {
				connection, ch := channel(t, b)
				if c.confirms {
					require.NoError(t, ch.Confirm(false))
				}
				confirmation, err := ch.PublishWithDeferredConfirm("", "orders", false, false, amqp091.Publishing{Body: []byte("17")})
				sent = err == nil && (!c.confirms || confirmation.Wait())
				connection.Close()
			}
			assert.Len(t, b.Bodies("orders"), c.stored)
			assert.Equal(t, c.story, b.Story())
		})
	}
}

func TestAMQPBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.AMQP(t)
		b.Declare("orders")
		c, ch := channel(t, b)
		blocked := c.NotifyBlocked(make(chan amqp091.Blocking, 2))
		b.Block()
		require.NoError(t, ch.Publish("", "orders", false, false, amqp091.Publishing{Body: []byte("17"), Headers: amqp091.Table{"n": 1}}))
		assert.True(t, (<-blocked).Active)
		time.Sleep(time.Minute)
		assert.Empty(t, b.Messages("orders"))
		b.Unblock()
		assert.False(t, (<-blocked).Active)
		synctest.Wait()
		assert.Equal(t, []mqtest.Message{{Body: "17", Key: "orders", Headers: map[string]string{"n": "1"}}}, b.Messages("orders"))
		b.Block() // a test may end while publishers are blocked
		require.NoError(t, ch.Publish("", "orders", false, false, amqp091.Publishing{}))
	})
}

func TestRestartDiscardsNonDurableState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.AMQP(t)
		_, ch := channel(t, b)
		for _, kind := range []string{"transient", "classic", "quorum"} {
			arguments := amqp091.Table{"x-queue-type": strings.Replace(kind, "transient", "classic", 1)}
			_, err := ch.QueueDeclare(kind, kind != "transient", false, false, false, arguments)
			require.NoError(t, err)
			require.NoError(t, ch.ExchangeDeclare(kind, "fanout", kind != "transient", false, false, false, nil))
			for i, p := range []amqp091.Publishing{
				{DeliveryMode: 2}, {}, {DeliveryMode: 1, ContentType: "\x02"}, {Priority: 2},
				{DeliveryMode: 2, ContentType: "text/plain", ContentEncoding: "gzip", Headers: amqp091.Table{"n": 1}},
			} {
				p.Body = fmt.Append(nil, kind, i)
				require.NoError(t, ch.Publish("", kind, false, false, p))
			}
		}
		synctest.Wait()
		for range 2 { // the restart must treat unacknowledged messages like ready ones
			_, ok, err := ch.Get("classic", false)
			require.True(t, ok, err)
		}
		b.Restart()
		assert.Equal(t, []string{"classic0", "classic4"}, b.Bodies("classic"))
		assert.False(t, b.Messages("classic")[1].Unacknowledged)
		assert.Len(t, b.Bodies("quorum"), 5)
		assert.Contains(t, b.Story(), "transient0 published without confirmation, (broker restarted), lost because its queue isn't durable\n")
		assert.Contains(t, b.Story(), "classic2 published without confirmation, (broker restarted), lost because it isn't persistent\n")
		_, ch = channel(t, b)
		assert.NoError(t, ch.ExchangeDeclarePassive("classic", "fanout", true, false, false, false, nil))
		assert.ErrorContains(t, ch.ExchangeDeclarePassive("transient", "fanout", false, false, false, false, nil), "NOT_FOUND")
		_, ch = channel(t, b)
		_, _, err := ch.Get("transient", false)
		assert.ErrorContains(t, err, "NOT_FOUND")
	})
}

func TestRequeueLoopTimesOutInVirtualTime(t *testing.T) {
	printed := outcome(t, func(t testing.TB) {
		b := mqtest.AMQP(t)
		b.Timeout = time.Second
		b.Declare("orders")
		_, ch := channel(t, b)
		orders, err := ch.Consume("orders", "", false, false, false, false, nil)
		require.NoError(t, err)
		go func() {
			for d := range orders {
				d.Nack(false, true)
			}
		}()
		b.Publish("orders", "17")
		b.WaitIdle("orders")
	})
	assert.Regexp(t, `(?s)not idle.*requeued, .*more steps`, printed)
	assert.Less(t, len(printed), 1000)
}

func TestMessagesMethodSeesInFlightPublishes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.AMQP(t)
		b.Declare("orders")
		_, ch := channel(t, b)
		for i := range 20 {
			require.NoError(t, ch.Publish("", "orders", false, false, amqp091.Publishing{}))
			require.Len(t, b.Messages("orders"), i+1)
		}
		b.DropAt(mqtest.Publish) // must take effect, although the test ends immediately
		ch.Publish("", "orders", false, false, amqp091.Publishing{})
	})
}

func TestAdvanceMovesAMQPTimers(t *testing.T) {
	b := mqtest.AMQP(t)
	_, ch := channel(t, b)
	b.Declare("due")
	for from, to := range map[string]string{"first": "second", "second": "due"} {
		_, err := ch.QueueDeclare(from, true, false, false, false, amqp091.Table{"x-message-ttl": 86_400_000, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": to})
		require.NoError(t, err)
	}
	b.Publish("first", "17")
	b.Advance(47 * time.Hour)
	assert.Equal(t, []string{"17"}, b.Bodies("second"))
	b.Advance(time.Hour)
	d, ok, err := ch.Get("due", false) // the connection is still open
	require.True(t, ok, err)
	assert.Equal(t, "mqtest-1", d.MessageId)
	assert.Equal(t, []mqtest.Message{{Body: "17", Key: "due", Deliveries: 1, Unacknowledged: true}}, b.Messages("due"))
}

func TestAMQPMessageTimelines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.AMQP(t)
		_, ch := channel(t, b)
		for _, queue := range []string{"billing", "mail"} {
			b.Declare(queue)
			require.NoError(t, ch.QueueBind(queue, "", "amq.fanout", false, nil))
		}
		get := func(queue string) amqp091.Delivery {
			d, _, err := ch.Get(queue, false)
			require.NoError(t, err)
			return d
		}
		b.PublishTo("amq.fanout", "", "17")
		get("billing").Nack(false, true)
		get("billing").Reject(false)
		get("mail")
		b.Note("17", "mailed")
		require.NoError(t, ch.Tx())
		long := amqp091.Publishing{Body: make([]byte, 300_000)}
		require.NoError(t, ch.Publish("", "nowhere", true, false, long))
		require.NoError(t, ch.TxCommit())
		ch.Ack(9, false)
		synctest.Wait()
		assert.Regexp(t, `^17 published, delivered \[billing\], requeued \[billing\], delivered \[billing\] again, rejected \[billing\], delivered \[mail\], mailed, left unacknowledged \[mail\]
"(\\x00){96}…#\w{5}…(\\x00){96}" published, returned as unroutable, confirmed
consumers settled unknown delivery tags \(1\)$`, b.Story())
	})
}

func TestRestartAndDropReportDifferentCloseCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.AMQP(t)
		for want, fault := range map[int]func(){amqp091.ConnectionForced: b.Restart, amqp091.FrameError: b.DropConnections} {
			c, err := amqp091.DialConfig(b.URL, amqp091.Config{Dial: b.Dial})
			require.NoError(t, err)
			closed := c.NotifyClose(make(chan *amqp091.Error, 1))
			fault()
			require.Equal(t, want, (<-closed).Code)
		}
	})
}
