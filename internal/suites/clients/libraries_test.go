package clients

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	kafka "github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	callTimeout    = 30 * time.Second
	pollTimeout    = 100 * time.Millisecond
	sessionTimeout = 6 * time.Second
)

type franz struct {
	t             *testing.T
	name          string
	addresses     []string
	member, inTxn *kgo.Client
}

func openFranz(t *testing.T, name string, addresses []string) client {
	return &franz{t: t, name: name, addresses: addresses, member: connect(t, addresses, kgo.ConsumerGroup(name), kgo.ConsumeTopics(name),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(sessionTimeout), kgo.HeartbeatInterval(time.Second), kgo.MetadataMinAge(100*time.Millisecond))}
}

func (c *franz) create(topic string) error {
	_, err := kadm.NewClient(c.member).CreateTopic(c.t.Context(), 3, 3, nil, topic)
	return err
}

func (c *franz) list() ([]string, error) {
	topics, err := kadm.NewClient(c.member).ListTopics(c.t.Context())
	return topics.Names(), err
}

func (c *franz) delete(topic string) error {
	_, err := kadm.NewClient(c.member).DeleteTopic(c.t.Context(), topic)
	return err
}

func sendAll(c *kgo.Client, topic string, values []string) error {
	var records []*kgo.Record
	for _, v := range values {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(v), Value: []byte(v)})
	}
	return within(callTimeout, func(ctx context.Context) error { return c.ProduceSync(ctx, records...).FirstErr() })
}

func (c *franz) produce(values []string) error { return sendAll(c.member, c.name, values) }

func (c *franz) poll() (values []string, _ error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), pollTimeout)
	defer cancel()
	c.member.PollFetches(ctx).EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	return values, within(callTimeout, c.member.CommitUncommittedOffsets)
}

func (c *franz) transact(values []string, offset int64, commit bool) error {
	if c.inTxn == nil {
		c.inTxn = connect(c.t, c.addresses, kgo.TransactionalID(c.name), kgo.MetadataMinAge(100*time.Millisecond))
	}
	err := within(callTimeout, func(ctx context.Context) error {
		if err := errors.Join(c.inTxn.BeginTransaction(), sendAll(c.inTxn, c.name+"-txn", values)); err != nil {
			return err
		}
		q := kmsg.NewPtrTxnOffsetCommitRequest()
		q.TransactionalID, q.Group = c.name, c.name+"-txn"
		q.ProducerID, q.ProducerEpoch, _ = c.inTxn.ProducerID(ctx)
		q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: c.name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}}}}
		a, err := q.RequestWith(ctx, c.inTxn)
		if err == nil {
			err = kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
		}
		if err != nil {
			return err
		}
		return c.inTxn.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	})
	if err != nil {
		c.inTxn = nil
	}
	return err
}

func (c *franz) close() {}

type saramaClient struct {
	name            string
	addresses       []string
	producer, inTxn sarama.SyncProducer
	leave           func()

	mu       sync.Mutex
	received []string
}

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Producer.Return.Successes, c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, true, sarama.WaitForAll, 1
	c.Producer.Retry.Max, c.Producer.Compression = 50, sarama.CompressionGZIP
	c.Consumer.Offsets.Initial, c.Metadata.AllowAutoTopicCreation = sarama.OffsetOldest, false
	c.Consumer.Group.Session.Timeout, c.Consumer.Group.Heartbeat.Interval = sessionTimeout, time.Second
	return c
}

func openSarama(t *testing.T, name string, addresses []string) client {
	group, err := sarama.NewConsumerGroup(addresses, name, saramaConfig())
	require.NoError(t, err)
	c := &saramaClient{name: name, addresses: addresses, leave: func() { _ = group.Close() }}
	go func() {
		for !errors.Is(group.Consume(context.Background(), []string{name}, c), sarama.ErrClosedConsumerGroup) {
			time.Sleep(pollTimeout)
		}
	}()
	return c
}

func (c *saramaClient) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (c *saramaClient) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *saramaClient) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		c.mu.Lock()
		c.received = append(c.received, string(m.Value))
		c.mu.Unlock()
		s.MarkMessage(m, "")
	}
	return nil
}

func (c *saramaClient) poll() (values []string, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	values, c.received = c.received, nil
	return values, nil
}

func (c *saramaClient) administer(do func(sarama.ClusterAdmin) error) error {
	a, err := sarama.NewClusterAdmin(c.addresses, saramaConfig())
	if err != nil {
		return err
	}
	defer a.Close()
	return do(a)
}

func (c *saramaClient) create(topic string) error {
	return c.administer(func(a sarama.ClusterAdmin) error {
		return a.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 3, ReplicationFactor: 3}, false)
	})
}

func (c *saramaClient) list() (names []string, _ error) {
	err := c.administer(func(a sarama.ClusterAdmin) error {
		topics, err := a.ListTopics()
		names = slices.Collect(maps.Keys(topics))
		return err
	})
	return names, err
}

func (c *saramaClient) delete(topic string) error {
	return c.administer(func(a sarama.ClusterAdmin) error { return a.DeleteTopic(topic) })
}

// use creates the producer *p if necessary and calls do. If do fails, use discards the producer.
func (c *saramaClient) use(p *sarama.SyncProducer, transaction string, do func() error) (err error) {
	if *p == nil {
		config := saramaConfig()
		config.Producer.Transaction.ID = transaction
		if *p, err = sarama.NewSyncProducer(c.addresses, config); err != nil {
			return err
		}
	}
	if err = do(); err != nil {
		_ = (*p).Close()
		*p = nil
	}
	return err
}

func saramaMessages(topic string, values []string) (all []*sarama.ProducerMessage) {
	for _, v := range values {
		all = append(all, &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(v), Value: sarama.StringEncoder(v)})
	}
	return all
}

func (c *saramaClient) produce(values []string) error {
	return c.use(&c.producer, "", func() error { return c.producer.SendMessages(saramaMessages(c.name, values)) })
}

func (c *saramaClient) transact(values []string, offset int64, commit bool) error {
	return c.use(&c.inTxn, c.name, func() error {
		err := errors.Join(c.inTxn.BeginTxn(), c.inTxn.SendMessages(saramaMessages(c.name+"-txn", values)),
			c.inTxn.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{c.name: {{Offset: offset}}}, c.name+"-txn"))
		switch {
		case err != nil:
			return err
		case commit:
			return c.inTxn.CommitTxn()
		}
		return c.inTxn.AbortTxn()
	})
}

func (c *saramaClient) close() { c.leave() }

type kafkaGo struct {
	admin  *kafka.Client
	writer *kafka.Writer
	reader func() *kafka.Reader
}

func openKafkaGo(_ *testing.T, name string, addresses []string) client {
	transport := &kafka.Transport{MetadataTTL: time.Second}
	return &kafkaGo{
		admin: &kafka.Client{Addr: kafka.TCP(addresses...), Transport: transport, Timeout: callTimeout},
		writer: &kafka.Writer{Addr: kafka.TCP(addresses...), Transport: transport, Topic: name, RequiredAcks: kafka.RequireAll,
			BatchTimeout: 10 * time.Millisecond, Compression: kafka.Snappy},
		reader: sync.OnceValue(func() *kafka.Reader { // created lazily, after the topic exists
			return kafka.NewReader(kafka.ReaderConfig{Brokers: addresses, GroupID: name, Topic: name, MaxWait: time.Second,
				SessionTimeout: sessionTimeout, HeartbeatInterval: time.Second, JoinGroupBackoff: time.Second})
		}),
	}
}

func (c *kafkaGo) create(topic string) error {
	a, err := c.admin.CreateTopics(context.Background(), &kafka.CreateTopicsRequest{Topics: []kafka.TopicConfig{{Topic: topic, NumPartitions: 3, ReplicationFactor: 3}}})
	if err != nil {
		return err
	}
	return a.Errors[topic]
}

func (c *kafkaGo) list() (names []string, _ error) {
	a, err := c.admin.Metadata(context.Background(), new(kafka.MetadataRequest))
	if err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		names = append(names, t.Name)
	}
	return names, nil
}

func (c *kafkaGo) delete(topic string) error {
	a, err := c.admin.DeleteTopics(context.Background(), &kafka.DeleteTopicsRequest{Topics: []string{topic}})
	if err != nil {
		return err
	}
	return a.Errors[topic]
}

func (c *kafkaGo) produce(values []string) error {
	var messages []kafka.Message
	for _, v := range values {
		messages = append(messages, kafka.Message{Key: []byte(v), Value: []byte(v)})
	}
	return within(callTimeout, func(ctx context.Context) error { return c.writer.WriteMessages(ctx, messages...) })
}

func (c *kafkaGo) poll() (values []string, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), pollTimeout)
	defer cancel()
	var messages []kafka.Message
	for m, err := c.reader().FetchMessage(ctx); err == nil; m, err = c.reader().FetchMessage(ctx) {
		messages, values = append(messages, m), append(values, string(m.Value))
	}
	if messages == nil {
		return nil, nil
	}
	return values, within(callTimeout, func(ctx context.Context) error { return c.reader().CommitMessages(ctx, messages...) })
}

func (c *kafkaGo) transact([]string, int64, bool) error { return errors.ErrUnsupported }

func (c *kafkaGo) close() { _ = errors.Join(c.writer.Close(), c.reader().Close()) }
