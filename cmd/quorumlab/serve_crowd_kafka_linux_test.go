package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
)

// kafkaSocket is a Kafka client that never retries. All its requests use the topic "t".
type kafkaSocket struct{ net.Conn }

func (c crowd) dialKafka() kafkaSocket { return kafkaSocket{c.socket("Kafka")} }

// roundTrip sends q and decodes the response into a. The request version must not use tagged
// fields.
func (k kafkaSocket) roundTrip(q kmsg.Request, a kmsg.Response) error {
	if _, err := k.Write(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1)); err != nil {
		return err
	}
	var length uint32
	if err := binary.Read(k, binary.BigEndian, &length); err != nil {
		return err
	}
	frame := make([]byte, length)
	if _, err := io.ReadFull(k, frame); err != nil {
		return err
	}
	a.SetVersion(q.GetVersion())
	return a.ReadFrom(frame[4:])
}

func (k kafkaSocket) produce(partition int32, batch []byte) error {
	t := kmsg.ProduceRequestTopic{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}}
	q := kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: int32(crowdTimeout.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{t}}
	var a kmsg.ProduceResponse
	if err := k.roundTrip(&q, &a); err != nil {
		return err
	}
	return checkResponse(nil, "error code", a.Topics[0].Partitions[0].ErrorCode, 0)
}

// fetch reads the partitions from the beginning, using the Java client's size limits, and
// expects want bytes in total.
func (k kafkaSocket) fetch(partitions int32, want int) error {
	t := kmsg.FetchRequestTopic{Topic: "t"}
	for i := range partitions {
		t.Partitions = append(t.Partitions, kmsg.FetchRequestTopicPartition{Partition: i, PartitionMaxBytes: 1 << 20})
	}
	q := kmsg.FetchRequest{Version: 4, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{t}}
	var a kmsg.FetchResponse
	if err := k.roundTrip(&q, &a); err != nil {
		return err
	}
	got := 0
	for _, p := range a.Topics[0].Partitions {
		got += len(p.RecordBatches)
	}
	return checkResponse(nil, "bytes", got, want)
}

// listOffsets looks up the timestamp in each partition, and expects every offset to be zero.
func (k kafkaSocket) listOffsets(partitions int32, timestamp int64) error {
	t := kmsg.ListOffsetsRequestTopic{Topic: "t"}
	for i := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: i, Timestamp: timestamp})
	}
	var a kmsg.ListOffsetsResponse
	if err := k.roundTrip(&kmsg.ListOffsetsRequest{Version: 1, Topics: []kmsg.ListOffsetsRequestTopic{t}}, &a); err != nil {
		return err
	}
	err := checkResponse(nil, "partitions", len(a.Topics[0].Partitions), int(partitions))
	for _, p := range a.Topics[0].Partitions {
		err = checkResponse(err, fmt.Sprint("offset of partition ", p.Partition), p.Offset, 0)
	}
	return err
}

// createTopic creates the topic "t", and writes the same batches to each partition.
func (c crowd) createTopic(partitions int32, batches ...[]byte) {
	k := c.dialKafka()
	t := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: partitions, ReplicationFactor: 1}
	t.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "max.message.bytes", Value: new("16000000")}}
	var a kmsg.CreateTopicsResponse
	require.NoError(c.t, k.roundTrip(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: 60_000}, &a))
	require.Zero(c.t, a.Topics[0].ErrorCode)
	for i := range partitions {
		for _, batch := range batches {
			require.NoError(c.t, k.produce(i, batch))
		}
	}
}

func plainBatch(value []byte) topics.Batch {
	return topics.NewBatch(topics.NoProducer, -1, false, 1, topics.Record{Value: value})
}

// compressedBatch returns a small batch that decompresses to a 15 MB record.
func (c crowd) compressedBatch(codec int) topics.Batch {
	var b kmsg.RecordBatch
	require.NoError(c.t, b.ReadFrom(plainBatch(bytes.Repeat([]byte(`{"status":"ok"}`), 1e6))))
	payload, err := records.Codecs{}.Compress(codec, b.Records)
	require.NoError(c.t, err)
	b.Length += int32(len(payload) - len(b.Records))
	b.Records = payload
	b.Attributes = int16(codec)
	batch := topics.Batch(b.AppendTo(nil))
	batch.SetMaxTimestamp(1) // also recomputes the checksum
	return batch
}

func (c crowd) requestKafka(request func(kafkaSocket) error) {
	c.concurrently(func(string) func() error {
		k := c.dialKafka()
		return func() error { return request(k) }
	})
}

func (c crowd) produceKafka()        { c.produceValues(longBody) }
func (c crowd) produceLongestKafka() { c.produceValues(15_900_000) }

func (c crowd) produceValues(length int) {
	c.createTopic(1)
	batch := plainBatch(randomBytes(length))
	c.requestKafka(func(k kafkaSocket) error { return k.produce(0, batch) })
}

func (c crowd) produceCompressed() {
	c.createTopic(1)
	for codec := 1; codec <= 4; codec++ {
		batch := c.compressedBatch(codec)
		c.requestKafka(func(k kafkaSocket) error { return k.produce(0, batch) })
	}
}

func (c crowd) fetchKafka() {
	batch := plainBatch(randomBytes(250_000))
	c.createTopic(4, batch, batch, batch, batch, batch)
	c.requestKafka(func(k kafkaSocket) error { return k.fetch(4, 4*4*len(batch)) })
}

func (c crowd) fetchLongBatch() {
	batch := plainBatch(randomBytes(2 * longBody))
	c.createTopic(1, batch)
	c.requestKafka(func(k kafkaSocket) error { return k.fetch(1, len(batch)) })
}

func (c crowd) findOffsetByTime() {
	c.createTopic(2)
	k := c.dialKafka()
	require.NoError(c.t, k.produce(0, plainBatch(randomBytes(longBody))))
	require.NoError(c.t, k.produce(1, c.compressedBatch(1)))
	c.requestKafka(func(k kafkaSocket) error { return k.listOffsets(2, 1) })
}

func (c crowd) listPartitions() {
	c.createTopic(topics.MaxPartitions)
	c.requestKafka(func(k kafkaSocket) error {
		var a kmsg.MetadataResponse
		if err := k.roundTrip(&kmsg.MetadataRequest{}, &a); err != nil {
			return err
		}
		return checkResponse(nil, "partitions", len(a.Topics[0].Partitions), topics.MaxPartitions)
	})
}

func (c crowd) requestManyPartitions() {
	const partitions, earliest = 3000, -2
	c.createTopic(partitions)
	c.requestKafka(func(k kafkaSocket) error { return k.listOffsets(partitions, earliest) })
	c.requestKafka(func(k kafkaSocket) error { return k.fetch(partitions, 0) })
}
