package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file writes and checks the compacted topics in the data directories of release 0.4.

// The first topic is compacted before the last snapshot, and the second after it.
const (
	compactedInSnapshot = "prices"
	compactedInLog      = "stock"
)

var (
	compactionSettings = map[string]string{"cleanup.policy": "compact", "max.compaction.lag.ms": "100", "min.cleanable.dirty.ratio": "0"}
	compactedRecords   = []string{"2 plum=1", "3 apple=2", "4 pear deleted"}
)

// writeCompacted creates a topic, and waits until compaction has dropped some of its records.
func (k kafkaClient) writeCompacted(name string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 3}
	for setting, value := range compactionSettings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting, Value: &value})
	}
	created := k.roundTrip(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}).(*kmsg.CreateTopicsResponse)
	require.Zero(k.t, created.Topics[0].ErrorCode)
	k.produce(kgo.GzipCompression(), keyedRecord(name, "apple", "1"), keyedRecord(name, "pear", "1"), keyedRecord(name, "plum", "1"))
	k.produce(kgo.NoCompression(), keyedRecord(name, "apple", "2"), &kgo.Record{Topic: name, Key: []byte("pear")})
	k.awaitRecords(name, compactedRecords...)
}

// checkCompacted checks the records that survived compaction, and that new records are still
// compacted.
func (k kafkaClient) checkCompacted() {
	for _, topic := range []string{compactedInSnapshot, compactedInLog} {
		assert.Equal(k.t, compactedRecords, k.describeRecords(topic))
		plum := keyedRecord(topic, "plum", "2")
		k.produce(kgo.NoCompression(), plum)
		k.awaitRecords(topic, "3 apple=2", "4 pear deleted", fmt.Sprint(plum.Offset, " plum=2"))
	}
}

func keyedRecord(topic, key, value string) *kgo.Record {
	return &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}
}

// fillerKey identifies records that are written only to start a new segment, because the
// newest segment is never compacted.
const fillerKey = "filler"

func (k kafkaClient) awaitRecords(topic string, want ...string) {
	deadline := time.Now().Add(serveTimeout)
	for !slices.Equal(want, k.describeRecords(topic)) && time.Now().Before(deadline) {
		time.Sleep(200 * time.Millisecond)
		k.produce(kgo.NoCompression(), keyedRecord(topic, fillerKey, "1"))
	}
	require.Equal(k.t, want, k.describeRecords(topic))
}

func (k kafkaClient) describeRecords(topic string) (all []string) {
	for _, r := range k.consume(topic, 0, readUncommitted) {
		switch {
		case string(r.Key) == fillerKey:
		case r.Value == nil:
			all = append(all, fmt.Sprintf("%d %s deleted", r.Offset, r.Key))
		default:
			all = append(all, fmt.Sprintf("%d %s=%s", r.Offset, r.Key, r.Value))
		}
	}
	return all
}

// topicIDs returns the ID of each topic. Clients treat a topic whose ID changes as a new topic.
func (k kafkaClient) topicIDs() map[string]string {
	ids := make(map[string]string)
	for _, topic := range k.roundTrip(&kmsg.MetadataRequest{}).(*kmsg.MetadataResponse).Topics {
		ids[*topic.Topic] = fmt.Sprintf("%x", topic.TopicID)
	}
	return ids
}
