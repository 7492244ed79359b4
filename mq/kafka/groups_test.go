package kafka_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// requestVersions lists the request versions to test: the latest, those before KIP-890, and those of
// the first Kafka release with transactions.
var requestVersions = map[string]kgo.Opt{
	"current": kgo.MaxVersions(kversion.Stable()),
	"3.0":     kgo.MaxVersions(withoutFeatures(kversion.V3_0_0())),
	"0.11":    kgo.MaxVersions(kversion.V0_11_0()),
}

// withoutFeatures prevents a client from discovering that the broker supports KIP-890. Before
// release 1.21.4, franz-go would follow KIP-890 even with older request versions.
func withoutFeatures(v *kversion.Versions) *kversion.Versions {
	v.SetMaxKeyVersion(kmsg.ApiVersions.Int16(), 2)
	return v
}

func TestGroupResumesFromCommittedOffset(t *testing.T) {
	for name, versions := range requestVersions {
		t.Run(name, func(t *testing.T) {
			address := start(t)
			admin := connect(t, address, versions)
			produce(t, admin, "a", "b")
			deleteGroup := func() error {
				return kerr.ErrorForCode(send(t, connect(t, address), &kmsg.DeleteGroupsRequest{Groups: []string{"g"}}).Groups[0].ErrorCode)
			}
			for _, want := range []string{"a", "b"} {
				c := connect(t, address, versions, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
				records := poll(t, c, 1)
				assert.Equal(t, []string{want}, values(records))
				require.NoError(t, c.CommitRecords(testContext(t), records...))
				assert.Equal(t, "Stable", send(t, admin, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).Groups[0].State)
				assert.Equal(t, kerr.NonEmptyGroup, deleteGroup())
				c.Close()
			}
			assert.Len(t, send(t, admin, new(kmsg.ListGroupsRequest)).Groups, 1)
			assert.NoError(t, deleteGroup())
		})
	}
}

func TestCooperativeRebalance(t *testing.T) {
	address := start(t)
	createTopic(t, connect(t, address), "t", 4)
	var revoked atomic.Int64
	join := func() chan int {
		assigned := make(chan int, 9)
		connect(t, address, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.HeartbeatInterval(20*time.Millisecond),
			kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, p map[string][]int32) { revoked.Add(int64(len(p["t"]))) }),
			kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
				if len(p["t"]) > 0 {
					assigned <- len(p["t"])
				}
			}))
		return assigned
	}
	assert.Equal(t, 4, <-join())
	assert.Equal(t, 2, <-join())
	assert.EqualValues(t, 2, revoked.Load(), "the first member must keep its other two partitions")
}

func TestTransactions(t *testing.T) {
	for name, versions := range requestVersions {
		t.Run(name, func(t *testing.T) {
			address := start(t)
			p := connect(t, address, versions, kgo.TransactionalID("x"))
			for _, value := range []string{"first", "aborted", "second"} {
				require.NoError(t, p.BeginTransaction())
				produce(t, p, value)
				require.NoError(t, p.EndTransaction(testContext(t), value != "aborted"))
			}
			_, epoch, err := p.ProducerID(testContext(t))
			require.NoError(t, err)
			assert.Equal(t, name == "current", epoch == 3, "the epoch must be bumped with each transaction if and only if KIP-890 is in use")

			require.NoError(t, p.BeginTransaction())
			produce(t, p, "zombie")
			successor := connect(t, address, versions, kgo.TransactionalID("x"))
			require.NoError(t, successor.BeginTransaction())
			produce(t, successor, "third")
			assert.Error(t, p.EndTransaction(testContext(t), kgo.TryCommit))
			require.NoError(t, successor.EndTransaction(testContext(t), kgo.TryCommit))

			committed := connect(t, address, versions, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			assert.Equal(t, []string{"first", "second", "third"}, values(poll(t, committed, 3)))
			assert.Equal(t, []string{"first", "aborted", "second", "zombie"}, values(poll(t, connect(t, address, kgo.ConsumeTopics("t")), 4)))
		})
	}
}

func TestConsumerOffsetsTopicExposesCommits(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	createTopic(t, c, "t", 1)
	commit := func(offset int64) { // commits without joining the group
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Group, q.Topics = "g", []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
		require.Zero(t, send(t, c, q).Topics[0].Partitions[0].ErrorCode)
	}
	commit(5)
	monitor := connect(t, address, kgo.ConsumeTopics("__consumer_offsets"))
	expect := func(offset int64) {
		var key kmsg.OffsetCommitKey
		var value kmsg.OffsetCommitValue
		r := poll(t, monitor, 1)[0]
		require.NoError(t, key.ReadFrom(r.Key))
		require.NoError(t, value.ReadFrom(r.Value))
		assert.Equal(t, []any{"g", "t", offset}, []any{key.Group, key.Topic, value.Offset})
	}
	expect(5)
	commit(7)
	expect(7)
	send(t, c, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
	assert.Nil(t, poll(t, monitor, 1)[0].Value)
	assert.ErrorIs(t, c.ProduceSync(testContext(t), &kgo.Record{Topic: "__consumer_offsets"}).FirstErr(), kerr.InvalidTopicException)
}

// Clients keep their IDs when a developer deletes the data directory and restarts the server, so
// the new cluster must not issue the same IDs again.
func TestNewClusterDoesNotReuseIDs(t *testing.T) {
	ids := func() (producer int64, member string) {
		c := connect(t, start(t))
		join := &kmsg.JoinGroupRequest{Group: "g", SessionTimeoutMillis: 10_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}
		return send(t, c, kmsg.NewPtrInitProducerIDRequest()).ProducerID, send(t, c, join).MemberID
	}
	oldProducer, oldMember := ids()
	time.Sleep(20 * time.Millisecond) // longer than the coarsest clock resolution
	producer, member := ids()
	assert.NotEqual(t, oldProducer, producer)
	assert.NotEqual(t, oldMember, member)
}
