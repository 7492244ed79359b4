package amqp_test

import (
	"context"
	"io"
	"net"
	"strconv"
	"testing"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
)

// serve starts a server with an empty in-memory broker, and returns its URL.
func serve(t *testing.T) (url string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &amqp.Server{Queue: broker.NewMemory()}
	ended := make(chan error)
	go func() { ended <- s.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		require.NoError(t, s.Shutdown(ctx))
		require.ErrorIs(t, <-ended, amqp.ErrServerClosed)
	})
	return "amqp://guest:guest@" + l.Addr().String() + "/"
}

func dial(t *testing.T, url string) *client.Connection {
	c, err := client.Dial(url)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func open(t *testing.T, c *client.Connection) *client.Channel {
	ch, err := c.Channel()
	require.NoError(t, err)
	return ch
}

func declare(t *testing.T, ch *client.Channel, name string, arguments client.Table) {
	_, err := ch.QueueDeclare(name, true, false, false, false, arguments)
	require.NoError(t, err)
}

func publish(t *testing.T, ch *client.Channel, exchange, key string, m client.Publishing) {
	require.NoError(t, ch.PublishWithContext(t.Context(), exchange, key, false, false, m))
}

func text(s string) client.Publishing { return client.Publishing{Body: []byte(s)} }

// next waits for a consumer's next delivery.
func next(t *testing.T, messages <-chan client.Delivery) client.Delivery {
	select {
	case d, ok := <-messages:
		require.True(t, ok, "the delivery channel was closed")
		return d
	case <-time.After(10 * time.Second):
		require.Fail(t, "timed out waiting for a delivery")
		panic("unreachable")
	}
}

// get drains a queue and returns the message bodies.
func get(t *testing.T, ch *client.Channel, queue string) (bodies []string) {
	for {
		d, ok, err := ch.Get(queue, true)
		require.NoError(t, err)
		if !ok {
			return bodies
		}
		bodies = append(bodies, string(d.Body))
	}
}

// A queue that is declared without a name receives a generated one, and delivers messages with
// their properties intact.
func TestServerNamedQueue(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	q, err := ch.QueueDeclare("", false, false, true, false, nil)
	require.NoError(t, err)
	require.Regexp(t, "^amq.gen-?", q.Name)
	messages, err := ch.Consume(q.Name, "", true, false, false, false, nil)
	require.NoError(t, err)
	publish(t, ch, "", q.Name, client.Publishing{
		Body: []byte("hello"), ContentType: "text/plain", CorrelationId: "7", Headers: client.Table{"n": int32(1)},
	})
	d := next(t, messages)
	require.Equal(t, "hello", string(d.Body))
	require.Equal(t, "text/plain", d.ContentType)
	require.Equal(t, "7", d.CorrelationId)
	require.Equal(t, client.Table{"n": int32(1)}, d.Headers)
	require.Equal(t, q.Name, d.RoutingKey)
}

// A message larger than frame-max is split into multiple frames, in both directions.
func TestFrameMax(t *testing.T) {
	c, err := client.DialConfig(serve(t), client.Config{FrameSize: 4096})
	require.NoError(t, err)
	defer c.Close()
	ch := open(t, c)
	declare(t, ch, "q", nil)
	body := make([]byte, 10_000)
	body[9_999] = 1
	publish(t, ch, "", "q", client.Publishing{Body: body})
	publish(t, ch, "", "q", client.Publishing{})
	require.Equal(t, []string{string(body), ""}, get(t, ch, "q"))
}

func TestConfirmationsAndReturns(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "full", client.Table{"x-max-length": 2, "x-overflow": "reject-publish"})
	require.NoError(t, ch.Confirm(false))
	publishMandatory := func(key string) *client.DeferredConfirmation {
		c, err := ch.PublishWithDeferredConfirmWithContext(t.Context(), "", key, true, false, text(key))
		require.NoError(t, err)
		return c
	}
	returns := ch.NotifyReturn(make(chan client.Return, 1))
	var all []*client.DeferredConfirmation
	for _, key := range []string{"full", "full", "full", "none", "full"} {
		all = append(all, publishMandatory(key))
	}
	for i, accepted := range []bool{true, true, false, true, false} {
		require.Equal(t, accepted, all[i].Wait(), i)
	}
	r := <-returns
	require.EqualValues(t, client.NoRoute, r.ReplyCode)
	require.Equal(t, "none", string(r.Body))
	require.Equal(t, []string{"full", "full"}, get(t, ch, "full"))
}

// When a connection breaks, its unacknowledged messages are immediately redelivered to other
// consumers, in their original order.
func TestBrokenConnectionRequeuesMessages(t *testing.T) {
	url := serve(t)
	var socket net.Conn
	c, err := client.DialConfig(url, client.Config{Dial: func(network, address string) (conn net.Conn, err error) {
		socket, err = net.Dial(network, address)
		return socket, err
	}})
	require.NoError(t, err)
	ch := open(t, c)
	declare(t, ch, "q", nil)
	_, err = ch.QueueDeclare("mine", false, false, true, false, nil)
	require.NoError(t, err)
	for _, body := range []string{"a", "b", "c"} {
		publish(t, ch, "", "q", text(body))
	}
	first, err := ch.Consume("q", "", false, false, false, false, nil)
	require.NoError(t, err)
	for range 3 {
		next(t, first)
	}

	other := open(t, dial(t, url))
	_, err = other.QueueDeclarePassive("mine", false, false, true, false, nil)
	require.ErrorContains(t, err, "RESOURCE_LOCKED")
	other = open(t, dial(t, url))
	second, err := other.Consume("q", "", false, false, false, false, nil)
	require.NoError(t, err)
	require.NoError(t, socket.Close())
	for _, body := range []string{"a", "b", "c"} {
		d := next(t, second)
		require.Equal(t, body, string(d.Body))
		require.True(t, d.Redelivered)
	}

	// The server deletes the exclusive queue only after requeuing the messages, so we poll.
	// A NOT_FOUND or locked-queue error closes the channel, so each attempt opens a new one.
	observer := dial(t, url)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		ch, err := observer.Channel()
		require.NoError(t, err)
		_, err = ch.QueueDeclarePassive("mine", false, false, true, false, nil)
		require.ErrorContains(t, err, "NOT_FOUND")
	}, time.Minute, 10*time.Millisecond)
}

// Consumers share a queue's messages, and none receives more than its prefetch limit.
func TestPrefetch(t *testing.T) {
	c := dial(t, serve(t))
	publisher := open(t, c)
	declare(t, publisher, "q", nil)
	var consumers []<-chan client.Delivery
	for i := range 2 {
		ch := open(t, c)
		require.NoError(t, ch.Qos(3-i, 0, i == 1)) // a per-consumer limit, then a per-channel limit
		messages, err := ch.Consume("q", "", false, false, false, false, nil)
		require.NoError(t, err)
		consumers = append(consumers, messages)
	}
	for range 20 {
		publish(t, publisher, "", "q", text("x"))
	}
	held := []client.Delivery{next(t, consumers[0])}
	for range 2 {
		held = append(held, next(t, consumers[0]), next(t, consumers[1]))
	}
	q, err := publisher.QueueDeclarePassive("q", true, false, false, false, nil)
	require.NoError(t, err)
	require.Equal(t, 15, q.Messages)
	require.Equal(t, 2, q.Consumers)
	require.Empty(t, consumers[0])
	require.Empty(t, consumers[1])
	for range 4 {
		for i := range 2 {
			require.NoError(t, held[i+1].Ack(false))
			held[i+1] = next(t, consumers[i])
		}
	}
}

// A higher-priority consumer receives messages first, until it reaches its prefetch limit.
func TestConsumerPriority(t *testing.T) {
	url := serve(t)
	ch := open(t, dial(t, url))
	declare(t, ch, "q", nil)
	consume := func(priority, prefetch int) <-chan client.Delivery {
		ch := open(t, dial(t, url))
		require.NoError(t, ch.Qos(prefetch, 0, false))
		messages, err := ch.Consume("q", "", false, false, false, false, client.Table{"x-priority": priority, "note": "ignored"})
		require.NoError(t, err)
		return messages
	}
	low, high := consume(-1, 10), consume(7, 2)
	for _, body := range []string{"a", "b", "c"} {
		publish(t, ch, "", "q", text(body))
	}
	for i, want := range []string{"a", "b", "c"} {
		from := high
		if i == 2 {
			from = low
		}
		require.Equal(t, want, string(next(t, from).Body))
	}
}

func TestAckNackRejectAndRecover(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "dead", nil)
	declare(t, ch, "q", client.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
	for _, body := range []string{"a", "b", "c", "d", "e", "f"} {
		publish(t, ch, "", "q", text(body))
	}
	take := func() client.Delivery {
		d, ok, err := ch.Get("q", false)
		require.NoError(t, err)
		require.True(t, ok)
		return d
	}
	take()
	require.NoError(t, take().Ack(true)) // acknowledges a and b
	require.NoError(t, take().Reject(false))
	take()
	require.NoError(t, take().Nack(true, true)) // requeues d and e
	d := take()
	require.Equal(t, "d", string(d.Body))
	require.True(t, d.Redelivered)
	//lint:ignore SA1019 clients still use it
	require.NoError(t, ch.Recover(true))
	require.Equal(t, []string{"d", "e", "f"}, get(t, ch, "q"))
	require.Equal(t, []string{"c"}, get(t, ch, "dead"))

	closes := ch.NotifyClose(make(chan *client.Error, 1))
	require.NoError(t, d.Ack(false)) // Recover invalidated this delivery tag
	closed := <-closes
	require.Equal(t, "PRECONDITION_FAILED - unknown delivery tag 6", closed.Reason)
}

// A rejected message waits in a second queue and then returns to the first. Its x-death header
// counts the retries.
func TestRetryWithDelay(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	require.NoError(t, ch.ExchangeDeclare("retry", "topic", true, false, false, false, nil))
	declare(t, ch, "work", client.Table{"x-dead-letter-exchange": "retry"})
	declare(t, ch, "wait", client.Table{"x-dead-letter-exchange": "", "x-message-ttl": 1})
	require.NoError(t, ch.QueueBind("wait", "#", "retry", false, nil))
	messages, err := ch.Consume("work", "", false, false, false, false, nil)
	require.NoError(t, err)
	publish(t, ch, "", "work", client.Publishing{Body: []byte("x"), Expiration: "60000", Headers: client.Table{"mine": "1"}})
	for range 2 {
		require.NoError(t, next(t, messages).Reject(false))
	}
	d := next(t, messages)
	require.Equal(t, "1", d.Headers["mine"])
	require.Empty(t, d.Expiration)
	deaths := d.Headers["x-death"].([]any)
	require.Len(t, deaths, 2)
	for i, want := range []client.Table{
		{"queue": "wait", "reason": "expired", "exchange": "retry"},
		{"queue": "work", "reason": "rejected", "exchange": ""},
	} {
		death := deaths[i].(client.Table)
		require.EqualValues(t, 2, death["count"])
		for name, value := range want {
			require.Equal(t, value, death[name])
		}
	}
	require.Equal(t, "work", d.Headers["x-first-death-queue"])
}

func TestExchanges(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	for _, q := range []string{"words", "sizes", "rest"} {
		declare(t, ch, q, nil)
	}
	require.NoError(t, ch.ExchangeDeclare("unknown", "fanout", true, false, true, false, nil))
	require.NoError(t, ch.ExchangeDeclare("in", "topic", true, false, false, false, client.Table{"alternate-exchange": "unknown"}))
	require.NoError(t, ch.QueueBind("rest", "", "unknown", false, nil))
	require.NoError(t, ch.QueueBind("words", "word.*", "in", false, nil))
	require.NoError(t, ch.ExchangeBind("amq.headers", "size.#", "in", false, nil))
	require.NoError(t, ch.QueueBind("sizes", "", "amq.headers", false, client.Table{"x-match": "any", "size": int32(1), "colour": "red"}))
	headers := client.Table{"size": int64(1), "colour": "blue"}
	publish(t, ch, "in", "word.one", text("word"))
	publish(t, ch, "in", "size", client.Publishing{Body: []byte("size"), Headers: headers})
	publish(t, ch, "in", "size", text("no size"))
	publish(t, ch, "in", "other", text("rest"))
	require.Equal(t, []string{"word"}, get(t, ch, "words"))
	require.Equal(t, []string{"size"}, get(t, ch, "sizes"))
	require.Equal(t, []string{"rest"}, get(t, ch, "rest"))

	require.NoError(t, ch.QueueUnbind("words", "word.*", "in", nil))
	publish(t, ch, "in", "word.one", text("word"))
	require.Equal(t, []string{"word"}, get(t, ch, "rest"))
	closes := ch.NotifyClose(make(chan *client.Error, 1)) // register before publishing, or the close error could be missed
	publish(t, ch, "unknown", "", text("refused"))
	closed := <-closes
	require.Equal(t, "ACCESS_REFUSED - cannot publish to internal exchange 'unknown' in vhost '/'", closed.Reason)
}

func TestPriorityQueueAndLengthLimit(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "urgent", client.Table{"x-max-priority": 5})
	declare(t, ch, "short", client.Table{"x-max-length-bytes": 5})
	for i, body := range []string{"low", "high", "none"} {
		publish(t, ch, "", "urgent", client.Publishing{Body: []byte(body), Priority: []uint8{1, 9, 0}[i]})
		publish(t, ch, "", "short", text(body))
	}
	require.Equal(t, []string{"high", "low", "none"}, get(t, ch, "urgent"))
	require.Equal(t, []string{"none"}, get(t, ch, "short"))
}

// Quorum queues report the number of failed delivery attempts in x-delivery-count.
func TestDeliveryCount(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	for queue, want := range map[string]client.Table{"quorum": {"x-delivery-count": int64(1)}, "classic": nil} {
		declare(t, ch, queue, client.Table{"x-queue-type": queue})
		publish(t, ch, "", queue, text("a"))
		for _, want := range []client.Table{nil, want} {
			m, found, err := ch.Get(queue, false)
			require.NoError(t, err)
			require.True(t, found)
			require.Equal(t, want, m.Headers)
			require.NoError(t, m.Nack(false, true))
		}
	}
}

func TestTransaction(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "q", nil)
	require.NoError(t, ch.Tx())
	publish(t, ch, "", "q", text("dropped"))
	require.NoError(t, ch.TxRollback())
	publish(t, ch, "", "q", text("kept"))
	require.Empty(t, get(t, ch, "q"))
	require.NoError(t, ch.TxCommit())
	require.Equal(t, []string{"kept"}, get(t, ch, "q"))
}

// Consumers are cancelled when their queue is deleted, even if another connection deletes it.
func TestDeletingQueueCancelsConsumers(t *testing.T) {
	url := serve(t)
	ch, other := open(t, dial(t, url)), open(t, dial(t, url))
	_, err := ch.QueueDeclare("q", false, true, false, false, nil)
	require.NoError(t, err)
	cancelled := ch.NotifyCancel(make(chan string, 1))
	_, err = ch.Consume("q", "me", false, false, false, false, nil)
	require.NoError(t, err)
	_, err = other.QueueDelete("q", true, false, false)
	require.ErrorContains(t, err, "PRECONDITION_FAILED - queue 'q' in vhost '/' in use")
	other = open(t, dial(t, url))
	_, err = other.QueueDelete("q", false, false, false)
	require.NoError(t, err)
	require.Equal(t, "me", <-cancelled)

	// An auto-delete queue is deleted when its last consumer is cancelled.
	_, err = ch.QueueDeclare("q", false, true, false, false, nil)
	require.NoError(t, err)
	_, err = ch.Consume("q", "me", false, false, false, false, nil)
	require.NoError(t, err)
	require.NoError(t, ch.Cancel("me", false))
	_, err = ch.QueueDeclarePassive("q", false, true, false, false, nil)
	require.ErrorContains(t, err, "NOT_FOUND")
}

func TestSingleActiveConsumer(t *testing.T) {
	c := dial(t, serve(t))
	ch := open(t, c)
	declare(t, ch, "q", client.Table{"x-single-active-consumer": true})
	first, err := ch.Consume("q", "first", true, false, false, false, nil)
	require.NoError(t, err)
	second, err := ch.Consume("q", "second", true, false, false, false, nil)
	require.NoError(t, err)
	for range 3 {
		publish(t, ch, "", "q", text("x"))
	}
	for range 3 {
		next(t, first)
	}
	require.NoError(t, ch.Cancel("first", false))
	publish(t, ch, "", "q", text("x"))
	next(t, second)
}

// With direct reply-to, each request names a pseudo-queue that exists only to receive replies.
func TestDirectReplyTo(t *testing.T) {
	url := serve(t)
	ch, server := open(t, dial(t, url)), open(t, dial(t, url))
	responses, err := ch.Consume("amq.rabbitmq.reply-to", "", true, false, false, false, nil)
	require.NoError(t, err)
	declare(t, ch, "requests", nil)
	requests, err := server.Consume("requests", "", true, false, false, false, nil)
	require.NoError(t, err)
	publish(t, ch, "", "requests", client.Publishing{ReplyTo: "amq.rabbitmq.reply-to", CorrelationId: "1"})
	request := next(t, requests)
	publish(t, server, "", request.ReplyTo, client.Publishing{CorrelationId: request.CorrelationId})
	require.Equal(t, "1", next(t, responses).CorrelationId)
}

func TestErrorResponses(t *testing.T) {
	url := serve(t)
	c := dial(t, url)
	setUp := open(t, c)
	declare(t, setUp, "q", client.Table{"x-message-ttl": 5000})
	require.NoError(t, setUp.ExchangeDeclare("x", "direct", true, false, false, false, nil))
	declareQueue := func(name string, durable bool, arguments client.Table) func(*client.Channel) error {
		return func(ch *client.Channel) error {
			_, err := ch.QueueDeclare(name, durable, false, false, false, arguments)
			return err
		}
	}
	for want, try := range map[string]func(*client.Channel) error{
		"": declareQueue("q", true, client.Table{"x-message-ttl": int64(5000)}),
		"PRECONDITION_FAILED - inequivalent arg 'durable' for queue 'q' in vhost '/': received 'false' but current is 'true'":       declareQueue("q", false, client.Table{"x-message-ttl": 5000}),
		"PRECONDITION_FAILED - inequivalent arg 'x-message-ttl' for queue 'q' in vhost '/': received '6000' but current is '5000'":  declareQueue("q", true, client.Table{"x-message-ttl": 6000}),
		"PRECONDITION_FAILED - invalid arg 'x-surprise' for queue 'new' in vhost '/': the argument \"x-surprise\" is not supported": declareQueue("new", true, client.Table{"x-surprise": 1}),
		"PRECONDITION_FAILED - invalid arg 'x-message-ttl' for queue 'new' in vhost '/': the value '1000' of type 'longstr'":        declareQueue("new", true, client.Table{"x-message-ttl": "1000"}),
		"PRECONDITION_FAILED - invalid arg 'x-queue-type' for queue 'new' in vhost '/': streams are not supported":                  declareQueue("new", true, client.Table{"x-queue-type": "stream"}),
		"ACCESS_REFUSED - queue name 'amq.mine' contains reserved prefix 'amq.*'":                                                   declareQueue("amq.mine", true, nil),
		"PRECONDITION_FAILED - inequivalent arg 'type' for exchange 'x' in vhost '/': received 'fanout' but current is 'direct'": func(ch *client.Channel) error {
			return ch.ExchangeDeclare("x", "fanout", true, false, false, false, nil)
		},
		"NOT_FOUND - no exchange 'none' in vhost '/'":                                       func(ch *client.Channel) error { return ch.QueueBind("q", "", "none", false, nil) },
		"NOT_FOUND - no queue 'none' in vhost '/'":                                          func(ch *client.Channel) error { return ch.QueueBind("none", "", "x", false, nil) },
		"ACCESS_REFUSED - operation not permitted on the default exchange":                  func(ch *client.Channel) error { return ch.QueueBind("q", "", "", false, nil) },
		"ACCESS_REFUSED - deletion of system exchange 'amq.topic' in vhost '/' not allowed": func(ch *client.Channel) error { return ch.ExchangeDelete("amq.topic", false, false) },
		"PRECONDITION_FAILED - unknown exchange type 'x-delayed-message'": func(ch *client.Channel) error {
			return ch.ExchangeDeclare("y", "x-delayed-message", true, false, false, false, nil)
		},
	} {
		err := try(open(t, c))
		if want == "" {
			require.NoError(t, err)
			continue
		}
		var refused *client.Error
		require.ErrorAs(t, err, &refused)
		require.Equal(t, want, refused.Reason)
	}

	// An unimplemented method closes the whole connection.
	closed := c.NotifyClose(make(chan *client.Error, 1))
	require.Error(t, open(t, c).Flow(false))
	require.Equal(t, "NOT_IMPLEMENTED - active=false", (<-closed).Reason)
	_, err := client.Dial("amqp://guest:wrong@" + url[len("amqp://guest:guest@"):])
	require.ErrorContains(t, err, "403")
}

// This test sends raw frames, because amqp091-go hides the close reason before release 1.16.
func TestUnknownVirtualHost(t *testing.T) {
	uri, err := client.ParseURI(serve(t))
	require.NoError(t, err)
	conn, err := net.Dial("tcp", net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port)))
	require.NoError(t, err)
	defer conn.Close()
	var last response
	for _, request := range handshake("guest", "guest", "other")[:3] {
		_, err = conn.Write(request)
		require.NoError(t, err)
		last, err = new(wire).read(conn)
		require.NoError(t, err)
	}
	require.Contains(t, last.String(), "vhost other not found")
}

// A client receives basic.return before the responses to any methods that it sent after publishing.
func TestReturnPrecedesLaterResponses(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	returns := ch.NotifyReturn(make(chan client.Return, 1))
	require.NoError(t, ch.PublishWithContext(t.Context(), "", "none", true, false, text("x")))
	require.NoError(t, ch.Confirm(false))
	require.Len(t, returns, 1)
}

// The CC and BCC headers specify additional routing keys. Recipients do not see the BCC header.
func TestCCAndBCCHeaders(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "a", client.Table{"x-dead-letter-exchange": ""})
	declare(t, ch, "b", client.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
	for _, q := range []string{"c", "dead"} {
		declare(t, ch, q, nil)
	}
	keys := func(list ...any) []any { return list }
	publish(t, ch, "", "a", client.Publishing{Headers: client.Table{"CC": keys("b", "a", "none"), "BCC": keys("c"), "n": int32(1)}})
	reject := func(queue string) {
		d, ok, err := ch.Get(queue, false)
		require.NoError(t, err)
		require.True(t, ok, queue)
		require.Equal(t, "a", d.RoutingKey)
		require.Equal(t, client.Table{"CC": keys("b", "a", "none"), "n": int32(1)}, d.Headers)
		require.NoError(t, d.Reject(false))
	}
	reject("b")
	d, ok, err := ch.Get("dead", true)
	require.NoError(t, err)
	require.True(t, ok)
	require.NotContains(t, d.Headers, "CC")
	require.Equal(t, keys("a", "b", "a", "none"), d.Headers["x-death"].([]any)[0].(client.Table)["routing-keys"])

	reject("c")
	reject("a") // dead-lettered to all of its original routing keys
	for _, q := range []string{"a", "b", "c"} {
		require.Len(t, get(t, ch, q), 1, q)
	}
}

// The server accepts the AMQP 0-9 protocol header, and responds to an unsupported version with
// the version that it supports.
func TestProtocolVersionNegotiation(t *testing.T) {
	u, err := client.ParseURI(serve(t))
	require.NoError(t, err)
	for header, want := range map[string]string{"AMQP\x01\x01\x00\x09": "\x01\x00\x00", "AMQP\x00\x01\x00\x00": "AMQP\x00\x00\x09\x01"} {
		c, err := net.Dial("tcp", net.JoinHostPort(u.Host, strconv.Itoa(u.Port)))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Write([]byte(header))
		require.NoError(t, err)
		response := make([]byte, len(want))
		_, err = io.ReadFull(c, response)
		require.NoError(t, err)
		require.Equal(t, want, string(response))
	}
}
