package mqtest_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/mq/mqtest"
)

func kafkaClient(b *mqtest.Broker, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr), kgo.Dialer(b.DialContext))...)
	if err != nil {
		panic(err)
	}
	return c
}

// poll runs billing in a consumer group, and restarts it if a commit fails. Each order takes a
// second to process.
func (s *billing) poll(ctx context.Context, b *mqtest.Broker) {
	retry(ctx, func() {
		c := kafkaClient(b, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.RequestRetries(0))
		defer c.Close()
		for alive := true; alive && ctx.Err() == nil; {
			c.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
				time.Sleep(time.Second)
				committed := false
				alive = alive && s.handle(string(r.Value), func() { committed = c.CommitRecords(ctx, r) == nil }) && committed
			})
		}
	})
}

func TestKafkaConsumers(t *testing.T) {
	rebalance := func(b *mqtest.Broker) {
		b.Publish("orders", "16")
		time.Sleep(time.Second / 2)
		b.Rebalance("billing")
	}
	check := func(s *billing, fault func(*mqtest.Broker), want string) {
		t.Helper()
		expect(t, want, outcome(t, func(t testing.TB) {
			b := mqtest.Kafka(t)
			b.Declare("orders")
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan bool)
			go func() { s.poll(ctx, b); close(ended) }()
			t.Cleanup(func() { cancel(); <-ended })
			chargeOnce(t, b, s, fault)
			if n := s.charges("16"); n > 1 {
				t.Errorf("16 was charged %d times", n)
			}
		}))
	}
	expire := func(b *mqtest.Broker) { b.Advance(time.Hour) }
	for _, fault := range []func(*mqtest.Broker){
		drop(mqtest.Ack), drop(mqtest.Deliver), rebalance, expire, (*mqtest.Broker).Redeliver, (*mqtest.Broker).DropConnections, (*mqtest.Broker).Restart,
	} {
		check(&billing{}, fault, "")
		check(&billing{crashes: 1}, fault, "")
	}
	check(&billing{notIdempotent: true}, noFault, "")
	check(&billing{notIdempotent: true}, drop(mqtest.Ack), "charged 2 times\n"+story+"17 published, delivered, commit lost, delivered again, offset committed\n")
	check(&billing{notIdempotent: true}, rebalance, "")
	check(&billing{notIdempotent: true}, func(b *mqtest.Broker) {
		b.Publish("orders", "16")
		time.Sleep(time.Second / 2)
		expire(b)
	}, "16 published, delivered, (1h0m0s passed), commit rejected, delivered again, offset committed\n")
	check(&billing{ackFirst: true, crashes: 1}, noFault, "charged 0 times\n"+story+"17 published, delivered, offset committed\n")
}

// The consumer uses the library's default retries and is never restarted, so the same client must
// recover from each fault.
func TestKafkaClientSurvivesFaults(t *testing.T) {
	for _, c := range []struct {
		fault           func(*mqtest.Broker)
		handled, joined int32
		story           string
	}{
		{func(b *mqtest.Broker) { b.Rebalance("billing") }, 1, 2, "17 published, delivered, offset committed"},
		{drop(mqtest.Ack), 1, 1, "17 published, delivered, commit lost, offset committed"},
		{(*mqtest.Broker).Redeliver, 2, 2, "17 published, delivered, commit lost, (redelivery forced), delivered again, offset committed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := mqtest.Kafka(t)
			b.Declare("orders")
			var handled, joined atomic.Int32
			client := kafkaClient(b, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
				kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { joined.Add(1) }))
			defer client.Close()
			go func() {
				for f := client.PollFetches(t.Context()); !f.IsClientClosed() && t.Context().Err() == nil; f = client.PollFetches(t.Context()) {
					handled.Add(int32(f.NumRecords()))
					assert.NoError(t, client.CommitRecords(t.Context(), f.Records()...))
				}
			}()
			b.WaitConsumers("orders", 1)
			c.fault(b)
			b.Publish("orders", "17")
			b.WaitIdle("orders")
			assert.Equal(t, c.handled, handled.Load())
			assert.Equal(t, c.joined, joined.Load())
			assert.Equal(t, c.story, b.Story())
		})
	}
}

func TestJoinGroupWaitsBrieflyForTopicCreation(t *testing.T) {
	for created, want := range map[time.Duration]time.Duration{0: 0, time.Second: time.Second, time.Minute: 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			b := mqtest.Kafka(t)
			client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.Dialer(b.DialContext))
			require.NoError(t, err)
			defer client.Close()
			subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
			join := kmsg.NewPtrJoinGroupRequest()
			join.Group = "g"
			join.SessionTimeoutMillis = 10_000
			join.ProtocolType = "consumer"
			join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: subscription.AppendTo(nil)}}

			began := time.Now()
			took := make(chan time.Duration, 1)
			go func() {
				_, err := join.RequestWith(t.Context(), client)
				assert.NoError(t, err)
				took <- time.Since(began)
			}()
			time.Sleep(created)
			b.Declare("orders")
			assert.InDelta(t, want.Seconds(), (<-took).Seconds(), 0.2)
		})
	}
}

func TestKafkaProducers(t *testing.T) {
	plain := []kgo.Opt{kgo.DisableIdempotentWrite()}
	block := func(b *mqtest.Broker) {
		b.Block()
		time.AfterFunc(time.Second, b.Unblock)
	}
	for _, c := range []struct {
		options []kgo.Opt
		fault   func(*mqtest.Broker)
		stored  int
		story   string
		err     error
		waits   time.Duration
	}{
		{nil, drop(mqtest.Publish), 1, "17 publish lost, published, confirmed", nil, 0},
		{nil, drop(mqtest.Confirm), 1, "17 published, confirmation lost, published again, confirmed", nil, 0},
		{plain, drop(mqtest.Confirm), 2, "17 published, confirmation lost, published again, confirmed", nil, 0},
		{append(plain, kgo.RequiredAcks(kgo.NoAck())), drop(mqtest.Publish), 0, "17 publish lost without confirmation", nil, 0},
		{nil, (*mqtest.Broker).RefusePublish, 0, "17 published, rejected by the broker", kerr.PolicyViolation, 0},
		{nil, block, 1, "17 published, confirmed", nil, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, began := mqtest.Kafka(t), time.Now()
			b.Declare("orders")
			client := kafkaClient(b, c.options...)
			defer client.Close()
			c.fault(b)
			assert.ErrorIs(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("17")}).FirstErr(), c.err)
			synctest.Wait()
			assert.GreaterOrEqual(t, time.Since(began), c.waits)
			assert.Len(t, b.Messages("orders"), c.stored, c.story)
			assert.Equal(t, c.story, b.Story())
		})
	}
}

// This test uses a real port, real time and compression.
func TestKafkaTransactions(t *testing.T) {
	b := mqtest.Kafka(t)
	b.PublishTo("orders", "key", "first")
	c, err := kgo.NewClient(kgo.SeedBrokers(b.URL), kgo.TransactionalID("shop"), kgo.ProducerBatchCompression(kgo.GzipCompression()),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(t, err)
	defer c.Close()
	header := kgo.RecordHeader{Key: "h", Value: make([]byte, 500)}
	for _, body := range []string{"aborted", "committed"} {
		require.NoError(t, c.BeginTransaction())
		require.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(body), Headers: []kgo.RecordHeader{header}}).FirstErr())
		require.NoError(t, c.EndTransaction(t.Context(), body == "committed"))
	}
	var got []*kgo.Record
	for len(got) < 2 {
		got = append(got, c.PollFetches(t.Context()).Records()...)
	}
	b.WaitConsumers("orders", 1)
	assert.Equal(t, []mqtest.Message{
		{Body: "first", Key: "key", Unacknowledged: true}, {Body: "committed", Headers: map[string]string{"h": string(header.Value)}, Unacknowledged: true},
	}, b.Messages("orders"))
	require.NoError(t, c.CommitRecords(t.Context(), got...))
	b.WaitIdle("orders") // the transaction marker is still unconsumed, but must be ignored
	assert.Equal(t, `first published, delivered, offset committed
aborted published, confirmed, transaction aborted
committed published, confirmed, transaction committed, delivered, offset committed`, b.Story())
}
