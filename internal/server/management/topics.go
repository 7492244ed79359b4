package management

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

func (r *request) readTopics() (v topicview.View, err error) {
	if err := r.usage.awaitMemory(topicsBytes); err != nil {
		return v, err
	}
	err = r.Queue.Inspect(func(m *mq.Machine, _ broker.Status) { v = topicview.Of(m) })
	return v, err
}

// topicObjects returns the Kafka topics and consumer groups to display on the management page.
func topicObjects(v topicview.View) (all, groups []object) {
	all, groups = []object{}, []object{}
	for _, t := range v.Topics {
		var offsets int64
		for _, p := range t.Partitions {
			offsets += p.End - p.Start
		}
		all = append(all, object{"name": t.Name, "partitions": len(t.Partitions), "records": offsets})
	}
	for _, g := range v.Groups {
		if g.Readings == nil {
			g.Readings = []topicview.Reading{{}}
		}
		for _, reading := range g.Readings {
			var lag int64
			for _, n := range reading.Lags {
				lag += n
			}
			groups = append(groups, object{"name": g.Name, "topic": reading.Topic, "state": g.Phase.String(), "members": len(g.Members), "lag": lag})
		}
	}
	return all, groups
}

// topicMetrics adds the metrics for Kafka topics and consumer groups, using the same names as
// kafka_exporter.
func topicMetrics(e *exposition, v topicview.View) {
	partitions := func(value func(topics.Bounds) int64) {
		for _, t := range v.Topics {
			for i, p := range t.Partitions {
				e.sample(value(p), "topic", t.Name, "partition", strconv.Itoa(i))
			}
		}
	}
	groups := func(values func(topicview.Reading) []int64) {
		for _, g := range v.Groups {
			for _, r := range g.Readings {
				for i, value := range values(r) {
					e.sample(value, "consumergroup", g.Name, "topic", r.Topic, "partition", strconv.Itoa(i))
				}
			}
		}
	}
	e.family("kafka_topic_partition_oldest_offset", "Oldest offset in the partition.")
	partitions(func(p topics.Bounds) int64 { return p.Start })
	e.family("kafka_topic_partition_current_offset", "Offset after the last record in the partition.")
	partitions(func(p topics.Bounds) int64 { return p.End })
	e.family("kafka_consumergroup_current_offset", "Committed offset of the consumer group, or -1 if there is none.")
	groups(func(r topicview.Reading) []int64 { return r.Offsets })
	e.family("kafka_consumergroup_lag", "Lag of the consumer group, measured from the oldest offset if none is committed.")
	groups(func(r topicview.Reading) []int64 { return r.Lags })
	e.family("kafka_consumergroup_members", "Number of members in the consumer group.")
	for _, g := range v.Groups {
		e.sample(len(g.Members), "consumergroup", g.Name)
	}
}

// withTopic wraps a handler so that it receives the topic named in the URL query.
func withTopic(handle func(*request, topics.TopicState) (any, error)) func(*request) (any, error) {
	return func(r *request) (any, error) {
		var t topics.TopicState
		err := r.Queue.Inspect(func(m *mq.Machine, _ broker.Status) {
			t = topicview.Read(m, topics.DescribeTopics{Topics: []string{r.http.URL.Query().Get("name")}})[0]
		})
		if t.Partitions == nil {
			return nil, cmp.Or(err, error(failure{http.StatusNotFound, "not_found", "The topic doesn't exist."}))
		}
		return handle(r, t)
	}
}

// peekTopic returns a preview of a topic's latest records, newest first.
func (r *request) peekTopic(t topics.TopicState) (any, error) {
	if err := r.usage.awaitMemory(messagesBytes); err != nil {
		return nil, err
	}
	opened := r.usage.share.Work.Reserve()
	defer opened.Release()
	codecs := records.Codecs{Reserve: opened.Await}
	list, bytes := []object{}, 0
	for i := 0; i < len(t.Partitions) && bytes < r.usage.share.GotBytes; i++ {
		p := t.Partitions[i]
		for from := max(p.Start, p.Stable-peekMessages); from < p.Stable; {
			var f topics.Fetched
			err := r.Queue.Inspect(func(m *mq.Machine, _ broker.Status) {
				f = topicview.Fetch(m, topics.Partition{Topic: t.Name, Index: int32(i)}, from)
			})
			if err != nil || f.Batches == nil {
				break
			}
			from = codecs.Visible(f.Batches, f.Aborted, from, func(record records.Record) {
				o := payload(record.Value, peekBytes, false)
				o["headers"], o["time"] = record.Headers(), record.Timestamp
				o["notes"] = []string{fmt.Sprintf("partition %d, offset %d", i, record.Offset), fmt.Sprintf("key: %.200s", record.Key)}
				list, bytes = append(list, o), bytes+len(record.Value)+peekBytes
			})
		}
	}
	slices.Reverse(list)
	slices.SortStableFunc(list, func(a, b object) int { return cmp.Compare(b["time"].(int64), a["time"].(int64)) })
	return list[:min(len(list), peekMessages)], nil
}

// produce appends a record to the topic's first partition.
func (r *request) produce(t topics.TopicState) (any, error) {
	var m struct{ Payload string }
	if err := cmp.Or(r.decode(&m), r.checkBlocked()); err != nil {
		return nil, err
	}
	now := time.Now().UnixMilli()
	batch := topics.NewBatch(topics.NoProducer, -1, false, now, topics.Record{Value: []byte(m.Payload)})
	produced, err := topicview.Ask(r.Queue, topics.Produce{Partition: topics.Partition{Topic: t.Name}, Time: now, Batch: batch})
	if produced.Code != 0 {
		err = badRequest("%s", produced.Message)
	}
	return status(http.StatusNoContent), err
}

func (r *request) purgeTopic(t topics.TopicState) (any, error) {
	return r.fenced(func(q fence) error {
		for i := range t.Partitions {
			trimmed, err := topicview.Ask(q, topics.DeleteRecords{Partition: topics.Partition{Topic: t.Name, Index: int32(i)}, Before: -1})
			if err != nil {
				return err
			}
			if trimmed.Code != 0 {
				return badRequest("Kafka's error %d", trimmed.Code)
			}
		}
		return nil
	})
}
