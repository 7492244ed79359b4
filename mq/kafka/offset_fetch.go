package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// offsetFetch returns the committed offsets of one group or, since version 8, of multiple groups.
func (c *connection) offsetFetch(q *kmsg.OffsetFetchRequest, a *kmsg.OffsetFetchResponse) {
	var s steps
	defer s.finish()
	for _, g := range q.Groups {
		fetch := topics.FetchOffsets{Group: g.Group, All: g.Topics == nil, Stable: q.RequireStable}
		for _, t := range g.Topics {
			fetch.Partitions = appendPartitions(fetch.Partitions, t.Topic, t.Partitions)
		}
		then(&s, c, fetch, func(committed []topics.Committed) {
			out := kmsg.OffsetFetchResponseGroup{Group: g.Group}
			for _, t := range byTopic(committed) {
				converted := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					converted.Partitions = append(converted.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
				}
				out.Topics = append(out.Topics, converted)
			}
			a.Groups = append(a.Groups, out)
		})
	}
	if q.Version < 8 {
		fetch := topics.FetchOffsets{Group: q.Group, All: q.Topics == nil && q.Version >= 2, Stable: q.RequireStable}
		for _, t := range q.Topics {
			fetch.Partitions = appendPartitions(fetch.Partitions, t.Topic, t.Partitions)
		}
		a.Topics = byTopic(execute(c, fetch))
	}
}

func appendPartitions(list []topics.Partition, topic string, indexes []int32) []topics.Partition {
	for _, i := range indexes {
		list = append(list, topics.Partition{Topic: topic, Index: i})
	}
	return list
}

func byTopic(committed []topics.Committed) (all []kmsg.OffsetFetchResponseTopic) {
	for i, o := range committed {
		if i == 0 || o.Topic != committed[i-1].Topic {
			all = append(all, kmsg.OffsetFetchResponseTopic{Topic: o.Topic})
		}
		last := &all[len(all)-1]
		last.Partitions = append(last.Partitions, kmsg.OffsetFetchResponseTopicPartition{
			Partition: o.Index, Offset: o.Offset.Offset, LeaderEpoch: o.LeaderEpoch, Metadata: &o.Metadata, ErrorCode: int16(o.Code),
		})
	}
	return all
}
