package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
)

// These timestamps have special meanings in a ListOffsets request.
const (
	latestOffset     = -1
	earliestOffset   = -2
	highestTimestamp = -3 // KIP-734
)

func (c *connection) listOffsets(q *kmsg.ListOffsetsRequest, a *kmsg.ListOffsetsResponse) {
	var s steps
	defer s.finish()
	for _, t := range q.Topics {
		outs := make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		a.Topics = append(a.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: outs})
		for i, p := range t.Partitions {
			find := topics.FindOffset{Partition: topics.Partition{Topic: t.Topic, Index: p.Partition}, Committed: q.IsolationLevel == 1, Timestamp: -1}
			then(&s, c, find, func(found topics.FoundOffset) {
				out := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Timestamp: -1, Offset: -1}
				switch {
				case found.Code != 0:
				case p.CurrentLeaderEpoch > onlyEpoch:
					found.Code = topics.UnknownLeaderEpoch
				case p.Timestamp == earliestOffset:
					out.Offset = found.Start
				case p.Timestamp == latestOffset && find.Committed:
					out.Offset = found.Stable
				case p.Timestamp == latestOffset:
					out.Offset = found.End
				case p.Timestamp == highestTimestamp:
					out.Offset, out.Timestamp, found.Code = c.offsetOfHighestTimestamp(find)
				case p.Timestamp < 0:
					found.Code = topics.UnsupportedVersion
				default:
					find.Timestamp = p.Timestamp
					out.Offset, out.Timestamp, found.Code = c.offsetAtTime(find)
				}
				out.ErrorCode = int16(found.Code)
				if out.Offset < 0 {
					out.LeaderEpoch = -1
				}
				outs[i] = out
			})
		}
	}
}

// offsetOfHighestTimestamp returns the offset and timestamp of the first record that has the
// highest timestamp, or -1 if there is no such record.
func (c *connection) offsetOfHighestTimestamp(find topics.FindOffset) (offset, timestamp int64, _ topics.Code) {
	highest := find
	highest.Highest = true
	memory := c.share.Work.Reserve()
	found := c.findBatch(highest, &memory)
	memory.Release() // only the batch header is needed
	if found.Batch == nil {
		return -1, -1, found.Code
	}
	find.Timestamp = found.Batch.MaxTimestamp()
	find.From = found.Batch.Offset()
	return c.offsetAtTime(find)
}

// offsetAtTime returns the offset and timestamp of the first record whose timestamp is at least
// find.Timestamp, or -1 if there is none. Each lookup returns an entire batch, so partitions are
// queried sequentially.
func (c *connection) offsetAtTime(find topics.FindOffset) (offset, timestamp int64, _ topics.Code) {
	memory := c.share.Work.Reserve()
	defer memory.Release()
	for offset, timestamp = -1, -1; offset < 0; {
		found := c.findBatch(find, &memory)
		if found.Batch == nil {
			return -1, -1, found.Code
		}
		err := c.eachRecord(found.Batch, func(r records.Record) {
			if offset < 0 && r.Offset >= found.Start && r.Timestamp >= find.Timestamp {
				offset, timestamp = r.Offset, r.Timestamp
			}
		})
		if err != nil {
			return -1, -1, topics.CorruptMessage
		}
		// if nothing matched, the matching record has been deleted, so continue with the next batch
		find.From = found.Batch.End()
	}
	return offset, timestamp, 0
}
