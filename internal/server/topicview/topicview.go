// Package topicview reads Kafka topics and consumer groups from a replica. It is used by the HTTP
// API and by mqtest.
package topicview

import (
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Read runs a read-only command on m and returns the result.
func Read[R any](m *mq.Machine, c topics.Command[R]) R {
	command := mq.Topics{Command: topics.Encode(c)}
	answer, _ := command.Result(m.Read(mq.Encode(command)))
	result, _ := topics.Result(c, answer) // the state machine rejects only malformed commands
	return result
}

// Ask submits a command to the queue and returns the result.
func Ask[R any](q front.Queue, c topics.Command[R]) (result R, err error) {
	answer, err := front.Ask(q, mq.Topics{Command: topics.Encode(c)})
	if err != nil {
		return result, err
	}
	return topics.Result(c, answer)
}

// View lists all topics and consumer groups, sorted by name.
type View struct {
	Topics []topics.TopicState
	Groups []Group
}

// Group is a consumer group.
type Group struct {
	topics.GroupState
	Readings []Reading // topics for which the group has committed offsets or, if it is stable, subscribers
}

// Reading describes a consumer group's progress in one topic.
type Reading struct {
	Topic   string
	Members int     // number of members subscribed to the topic; zero during a rebalance
	Offsets []int64 // committed offset for each partition; -1 if there is none
	// Lags holds the distance from each partition's committed offset to its end, or from its start
	// if no offset is committed. As in Kafka's tools, transaction markers are included.
	Lags []int64
}

// Of returns a view of the topics and consumer groups in m.
func Of(m *mq.Machine) View {
	v := View{Topics: Read(m, topics.DescribeTopics{All: true})}
	for _, listed := range Read(m, topics.ListGroups{}) {
		g := Group{GroupState: Read(m, topics.DescribeGroup{Group: listed.Name})}
		members, committed := map[string]int{}, map[topics.Partition]int64{}
		for _, x := range g.Members {
			for _, name := range topics.Subscription(x.Metadata) {
				members[name]++
			}
		}
		for _, c := range Read(m, topics.FetchOffsets{Group: g.Name, All: true}) {
			members[c.Topic] += 0
			committed[c.Partition] = c.Offset.Offset
		}
		for _, name := range slices.Sorted(maps.Keys(members)) {
			r := Reading{Topic: name, Members: members[name]}
			for i, bounds := range v.Partitions(name) {
				offset, ok := committed[topics.Partition{Topic: name, Index: int32(i)}]
				if !ok {
					offset = -1
				}
				r.Offsets, r.Lags = append(r.Offsets, offset), append(r.Lags, max(0, bounds.End-max(offset, bounds.Start)))
			}
			if r.Offsets != nil {
				g.Readings = append(g.Readings, r)
			}
		}
		v.Groups = append(v.Groups, g)
	}
	return v
}

// Partitions returns the offset bounds of each partition in a topic, or nil if the topic does not
// exist.
func (v View) Partitions(topic string) []topics.Bounds {
	if i, ok := slices.BinarySearchFunc(v.Topics, topic, func(t topics.TopicState, name string) int { return strings.Compare(t.Name, name) }); ok {
		return v.Topics[i].Partitions
	}
	return nil
}

// Fetch returns the batches that a read_committed consumer would receive from the given offset.
func Fetch(m *mq.Machine, p topics.Partition, from int64) topics.Fetched {
	const bytes = 1 << 20
	return Read(m, topics.Fetch{Committed: true, MaxBytes: bytes, From: []topics.Position{{Partition: p, Offset: from, MaxBytes: bytes}}})[0]
}
