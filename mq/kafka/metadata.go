package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// defaultPartitions corresponds to Kafka's num.partitions setting.
const defaultPartitions = 1

// topicID is the wire format of a topic ID. The zero value means that there is no ID.
type topicID = [16]byte

func wireID(id string) (converted topicID) {
	copy(converted[:], id)
	return converted
}

func (c *connection) metadata(q *kmsg.MetadataRequest, a *kmsg.MetadataResponse) {
	describe := topics.DescribeTopics{All: q.Topics == nil || q.Version == 0 && len(q.Topics) == 0, Details: true}
	var ids []topicID
	for _, t := range q.Topics {
		if t.TopicID != (topicID{}) {
			ids = append(ids, t.TopicID)
		} else {
			describe.Topics = append(describe.Topics, text(t.Topic))
		}
	}
	wait := begin(c, describe)
	all, chosen := c.brokers()
	described := wait()
	if q.AllowAutoTopicCreation || q.Version < 4 {
		c.createMissing(described)
	}
	c.addOffsetsTopic(described)
	described = append(described, c.describeByID(ids)...)

	a.ClusterID = new(clusterID)
	a.ControllerID = chosen.id
	if q.IncludeClusterAuthorizedOperations {
		a.AuthorizedOperations = clusterOperations
	}
	var replicas []int32
	for _, b := range all {
		a.Brokers = append(a.Brokers, kmsg.MetadataResponseBroker{NodeID: b.id, Host: b.host, Port: b.port})
		replicas = append(replicas, b.id)
	}
	for _, t := range described {
		out := topicMetadata(t, chosen.id, replicas)
		if q.IncludeTopicAuthorizedOperations {
			out.AuthorizedOperations = topicOperations
		}
		a.Topics = append(a.Topics, out)
	}
}

func topicMetadata(t topics.TopicState, leader int32, replicas []int32) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	if t.Code != topics.UnknownTopicID {
		out.Topic = &t.Name
	}
	out.TopicID = wireID(t.ID)
	out.ErrorCode = int16(t.Code)
	out.IsInternal = t.Name == topics.OffsetsTopic
	for i := range t.Partitions {
		partition := kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: leader, Replicas: replicas, ISR: replicas}
		out.Partitions = append(out.Partitions, partition)
	}
	return out
}

// describeByID looks up topics by ID (KIP-516), and returns one result for each ID.
func (c *connection) describeByID(ids []topicID) (described []topics.TopicState) {
	if len(ids) == 0 {
		return nil
	}
	byID := map[topicID]topics.TopicState{}
	for _, t := range execute(c, topics.DescribeTopics{All: true, Details: true}) {
		byID[wireID(t.ID)] = t
	}
	for _, id := range ids {
		t, found := byID[id]
		if !found {
			t = topics.TopicState{Code: topics.UnknownTopicID, ID: string(id[:])}
		}
		described = append(described, t)
	}
	return described
}

func isMissing(t topics.TopicState) bool { return t.Code == topics.UnknownTopicOrPartition }

// createMissing creates the topics that do not exist, but leaves their UNKNOWN_TOPIC_OR_PARTITION
// errors in place. Kafka creates topics asynchronously, so its clients are expected to retry.
func (c *connection) createMissing(described []topics.TopicState) {
	missing := slices.DeleteFunc(slices.Clone(described), func(t topics.TopicState) bool { return !isMissing(t) })
	var s steps
	for _, t := range missing[:min(len(missing), topics.MaxPartitions)] {
		then(&s, c, automaticCreation(t.Name), func(topics.Status) {})
	}
	s.finish()
}

// addOffsetsTopic creates the internal offsets topic if the client requested it and it is missing,
// and updates its entry in described. Clients expect this topic to exist already.
func (c *connection) addOffsetsTopic(described []topics.TopicState) {
	i := slices.IndexFunc(described, func(t topics.TopicState) bool {
		return t.Name == topics.OffsetsTopic && isMissing(t)
	})
	if i < 0 {
		return
	}
	execute(c, automaticCreation(topics.OffsetsTopic))
	for _, t := range execute(c, topics.DescribeTopics{Topics: []string{topics.OffsetsTopic}, Details: true}) {
		described[i] = t
	}
}

func automaticCreation(topic string) topics.CreateTopic {
	return topics.CreateTopic{Topic: topic, Partitions: defaultPartitions, Time: time.Now().UnixMilli()}
}
