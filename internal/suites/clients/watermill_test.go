package clients

import (
	"os"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/tests"
	"github.com/stretchr/testify/require"

	"quorumlab/mq/mqtest"
)

// watermillFeatures returns the features that all of our brokers support in Watermill's test
// suite. The suite uses thousands of messages only with QUORUMLAB_SLOW=all.
func watermillFeatures() tests.Features {
	return tests.Features{Persistent: true, ForceShort: os.Getenv("QUORUMLAB_SLOW") != "all"}
}

// runWatermill runs Watermill's test suite, using open to create a publisher and a subscriber
// in a given consumer group. Each test uses a separate group, so that its rebalances do not
// cause other tests to miss their deadlines.
func runWatermill(t *testing.T, features tests.Features, open tests.ConsumerGroupPubSubConstructor) {
	inOneGroup := func(t *testing.T) (message.Publisher, message.Subscriber) { return open(t, t.Name()) }
	tests.TestPubSub(t, features, inOneGroup, open)
}

func TestWatermillAMQP(t *testing.T) {
	for _, c := range []struct {
		name    string
		fanout  bool // each group has a separate queue
		publish func(*amqp.PublishConfig)
	}{
		{"queue", false, func(*amqp.PublishConfig) {}},
		{"transactions", false, func(p *amqp.PublishConfig) { p.Transactional = true }},
		{"fanout", true, func(*amqp.PublishConfig) {}},
		{"confirms", true, func(p *amqp.PublishConfig) { p.ConfirmDelivery = true }},
		{"pool", true, func(p *amqp.PublishConfig) { p.ChannelPoolSize = 20 }},
	} {
		t.Run(c.name, func(t *testing.T) {
			url := mqtest.AMQP(t).URL
			features := watermillFeatures()
			features.ConsumerGroups = c.fanout
			features.GuaranteedOrder = true
			features.GuaranteedOrderWithSingleSubscriber = true
			runWatermill(t, features, func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
				config := amqp.NewDurableQueueConfig(url)
				if c.fanout {
					config = amqp.NewDurablePubSubConfig(url, amqp.GenerateQueueNameTopicNameWithSuffix(group))
				}
				c.publish(&config.Publish)
				return openWatermillAMQP(t, config)
			})
		})
	}
}

func openWatermillAMQP(t *testing.T, config amqp.Config) (message.Publisher, message.Subscriber) {
	publisher, err := amqp.NewPublisher(config, watermill.NopLogger{})
	require.NoError(t, err)
	subscriber, err := amqp.NewSubscriber(config, watermill.NopLogger{})
	require.NoError(t, err)
	return publisher, subscriber
}

func TestWatermillKafka(t *testing.T) {
	t.Run("groups", func(t *testing.T) {
		address := mqtest.Kafka(t).Addr
		features := watermillFeatures()
		features.ConsumerGroups = true
		runWatermill(t, features, func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
			return openWatermillKafka(t, address, group, 8)
		})
	})
	t.Run("alone", func(t *testing.T) {
		address := mqtest.Kafka(t).Addr
		features := watermillFeatures()
		features.NewSubscriberReceivesOldMessages = true
		features.GuaranteedOrder = true
		features.GuaranteedOrderWithSingleSubscriber = true
		runWatermill(t, features, func(t *testing.T, _ string) (message.Publisher, message.Subscriber) {
			return openWatermillKafka(t, address, "", 1)
		})
	})
}

func openWatermillKafka(t *testing.T, address, group string, partitions int32) (message.Publisher, message.Subscriber) {
	brokers := []string{address}
	marshaler := kafka.DefaultMarshaler{}
	publisher, err := kafka.NewPublisher(kafka.PublisherConfig{Brokers: brokers, Marshaler: marshaler}, watermill.NopLogger{})
	require.NoError(t, err)

	config := kafka.DefaultSaramaSubscriberConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.Heartbeat.Interval = 200 * time.Millisecond // a short interval speeds up the suite's frequent rebalances
	config.Consumer.Group.Rebalance.Timeout = 3 * time.Second
	subscriber, err := kafka.NewSubscriber(kafka.SubscriberConfig{
		Brokers:                brokers,
		Unmarshaler:            marshaler,
		OverwriteSaramaConfig:  config,
		ConsumerGroup:          group,
		InitializeTopicDetails: &sarama.TopicDetail{NumPartitions: partitions, ReplicationFactor: 1},
	}, watermill.NopLogger{})
	require.NoError(t, err)
	return publisher, subscriber
}
