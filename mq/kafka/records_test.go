package kafka_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func listOffset(t *testing.T, c *kgo.Client, timestamp int64) (offset, found int64) {
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: timestamp}}}}
	p := send(t, c, q).Topics[0].Partitions[0]
	require.Zero(t, p.ErrorCode)
	return p.Offset, p.Timestamp
}

func TestOffsetLookupByTimestampWithEachCodec(t *testing.T) {
	for number, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		c := connect(t, start(t), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing())
		createTopic(t, c, "t", 1)
		c.AddConsumeTopics("t")
		value, headers := []byte(strings.Repeat("value", 99)), []kgo.RecordHeader{{Key: "h", Value: []byte("x")}}
		for _, batch := range [][]int64{{1000, 5000, 2000}, {3000, 6000}} {
			for _, ms := range batch {
				c.Produce(t.Context(), &kgo.Record{Key: fmt.Append(nil, ms), Value: value, Headers: headers, Timestamp: time.UnixMilli(ms)}, nil)
			}
			require.NoError(t, c.Flush(testContext(t)))
		}
		r := poll(t, c, 5)[2]
		assert.Equal(t, []any{"2000", value, headers, int64(2000), uint8(number)}, []any{string(r.Key), r.Value, r.Headers, r.Timestamp.UnixMilli(), r.Attrs.CompressionType()})
		check := func(want map[int64][2]int64) {
			for timestamp, want := range want {
				offset, found := listOffset(t, c, timestamp)
				assert.Equal(t, want, [2]int64{offset, found}, "codec %d, time %d", number, timestamp)
			}
		}
		check(map[int64][2]int64{-3: {4, 6000}, -2: {0, -1}, -1: {5, -1}, 0: {0, 1000}, 2000: {1, 5000}, 5001: {4, 6000}, 6001: {-1, -1}})
		send(t, c, &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 2}}}}})
		check(map[int64][2]int64{-2: {2, -1}, 0: {2, 2000}, 2500: {3, 3000}})
	}
}

func TestMissingMaxTimestampIsFilledIn(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	createTopic(t, c, "t", 1)
	c.AddConsumeTopics("t") // only after creating the topic, or the client could cache it as missing
	b := oneRecord()
	b.SetMaxTimestamp(-1)
	require.Zero(t, dial(t, address).produce(b).ErrorCode)
	_, found := listOffset(t, c, 1)
	assert.EqualValues(t, 1000, found)
	poll(t, c, 1) // fails unless the checksum was updated
}

func TestLogAppendTime(t *testing.T) {
	c := connect(t, start(t))
	createTopic(t, c, "t", 1, "message.timestamp.type", "LogAppendTime")
	c.AddConsumeTopics("t")
	before := time.Now().Truncate(time.Millisecond)
	require.NoError(t, c.ProduceSync(testContext(t), &kgo.Record{Timestamp: time.UnixMilli(1)}).FirstErr())
	assert.WithinRange(t, poll(t, c, 1)[0].Timestamp, before.Add(-time.Millisecond), time.Now())
}

func TestLongPollReturnsOnNextBatch(t *testing.T) {
	address := start(t)
	producer := connect(t, address)
	produce(t, producer, "first")
	c := connect(t, address, kgo.ConsumeTopics("t"), kgo.FetchMaxWait(9*time.Minute))
	poll(t, c, 1)
	produce(t, producer, "second")
	assert.Equal(t, []string{"second"}, values(poll(t, c, 1)))
}

func TestTopicAdministration(t *testing.T) {
	c := connect(t, start(t))
	code := func(a kmsg.CreateTopicsResponseTopic) error { return kerr.ErrorForCode(a.ErrorCode) }
	require.NoError(t, code(createTopic(t, c, "t", 2, "retention.ms", "5000")))
	assert.Equal(t, kerr.TopicAlreadyExists, code(createTopic(t, c, "t", 2)))
	assert.Equal(t, kerr.InvalidTopicException, code(createTopic(t, c, "a b", 1)))
	assert.Equal(t, kerr.InvalidPartitions, code(createTopic(t, c, "u", 0)))
	assert.Equal(t, kerr.InvalidPartitions, code(createTopic(t, c, "u", 9999)))
	assert.Equal(t, kerr.InvalidConfig, code(createTopic(t, c, "u", 1, "retention.ms", "soon")))
	assert.Equal(t, kerr.InvalidConfig, code(createTopic(t, c, "u", 1, "cleanup.policy", "compact,tidy")))
	assert.Equal(t, kerr.InvalidConfig, code(createTopic(t, c, "u", 1, "min.compaction.lag.ms", "2", "max.compaction.lag.ms", "1")))

	send(t, c, &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 3}}})
	assert.Len(t, send(t, c, kmsg.NewPtrMetadataRequest()).Topics[0].Partitions, 3)

	settings := func() (all []string) {
		r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", ConfigNames: []string{"retention.bytes", "retention.ms"}}
		for _, s := range send(t, c, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{r}}).Resources[0].Configs {
			all = append(all, *s.Value)
		}
		return all
	}
	send(t, c, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.bytes", Value: new("7")}},
	}}})
	assert.Equal(t, []string{"7", "5000"}, settings())
	send(t, c, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}}})
	assert.Equal(t, []string{"-1", "604800000"}, settings())

	assert.Zero(t, send(t, c, &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}}).Topics[0].ErrorCode)
	assert.Empty(t, send(t, c, kmsg.NewPtrMetadataRequest()).Topics)
}
