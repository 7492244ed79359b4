// Package topicview reads Kafka's topics and groups from a replica, for the HTTP port and for mqtest.
package topicview

import (
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Read answers a command that changes nothing.
func Read[R any](m *mq.Machine, c topics.Command[R]) R {
	command := mq.Topics{Command: topics.Encode(c)}
	answer, _ := command.Result(m.Read(mq.Encode(command)))
	result, _ := topics.Result(c, answer) // the machine refuses only malformed commands
	return result
}

// Ask applies any command. Use it only if a topic exists or the cluster is upgraded.
func Ask[R any](q front.Queue, c topics.Command[R]) (result R, err error) {
	answer, err := front.Ask(q, mq.Topics{Command: topics.Encode(c)})
	if err != nil {
		return result, err
	}
	return topics.Result(c, answer)
}

// View has all topics and groups, sorted by name.
type View struct {
	Topics []topics.TopicState
	Groups []Group
}

// Group is a consumer group.
type Group struct {
	topics.GroupState
	Readings []Reading // of the topics for which it has offsets or, if it is stable, members
}

// Reading is the progress of a group in a topic.
type Reading struct {
	Topic   string
	Members int     // that subscribe to it; zero during a rebalance
	Offsets []int64 // committed, by partition; -1 if there is none
	// Lags are the offsets from there, or else from the start, to the end. As in Kafka's tools, the
	// marker of a transaction counts.
	Lags []int64
}

// Of reads a machine.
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

// Partitions returns those of a topic, or none if it doesn't exist.
func (v View) Partitions(topic string) []topics.Bounds {
	if i, ok := slices.BinarySearchFunc(v.Topics, topic, func(t topics.TopicState, name string) int { return strings.Compare(t.Name, name) }); ok {
		return v.Topics[i].Partitions
	}
	return nil
}

// Fetch returns the next batches that a consumer with read_committed gets.
func Fetch(m *mq.Machine, p topics.Partition, from int64) topics.Fetched {
	const bytes = 1 << 20
	return Read(m, topics.Fetch{Committed: true, MaxBytes: bytes, From: []topics.Position{{Partition: p, Offset: from, MaxBytes: bytes}}})[0]
}
