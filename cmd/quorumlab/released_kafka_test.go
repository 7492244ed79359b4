package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file writes and checks the Kafka topics in the data directories of release 0.3.

// Isolation levels, as numbered in the Kafka protocol.
const (
	readUncommitted = 0
	readCommitted   = 1
)

var (
	eventSettings = map[string]string{"retention.ms": "-1", "max.message.bytes": "2000000"}
	codecs        = []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
)

// event returns the nth record for a partition of the "events" topic.
func event(partition int32, n int) *kgo.Record {
	return &kgo.Record{
		Topic:     "events",
		Partition: partition,
		Key:       fmt.Append(nil, "key ", n),
		Value:     []byte(padded(n, 200)),
		Headers:   []kgo.RecordHeader{{Key: "partition", Value: fmt.Append(nil, partition)}},
		Timestamp: time.UnixMilli(1_700_000_000_000 + int64(n)),
	}
}

// writeTopics writes the data that will end up in the snapshot. It leaves one transaction open,
// and returns that transaction's producer.
func (k kafkaClient) writeTopics() *kmsg.InitProducerIDResponse {
	events := kmsg.CreateTopicsRequestTopic{Topic: "events", NumPartitions: 2, ReplicationFactor: 3}
	for name, value := range eventSettings {
		events.Configs = append(events.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	create := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{events}}
	for _, name := range []string{"payments", "archive", "mirror"} {
		create.Topics = append(create.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 3})
	}
	for _, topic := range k.roundTrip(create).(*kmsg.CreateTopicsResponse).Topics {
		require.Zero(k.t, topic.ErrorCode, topic.Topic)
	}
	k.produceEvents(0)
	k.commitOffset(0, 4)

	for _, name := range []string{"committed", "aborted"} {
		p := k.initProducer(name)
		k.producePayment(name, p.ProducerID, p.ProducerEpoch, 0, name)
		require.Zero(k.t, k.endTransaction(name, p.ProducerID, p.ProducerEpoch, name == "committed"))
	}
	open := k.initProducer("open")
	k.producePayment("open", open.ProducerID, open.ProducerEpoch, 0, "open 1")
	pending := k.roundTrip(&kmsg.TxnOffsetCommitRequest{
		TransactionalID: "open", ProducerID: open.ProducerID, ProducerEpoch: open.ProducerEpoch, Group: "ledger", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "events", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1}}}},
	}).(*kmsg.TxnOffsetCommitResponse)
	require.Zero(k.t, pending.Topics[0].Partitions[0].ErrorCode)

	var archive []*kgo.Record
	for n := range backlogLength {
		archive = append(archive, &kgo.Record{Topic: "archive", Value: []byte(padded(n, 10_000))})
	}
	k.produce(kgo.NoCompression(), archive...)
	return open
}

// extendTopics writes the data that will end up in the log after the snapshot.
func (k kafkaClient) extendTopics(open *kmsg.InitProducerIDResponse) {
	k.produceEvents(len(codecs))
	k.commitOffset(1, 8)
	k.producePayment("open", open.ProducerID, open.ProducerEpoch, 1, "open 2")
	deleted := k.roundTrip(&kmsg.DeleteRecordsRequest{
		Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "events", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: 1, Offset: 3}}}},
	}).(*kmsg.DeleteRecordsResponse)
	require.Zero(k.t, deleted.Topics[0].Partitions[0].ErrorCode)
}

// checkTopics checks the data written by writeTopics and extendTopics, except for the
// transactions.
func (k kafkaClient) checkTopics() {
	for partition, first := range map[int32]int{0: 0, 1: 3} {
		records := k.consume("events", partition, readUncommitted)
		require.Len(k.t, records, 2*len(codecs)-first)
		for i, got := range records {
			want := event(partition, first+i)
			assert.Equal(k.t,
				[]any{int64(first + i), want.Key, want.Value, want.Headers, want.Timestamp.UnixMilli()},
				[]any{got.Offset, got.Key, got.Value, got.Headers, got.Timestamp.UnixMilli()})
		}
	}
	checkBacklog(k.t, k.values("archive", readUncommitted))
	assert.Equal(k.t, map[int32]string{0: "4 by billing", 1: "8 by billing"}, k.offsets("billing"))

	described := k.roundTrip(&kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "events"}},
	}).(*kmsg.DescribeConfigsResponse)
	settings := make(map[string]string)
	for _, c := range described.Resources[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			settings[c.Name] = *c.Value
		}
	}
	assert.Equal(k.t, eventSettings, settings)
}

// finishTransaction continues the open transaction with its next sequence number, and commits it.
func (k kafkaClient) finishTransaction() {
	require.Equal(k.t, []string{"committed", "aborted", "open 1", "open 2"}, k.values("payments", readUncommitted))
	assert.Equal(k.t, []string{"committed"}, k.values("payments", readCommitted))
	assert.Empty(k.t, k.offsets("ledger"))

	open := k.consume("payments", 0, readUncommitted)[2]
	k.producePayment("open", open.ProducerID, open.ProducerEpoch, 1, "open 2") // a duplicate, which must not be stored
	k.producePayment("open", open.ProducerID, open.ProducerEpoch, 2, "open 3")
	require.Zero(k.t, k.endTransaction("open", open.ProducerID, open.ProducerEpoch, true))
	assert.Equal(k.t, []string{"committed", "open 1", "open 2", "open 3"}, k.values("payments", readCommitted))
	assert.Equal(k.t, map[int32]string{0: "2"}, k.offsets("ledger"))
}

// checkTransactionTimedOut requires that the open transaction has been aborted.
func (k kafkaClient) checkTransactionTimedOut() {
	ended := func() bool { return k.end("payments", 0, readCommitted) == k.end("payments", 0, readUncommitted) }
	require.Eventually(k.t, ended, serveTimeout, 10*time.Millisecond)
	assert.Equal(k.t, []string{"committed", "aborted", "open 1", "open 2"}, k.values("payments", readUncommitted))
	assert.Equal(k.t, []string{"committed"}, k.values("payments", readCommitted))
	assert.Empty(k.t, k.offsets("ledger"))
}

// kafkaClient sends individual requests, and creates separate clients to produce and consume.
type kafkaClient struct {
	t       *testing.T
	ctx     context.Context
	address string
	client  *kgo.Client
}

func (p *serveProcess) dialKafka() kafkaClient {
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*serveTimeout)
	p.t.Cleanup(cancel)
	k := kafkaClient{t: p.t, ctx: ctx, address: p.address("Kafka")}
	k.client = k.open()
	p.t.Cleanup(k.client.Close)
	return k
}

func (k kafkaClient) open(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(k.address), kgo.MetadataMinAge(100*time.Millisecond))...)
	require.NoError(k.t, err)
	return client
}

func (k kafkaClient) roundTrip(request kmsg.Request) kmsg.Response {
	k.t.Helper()
	response, err := k.client.Request(k.ctx, request)
	require.NoError(k.t, err)
	return response
}

func (k kafkaClient) produce(codec kgo.CompressionCodec, records ...*kgo.Record) {
	client := k.open(kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	require.NoError(k.t, client.ProduceSync(k.ctx, records...).FirstErr())
}

// produceEvents writes an event with each codec to both partitions.
func (k kafkaClient) produceEvents(first int) {
	for i, codec := range codecs {
		k.produce(codec, event(0, first+i), event(1, first+i))
	}
}

// consume returns all records of a partition.
func (k kafkaClient) consume(topic string, partition int32, isolation int8) (records []*kgo.Record) {
	level := kgo.ReadUncommitted()
	if isolation == readCommitted {
		level = kgo.ReadCommitted()
	}
	start := map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}
	client := k.open(kgo.ConsumePartitions(start), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords())
	defer client.Close()
	end := k.end(topic, partition, isolation)
	for next := int64(0); next < end; {
		fetches := client.PollFetches(k.ctx)
		require.NoError(k.t, fetches.Err())
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records
}

// values returns the values of all records in a topic's first partition.
func (k kafkaClient) values(topic string, isolation int8) (all []string) {
	for _, r := range k.consume(topic, 0, isolation) {
		all = append(all, string(r.Value))
	}
	return all
}

// end returns the offset after the last record that a consumer may read.
func (k kafkaClient) end(topic string, partition int32, isolation int8) int64 {
	const latest = -1
	wanted := kmsg.ListOffsetsRequestTopicPartition{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: latest}
	listed := k.roundTrip(&kmsg.ListOffsetsRequest{
		ReplicaID: -1, IsolationLevel: isolation,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}},
	}).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	require.Zero(k.t, listed.ErrorCode)
	return listed.Offset
}

// commitOffset commits the "billing" group's offset for a partition of the "events" topic.
func (k kafkaClient) commitOffset(partition int32, offset int64) {
	commit := kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: offset, LeaderEpoch: -1, Metadata: new(" by billing")}
	response := k.roundTrip(&kmsg.OffsetCommitRequest{
		Group: "billing", Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "events", Partitions: []kmsg.OffsetCommitRequestTopicPartition{commit}}},
	}).(*kmsg.OffsetCommitResponse)
	require.Zero(k.t, response.Topics[0].Partitions[0].ErrorCode)
}

// offsets returns the committed offsets of a group with their metadata, by partition.
func (k kafkaClient) offsets(group string) map[int32]string {
	found := make(map[int32]string)
	for _, topic := range k.roundTrip(&kmsg.OffsetFetchRequest{Group: group}).(*kmsg.OffsetFetchResponse).Topics {
		for _, p := range topic.Partitions {
			found[p.Partition] = fmt.Sprint(p.Offset)
			if p.Metadata != nil {
				found[p.Partition] += *p.Metadata
			}
		}
	}
	return found
}

func (k kafkaClient) initProducer(transaction string) *kmsg.InitProducerIDResponse {
	response := k.roundTrip(&kmsg.InitProducerIDRequest{
		TransactionalID: &transaction, TransactionTimeoutMillis: 15 * 60_000, ProducerID: -1, ProducerEpoch: -1,
	}).(*kmsg.InitProducerIDResponse)
	require.Zero(k.t, response.ErrorCode)
	return response
}

// producePayment produces a transactional record. It builds the batch manually, because a kgo
// client cannot continue another client's transaction.
func (k kafkaClient) producePayment(transaction string, id int64, epoch int16, sequence int32, value string) {
	const transactional = 0x10
	record := kmsg.Record{Value: []byte(value)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	batch := (&kmsg.RecordBatch{
		Magic: 2, Attributes: transactional, ProducerID: id, ProducerEpoch: epoch, FirstSequence: sequence,
		NumRecords: 1, Records: record.AppendTo(nil),
	}).AppendTo(nil)
	// The length and checksum fields each cover the bytes that follow them.
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch[12:])))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	response := k.roundTrip(&kmsg.ProduceRequest{
		TransactionID: &transaction, Acks: -1, TimeoutMillis: 60_000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "payments", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}},
	}).(*kmsg.ProduceResponse)
	require.Zero(k.t, response.Topics[0].Partitions[0].ErrorCode, value)
}

func (k kafkaClient) endTransaction(transaction string, id int64, epoch int16, commit bool) (errorCode int16) {
	request := &kmsg.EndTxnRequest{TransactionalID: transaction, ProducerID: id, ProducerEpoch: epoch, Commit: commit}
	return k.roundTrip(request).(*kmsg.EndTxnResponse).ErrorCode
}
