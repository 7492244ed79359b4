package mqtest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"quorumlab/mq/mqtest"
)

func TestAMQPProperties(t *testing.T) {
	ours := mqtest.Properties{
		Headers: map[string]string{"a": "1", "b": "2"}, ContentType: "text/plain", CorrelationID: "c",
		ReplyTo: "replies", MessageID: "m", Type: "order", Priority: 3, Expiration: time.Minute,
	}
	expect(t, "", outcome(t, func(t testing.TB) {
		b := mqtest.AMQP(t)
		b.Declare("orders")
		b.DeclareExchange("shop", "topic")
		b.Bind("orders", "order.*", "shop")
		routed := ours
		routed.Exchange = "shop"
		b.PublishWith("order.created", routed, "17")

		c, ch := channel(t, b)
		defer c.Close()
		require.NoError(t, ch.ExchangeDeclare("shop", "topic", true, false, false, false, nil))
		d, _, err := ch.Get("orders", true)
		require.NoError(t, err)
		assert.Equal(t, amqp091.Table{"a": "1", "b": "2"}, d.Headers)
		assert.Equal(t, []any{"order.created", "text/plain", "c", "replies", "m", "order", uint8(3), "60000", amqp091.Persistent},
			[]any{d.RoutingKey, d.ContentType, d.CorrelationId, d.ReplyTo, d.MessageId, d.Type, d.Priority, d.Expiration, d.DeliveryMode})

		require.NoError(t, ch.Publish("shop", "order.paid", false, false, amqp091.Publishing{
			Headers: d.Headers, ContentType: d.ContentType, ContentEncoding: "gzip", CorrelationId: d.CorrelationId,
			ReplyTo: d.ReplyTo, MessageId: d.MessageId, Timestamp: time.Now(), Type: d.Type, Priority: 3, Expiration: d.Expiration,
		}))
		assert.Equal(t, []mqtest.Properties{ours}, b.Properties("orders"))

		b.PublishWith("orders", ours, "18")
		b.Advance(2 * time.Minute)
		assert.Empty(t, b.Bodies("orders"), "both messages must have expired")
	}))
}

func TestKafkaProperties(t *testing.T) {
	b := mqtest.Kafka(t)
	b.DeclareTopic("orders", 3)
	ours := mqtest.Properties{Key: "k", Partition: new(2), Headers: map[string]string{"a": "1"}}
	b.PublishWith("orders", ours, "17")
	assert.Equal(t, []mqtest.Properties{ours}, b.Properties("orders"))

	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.ConsumeTopics("orders"))
	require.NoError(t, err)
	defer c.Close()
	got := c.PollRecords(t.Context(), 1).Records()[0]
	assert.Equal(t, int32(2), got.Partition)
	assert.Equal(t, "k", string(got.Key))
	assert.Equal(t, []kgo.RecordHeader{{Key: "a", Value: []byte("1")}}, got.Headers)
}

func TestInvalidPropertiesAreReported(t *testing.T) {
	for want, test := range map[string]func(testing.TB){
		"the Partition property is not supported": func(t testing.TB) { mqtest.AMQP(t).PublishWith("q", mqtest.Properties{Partition: new(0)}, "1") },
		"the Priority property is not supported":  func(t testing.TB) { mqtest.MQTT(t).PublishWith("q", mqtest.Properties{Priority: 1}, "1") },
		"no partition 1":                          func(t testing.TB) { mqtest.Kafka(t).PublishWith("q", mqtest.Properties{Partition: new(1)}, "1") },
		"whole number of milliseconds":            func(t testing.TB) { mqtest.AMQP(t).PublishWith("q", mqtest.Properties{Expiration: 30}, "1") },
		"Type is 256 bytes long": func(t testing.TB) {
			mqtest.AMQP(t).PublishWith("q", mqtest.Properties{Type: strings.Repeat("x", 256)}, "1")
		},
		`want "direct"`:        func(t testing.TB) { mqtest.AMQP(t).DeclareExchange("x", "Topic") },
		"call DeclareExchange": func(t testing.TB) { mqtest.AMQP(t).Bind("q", "k", "x") },
		"a partition count of 1": func(t testing.TB) {
			b := mqtest.Kafka(t)
			b.Declare("t")
			b.DeclareTopic("t", 2)
		},
	} {
		expect(t, want, outcome(t, test))
	}
}

func TestSharedBroker(t *testing.T) {
	shared, stop := mqtest.Shared(mqtest.AMQP)
	shared.Declare("orders")
	assert.Panics(t, func() { shared.Messages("missing") })

	first := &userTest{T: t}
	b := shared.For(first)
	b.Publish("orders", "17")
	b.DropAt(mqtest.Deliver)
	b.Stop()
	first.cleanups[0]()
	assert.Contains(t, first.output.String(), "DropAt(mqtest.Deliver) had no effect")

	t.Run("the next test inherits messages but not faults", func(t *testing.T) {
		c, ch := channel(t, shared.For(t))
		defer c.Close()
		d, _, err := ch.Get("orders", true)
		require.NoError(t, err)
		assert.Equal(t, "17", string(d.Body))
	})

	stop()
	_, err := shared.Dial("tcp", shared.Addr)
	assert.Error(t, err)
}
