package kafka

import (
	"math"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
)

const (
	codecZstd        = 4
	firstZstdVersion = 7  // first Produce version that allows zstd (KIP-110)
	noTimestamp      = -1 // marks a record that has no timestamp
)

// checkBatch performs the topic-independent validation of a producer's batch. Like Kafka, it
// decodes every batch, so that an unreadable batch can never stall a consumer.
func (c *connection) checkBatch(b topics.Batch, version int16) (topics.Contents, topics.Status) {
	if status := checkHeader(b, version); status.Code != 0 {
		return topics.Contents{}, status
	}
	var contents topics.Contents
	latest := int64(math.MinInt64)
	err := c.eachRecord(b, func(r records.Record) {
		latest = max(latest, r.Timestamp)
		contents = withRecord(contents, r)
	})
	if err != nil {
		return topics.Contents{}, topics.Refuse(topics.InvalidRecord, "the records of the batch can't be read: %v", err)
	}
	// older versions of the sarama client rely on the broker to set the batch's maximum timestamp
	if latest != b.MaxTimestamp() {
		b.SetMaxTimestamp(latest)
	}
	return contents, topics.Status{}
}

func checkHeader(b topics.Batch, version int16) topics.Status {
	if status := b.Check(); status.Code != 0 {
		return status
	}
	switch {
	case b.Compression() == codecZstd && version < firstZstdVersion:
		return topics.Refuse(topics.UnsupportedCompressionType, "zstd needs Kafka 2.1; set the client's version to that")
	case b.Offset() != 0:
		return topics.Refuse(topics.InvalidRecord, "the batch begins at offset %d; want 0", b.Offset())
	case len(b) > topics.MaxBatchBytes:
		return topics.Refuse(topics.MessageTooLarge, "the batch has %d bytes; the limit is %d", len(b), topics.MaxBatchBytes)
	case !b.Intact():
		return topics.Refuse(topics.CorruptMessage, "the batch has a wrong checksum")
	case b.LogAppendTime():
		return topics.Refuse(topics.InvalidTimestamp, "only the server may set the timestamp type LogAppendTime")
	}
	return topics.Status{}
}

func withRecord(c topics.Contents, r records.Record) topics.Contents {
	c.Keyless = c.Keyless || r.Key == nil
	switch {
	case r.Timestamp == noTimestamp:
	case c.Timed:
		c.Earliest = min(c.Earliest, r.Timestamp)
		c.Latest = max(c.Latest, r.Timestamp)
	default:
		c.Timed = true
		c.Earliest = r.Timestamp
		c.Latest = r.Timestamp
	}
	return c
}
