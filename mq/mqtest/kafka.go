package mqtest

import (
	"cmp"
	"errors"
	"fmt"
	"testing"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/records"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq"
	"quorumlab/mq/kafka"
)

// Kafka starts a Kafka-compatible broker that is shut down when the test ends. Clients need no
// credentials and may create topics.
func Kafka(t testing.TB) *Broker {
	t.Helper()
	return start(t, kafkaProtocol{})
}

// Rebalance triggers a normal rebalance of a Kafka consumer group, as if a member had joined and
// then left. It first waits until the group is stable. The members learn of the rebalance at their
// next heartbeat, and can still commit offsets before they rejoin.
//
// To move partitions between members, start another consumer instead. To have records delivered
// twice, use [Broker.Redeliver].
func (b *Broker) Rebalance(group string) {
	b.t.Helper()
	as[kafkaProtocol](b, "Rebalance", "the protocol has no consumer groups; use DropConnections")
	var g topics.GroupState
	b.await("Rebalance", func() string {
		g, _ = topicview.Ask(b.queue.Memory, topics.DescribeGroup{Group: group})
		if g.Phase != topics.Stable {
			return fmt.Sprintf("group %q has no members or is still rebalancing", group)
		}
		return ""
	})
	b.story.Fault("group rebalanced")
	transient := topics.Profile{Client: "mqtest", SessionTimeout: time.Minute, Protocols: []topics.Protocol{{Name: g.Protocol, Metadata: g.Members[0].Metadata}}}
	joined, _ := topicview.Ask(b.queue.Memory, topics.JoinGroup{Membership: topics.Membership{Group: group}, ProtocolType: g.ProtocolType, Profile: transient})
	_, _ = topicview.Ask(b.queue.Memory, topics.LeaveGroup{Membership: topics.Membership{Group: group, Member: joined.Member}})
}

type kafkaProtocol struct{}

func (kafkaProtocol) String() string            { return "Kafka" }
func (kafkaProtocol) url(address string) string { return address }
func (kafkaProtocol) decoder() mqstory.Decoder  { return mqstory.Kafka() }

func (kafkaProtocol) newServer(q *queue, address string) server {
	return &kafka.Server{Queue: q, Advertise: address, Log: silent}
}

func (k kafkaProtocol) declare(q *queue, topic string) error {
	_, err := k.createTopic(q, topic, 1)
	return err
}

// createTopic creates a topic if it does not exist, and returns the topic's actual number of
// partitions.
func (kafkaProtocol) createTopic(q *queue, topic string, partitions int) (have int, err error) {
	create := topics.CreateTopic{Topic: topic, Partitions: int32(partitions), Time: time.Now().UnixMilli()}
	s, err := topicview.Ask(q.Memory, create)
	if err != nil {
		return 0, err
	}
	if s.Code != 0 && s.Code != topics.TopicAlreadyExists {
		return 0, errors.New(s.Message)
	}
	described, err := topicview.Ask(q.Memory, topics.DescribeTopics{Topics: []string{topic}})
	if err != nil {
		return 0, err
	}
	return max(len(described[0].Partitions), 1), nil
}

func (k kafkaProtocol) publish(q *queue, topic string, p Properties, body string) (missing string, err error) {
	if err := p.allowOnly("Headers", "Key", "Partition"); err != nil {
		return "", err
	}
	partitions, err := k.createTopic(q, topic, 1)
	if err != nil {
		return "", err
	}
	record := topics.Record{Value: append([]byte{}, body...)}
	for _, name := range p.headerNames() {
		record.Headers = append(record.Headers, topics.Header{Name: name, Value: p.Headers[name]})
	}
	turn := q.published.Add(1) - 1
	to := topics.Partition{Topic: topic, Index: int32(turn % int64(partitions))}
	if p.Key != "" {
		record.Key = []byte(p.Key)
		to.Index = topics.PartitionOf(record.Key, partitions)
	}
	if p.Partition != nil {
		if *p.Partition < 0 || *p.Partition >= partitions {
			return "", fmt.Errorf("topic %q has no partition %d; call DeclareTopic first", topic, *p.Partition)
		}
		to.Index = int32(*p.Partition)
	}
	now := time.Now().UnixMilli()
	produced, err := topicview.Ask(q.Memory, topics.Produce{Partition: to, Time: now, Batch: topics.NewBatch(topics.NoProducer, -1, false, now, record)})
	if produced.Code != 0 {
		return "", errors.New(produced.Message)
	}
	return "", err
}

// redeliver evicts the member from its group. Rejecting the commit would not be enough, because
// franz-go would keep its position.
func (kafkaProtocol) redeliver(q *queue, commit mqstory.Event) bool {
	if commit.Member == "" || q.isEvicted(commit.Member) {
		return false
	}
	q.evicted.Store(commit.Member, true)
	q.Memory.Do(mq.Topics{Command: topics.Encode(topics.LeaveGroup{Membership: topics.Membership{Group: commit.Group, Member: commit.Member}})}, ignore)
	return true
}

func (q *queue) isEvicted(member string) bool {
	_, ok := q.evicted.Load(member)
	return ok
}

// intercept returns a fake response if an injected fault should stop the command from reaching the
// state machine, and nil otherwise.
func (q *queue) intercept(c mq.Topics) []byte {
	switch c := topics.Decode(c.Command).(type) {
	case topics.Produce:
		if q.shouldReject() {
			return topics.AppendAnswer([]byte{0}, topics.NotProduced(topics.Refuse(topics.PolicyViolation, "mqtest refuses this publish")))
		}
	case topics.CommitOffsets:
		if c.Transaction == "" && q.isEvicted(c.Member) {
			return topics.AppendAnswer([]byte{0}, topics.Codes{Each: make([]topics.Code, len(c.Offsets))})
		}
	}
	return nil
}

func (kafkaProtocol) contentsOf(q *queue, topic string, withMessages bool) (c contents) {
	q.inspect(func(m *mq.Machine) {
		v := topicview.Of(m)
		var readings []topicview.Reading
		var names []string
		for _, t := range v.Topics {
			names = append(names, t.Name)
		}
		for _, g := range v.Groups {
			// a rebalancing group does not report its subscriptions, so it might be reading this
			// topic
			if g.Phase == topics.PreparingRebalance || g.Phase == topics.CompletingRebalance {
				c.unsettled = fmt.Sprintf("group %q is rebalancing", g.Name)
			}
			for _, r := range g.Readings {
				if r.Topic == topic {
					readings, c.consumers = append(readings, r), c.consumers+r.Members
				}
			}
		}
		if v.Partitions(topic) == nil {
			c.missing = fmt.Sprintf("topic %q does not exist (existing topics: %q); create it in the program, or call Declare", topic, names)
		} else if readings == nil {
			c.unsettled = cmp.Or(c.unsettled, fmt.Sprintf("no consumer group is reading topic %q (existing topics: %q)", topic, names))
		}
		for i, bounds := range v.Partitions(topic) {
			committed, from := bounds.End, bounds.Start // committed is the lowest offset committed by any group
			for _, r := range readings {
				committed = min(committed, r.Offsets[i])
			}
			if !withMessages {
				from = max(from, committed)
			}
			for from < bounds.Stable {
				f := topicview.Fetch(m, topics.Partition{Topic: topic, Index: int32(i)}, from)
				from = records.Visible(f.Batches, f.Aborted, from, func(r records.Record) {
					p := Properties{Key: string(r.Key), Partition: new(i)}
					for name, value := range r.Headers() {
						p.setHeader(name, value)
					}
					c.properties = append(c.properties, p)
					c.messages = append(c.messages, Message{
						Body:           string(r.Value),
						Key:            p.Key,
						Headers:        p.Headers,
						Unacknowledged: r.Offset >= committed,
					})
				})
			}
		}
	})
	c.waiting = len(c.messages)
	return c
}
