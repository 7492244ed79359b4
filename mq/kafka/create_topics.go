package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/queue/topics"
)

// createTopics handles CreateTopics. It accepts any valid replication factor, because every server
// stores every partition.
func (c *connection) createTopics(q *kmsg.CreateTopicsRequest, a *kmsg.CreateTopicsResponse) {
	brokers, _ := c.brokers()
	named := make(map[string]int)
	for _, t := range q.Topics {
		named[t.Topic]++
	}
	var s steps
	created := topics.DescribeTopics{Details: true}
	a.Topics = make([]kmsg.CreateTopicsResponseTopic, len(q.Topics))
	for i, t := range q.Topics {
		create, rejection := creation(t, brokers)
		create.ValidateOnly = q.ValidateOnly
		if named[t.Topic] > 1 {
			rejection = topics.Refuse(topics.InvalidRequest, "the request names this topic twice")
		}
		setResult := func(status topics.Status) { a.Topics[i] = createdTopic(create, status, len(brokers)) }
		if rejection.Code != 0 {
			setResult(rejection)
			continue
		}
		then(&s, c, create, setResult)
		created.Topics = append(created.Topics, t.Topic)
	}
	s.finish()
	c.gateway.mayCompact.Store(true)

	const firstVersionWithID = 7
	if q.Version >= firstVersionWithID {
		setTopicIDs(a, execute(c, created))
	}
}

// creation validates one topic in a CreateTopics request and returns the command that creates it.
// The topic's name and configuration values are validated later, by the state machine.
func creation(t kmsg.CreateTopicsRequestTopic, brokers []broker) (topics.CreateTopic, topics.Status) {
	create := topics.CreateTopic{Topic: t.Topic, Partitions: t.NumPartitions, Time: time.Now().UnixMilli()}
	if t.NumPartitions == -1 {
		create.Partitions = max(defaultPartitions, int32(len(t.ReplicaAssignment)))
	}
	for _, given := range t.Configs {
		if given.Value == nil {
			return create, missingValue(given.Name)
		}
		create.Settings = append(create.Settings, setting(given.Name, given.Value))
	}
	switch {
	case len(t.ReplicaAssignment) > 0 && (t.NumPartitions != -1 || t.ReplicationFactor != -1):
		return create, topics.Refuse(topics.InvalidRequest,
			"with an assignment, set the number of partitions and the replication factor to -1")
	case t.ReplicationFactor < 1 && t.ReplicationFactor != -1:
		return create, topics.Refuse(topics.InvalidReplicationFactor,
			"the replication factor is %d; want at least 1, or -1", t.ReplicationFactor)
	}
	return create, checkAssignment(t.ReplicaAssignment, brokers)
}

// checkAssignment rejects any replica assignment that Kafka would reject. A valid assignment is
// accepted but has no effect.
func checkAssignment(assignment []kmsg.CreateTopicsRequestTopicReplicaAssignment, brokers []broker) topics.Status {
	slices.SortFunc(assignment, func(a, b kmsg.CreateTopicsRequestTopicReplicaAssignment) int {
		return cmp.Compare(a.Partition, b.Partition)
	})
	var lists [][]int32
	for i, p := range assignment {
		if p.Partition != int32(i) {
			return topics.Refuse(topics.InvalidReplicaAssignment, "the assignment must have each partition once, from 0 on")
		}
		lists = append(lists, p.Replicas)
	}
	return checkReplicas(lists, brokers)
}

// checkReplicas validates the replica lists that a client specified for a set of partitions.
func checkReplicas(lists [][]int32, brokers []broker) topics.Status {
	for _, replicas := range lists {
		if len(replicas) == 0 || len(replicas) != len(lists[0]) {
			return topics.Refuse(topics.InvalidReplicaAssignment, "each partition needs the same number of replicas, at least 1")
		}
		for i, id := range replicas {
			if !slices.ContainsFunc(brokers, func(b broker) bool { return b.id == id }) {
				return topics.Refuse(topics.InvalidReplicaAssignment, "there is no broker %d; leave the assignment out", id)
			}
			if slices.Contains(replicas[:i], id) {
				return topics.Refuse(topics.InvalidReplicaAssignment, "a partition has broker %d twice", id)
			}
		}
	}
	return topics.Status{}
}

func createdTopic(create topics.CreateTopic, status topics.Status, brokers int) kmsg.CreateTopicsResponseTopic {
	out := kmsg.NewCreateTopicsResponseTopic()
	out.Topic = create.Topic
	out.ErrorCode, out.ErrorMessage = wire(status)
	if status.Code != 0 {
		return out
	}
	out.NumPartitions = create.Partitions
	out.ReplicationFactor = int16(brokers)
	for _, x := range describeSettings(create.Settings, nil) {
		out.Configs = append(out.Configs, kmsg.CreateTopicsResponseTopicConfig{Name: x.Name, Value: x.Value, Source: int8(x.Source)})
	}
	return out
}

func setTopicIDs(a *kmsg.CreateTopicsResponse, described []topics.TopicState) {
	ids := map[string]string{}
	for _, t := range described {
		ids[t.Name] = t.ID
	}
	for i, t := range a.Topics {
		if t.ErrorCode == 0 {
			a.Topics[i].TopicID = wireID(ids[t.Topic])
		}
	}
}
