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

	"quorumlab/internal/testing/testflags"
)

// readPartition reads a partition of the topic named "t" up to the key "end", and formats each record as
// "OFFSET:KEY".
func readPartition(t *testing.T, address string, partition int32) (all []string) {
	from := map[string]map[int32]kgo.Offset{"t": {partition: kgo.NewOffset().AtStart()}}
	c := connect(t, address, kgo.ConsumePartitions(from))
	defer c.Close()
	for {
		r := poll(t, c, 1)[0]
		if string(r.Key) == "end" {
			return all
		}
		all = append(all, fmt.Sprintf("%d:%s", r.Offset, r.Key))
	}
}

func TestCompaction(t *testing.T) {
	testflags.OnlySlow(t)
	address := start(t)
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	created := createTopic(t, connect(t, address), "t", int32(len(codecs)),
		"cleanup.policy", "compact", "segment.ms", "1", "delete.retention.ms", "0")
	require.Zero(t, created.ErrorCode)

	value := []byte(strings.Repeat("value", 99))
	for i, codec := range codecs {
		c := connect(t, address, kgo.ProducerBatchCompression(codec), kgo.ManualFlushing())
		record := func(key string, value []byte) *kgo.Record {
			return &kgo.Record{Partition: int32(i), Key: []byte(key), Value: value}
		}
		for _, r := range []*kgo.Record{record("a", value), record("b", value), record("a", value), record("c", value), record("c", nil)} {
			c.Produce(t.Context(), r, nil)
		}
		require.NoError(t, c.Flush(testContext(t)))
		time.Sleep(5 * time.Millisecond) // wait at least segment.ms, so that the next record starts a new segment
		c.Produce(t.Context(), record("end", value), nil)
		require.NoError(t, c.Flush(testContext(t)))
	}

	ctx := testContext(t)
	for i := range int32(len(codecs)) {
		for len(readPartition(t, address, i)) > 2 && ctx.Err() == nil {
			time.Sleep(100 * time.Millisecond)
		}
		assert.Equal(t, []string{"1:b", "2:a"}, readPartition(t, address, i), "codec %d", i)
	}
}

func TestCompactedTopicRejectsNullKeysAndRecordDeletion(t *testing.T) {
	c := connect(t, start(t))
	createTopic(t, c, "t", 1, "cleanup.policy", "compact")
	assert.ErrorIs(t, c.ProduceSync(testContext(t), kgo.StringRecord("no key")).FirstErr(), kerr.InvalidRecord)

	deleteRecords := func() error {
		topic := kmsg.DeleteRecordsRequestTopic{Topic: "t", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}
		a := send(t, c, &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{topic}})
		return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
	}
	changePolicy := func(op kmsg.IncrementalAlterConfigOp) {
		a := send(t, c, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "cleanup.policy", Op: op, Value: new("delete")}},
		}}})
		require.Zero(t, a.Resources[0].ErrorCode)
	}
	assert.Equal(t, kerr.PolicyViolation, deleteRecords())
	changePolicy(kmsg.IncrementalAlterConfigOpAppend)
	assert.NoError(t, deleteRecords())
	changePolicy(kmsg.IncrementalAlterConfigOpSubtract)
	assert.Equal(t, kerr.PolicyViolation, deleteRecords())
}
