package amqp_test

import (
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// These tests record the behaviour of RabbitMQ 4.2. Unlike TestLikeRabbitMQ, they run without it.

func TestQueueDeclarationsMatchRabbitMQ(t *testing.T) {
	url := serve(t)
	ch := open(t, dial(t, url))
	declare(t, ch, "q", nil)
	for _, c := range []struct {
		name               string
		durable, exclusive bool
		arguments          client.Table
		refusal            string
	}{
		{"q", true, false, client.Table{"x-queue-type": "classic", "note": 1}, ""},
		{"long", true, false, client.Table{"x-message-ttl": sixtyDays, "x-expires": sixtyDays, "x-ha-policy": "all"}, ""},
		{"amq.rabbitmq.reply-to", false, false, nil, ""},
		{"q", true, true, nil, "RESOURCE_LOCKED"},
		{"new", true, true, client.Table{"x-queue-type": "quorum"}, "invalid property 'exclusive-owner'"},
		{"new", false, false, client.Table{"x-queue-type": "quorum"}, "invalid property 'non-durable'"},
		{"new", true, false, client.Table{"x-queue-type": "quorum", "x-max-priority": 3}, "of queue type rabbit_quorum_queue"},
		{"new", true, false, client.Table{"x-delivery-limit": 3}, "of queue type rabbit_classic_queue"},
	} {
		_, err := open(t, dial(t, url)).QueueDeclare(c.name, c.durable, false, c.exclusive, false, c.arguments)
		if c.refusal == "" {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, c.refusal)
		}
	}
	declare(t, ch, "quorum", client.Table{"x-queue-type": "quorum"})
	require.NoError(t, ch.Qos(1, 0, true))
	_, err := ch.Consume("quorum", "", false, false, false, false, nil)
	require.ErrorContains(t, err, "does not support global qos")
}

func TestWildcardInsideWordIsLiteral(t *testing.T) {
	ch := open(t, dial(t, serve(t)))
	declare(t, ch, "q", nil)
	require.NoError(t, ch.QueueBind("q", "*.c#", "amq.topic", false, nil))
	for _, key := range []string{"lang.c", "lang.c*", "lang.c.x", "lang.c#"} {
		publish(t, ch, "amq.topic", key, text(key))
	}
	d := take(t, ch, "q")
	require.Equal(t, "lang.c#", d.RoutingKey)
	require.Empty(t, d.Headers)
	require.Empty(t, get(t, ch, "q"))
}

// Celery raises its prefetch limit for each task that has a countdown, and expects the change
// to apply to its running consumer. For other clients, a new limit applies only to new consumers.
func TestPrefetchChangeOnRunningConsumer(t *testing.T) {
	for product, waiting := range map[string]int{"py-amqp": 0, "other": 1} {
		c, err := client.DialConfig(serve(t), client.Config{Properties: client.Table{"product": product}})
		require.NoError(t, err)
		defer c.Close()
		require.Equal(t, "4.2.5", c.Properties["version"])
		ch := open(t, c)
		declare(t, ch, "q", nil)
		publish(t, ch, "", "q", text("later"))
		publish(t, ch, "", "q", text("now"))
		require.NoError(t, ch.Qos(1, 0, false))
		messages, err := ch.Consume("q", "", false, false, false, false, nil)
		require.NoError(t, err)
		next(t, messages)
		require.NoError(t, ch.Qos(2, 0, false))
		if waiting == 0 {
			next(t, messages)
		}
		require.Len(t, get(t, ch, "q"), waiting, product)
	}
}

func TestDeadLetterRoutingKeyMayBeEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ch := open(t, connect(t, broker.NewMemory()))
		declare(t, ch, "dead", nil)
		require.NoError(t, ch.QueueBind("dead", "", "amq.direct", false, nil))
		declare(t, ch, "q", client.Table{"x-message-ttl": 1, "x-dead-letter-exchange": "amq.direct", "x-dead-letter-routing-key": ""})
		publish(t, ch, "", "q", text("x"))
		time.Sleep(time.Second)
		d, ok, err := ch.Get("dead", true)
		require.NoError(t, err)
		require.True(t, ok)
		require.Empty(t, d.RoutingKey)
	})
}

// storeAsOlderRelease replaces every binding with the form that an older release stored.
func storeAsOlderRelease(t *testing.T, q *broker.Memory, convert func(*mq.Bind)) {
	var bindings []mq.Bind
	require.NoError(t, q.Inspect(func(m *mq.Machine, _ broker.Status) {
		for _, x := range m.List().Exchanges {
			bindings = append(bindings, x.Bindings...)
		}
	}))
	require.NotEmpty(t, bindings)
	for _, b := range bindings {
		require.NoError(t, front.Tell(q, mq.Unbind(b)))
		convert(&b)
		_, err := front.Ask(q, b)
		require.NoError(t, err)
	}
}

// A binding created by release 0.2 compares header values as strings until it is recreated or
// removed. Newer bindings also compare their types.
func TestHeaderBindingsCompareTypesAfterUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := broker.NewMemory()
		ch := open(t, connect(t, q))
		one := client.Table{"n": 1}
		gets := func(queue string, n any) bool {
			publish(t, ch, "amq.headers", "", client.Publishing{Headers: client.Table{"n": n}})
			_, ok, err := ch.Get(queue, true)
			require.NoError(t, err)
			return ok
		}
		for _, name := range []string{"bound again", "unbound"} {
			declare(t, ch, name, nil)
			require.NoError(t, ch.QueueBind(name, "", "amq.headers", false, one))
		}
		storeAsOlderRelease(t, q, func(b *mq.Bind) {
			b.Pattern, b.Label = "\x00\x00\x00\x07\x01nI\x00\x00\x00\x01", "" // only the client's arguments
		})
		require.NoError(t, ch.QueueUnbind("unbound", "", "amq.headers", one))
		require.False(t, gets("unbound", "1"))
		require.True(t, gets("bound again", "none"), "the old binding must have matched the previous message")
		require.NoError(t, ch.QueueBind("bound again", "", "amq.headers", false, one))
		require.False(t, gets("bound again", "1"))
		require.True(t, gets("bound again", int16(1)))
	})
}
