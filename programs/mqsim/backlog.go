package mqsim

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/queue/topics/records"
	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// backlog is what some consumers have to work off: an AMQP queue, the session of an MQTT client, or a topic as
// a Kafka group sees it. With this one view, the checks are the same for all three protocols.
type backlog struct {
	name      string // as a report calls it
	waiting   int    // messages that are not acknowledged or committed
	consumers int
	oldest    []string // the bodies of the first waiting messages

	consumersBefore int           // just before the faults
	readSince       time.Duration // when it first had a consumer or a delivery, or zero
	examined        []int64       // for Kafka: up to where noteSkippedRecords has read each partition

	// If programs keep publishing, a backlog may never be empty. It is enough that it flows: all messages that
	// it had at some time get finished. The goal is the number of messages that had arrived at that time.
	goal     int
	flowedAt time.Duration // when it last reached its goal, and got a higher one
}

// sample is the state of a backlog at one moment.
type sample struct {
	name         string
	waiting      int
	oldest       []string
	finished     int // the messages before the oldest one that is waiting
	consumers    int
	hasDelivered bool // a consumer that polls has no subscription, and shows only in this
}

// inspect notes the state of all backlogs. It runs inside the leader, which waits meanwhile. So it may send
// commands to the server only from other goroutines.
func (r *run) inspect(state *mq.Machine, server *broker.Server) {
	listing := state.List()
	view := topicview.Of(state)
	samples := r.sampleQueues(state, listing)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancelConsumers(listing, server)
	for _, g := range view.Groups {
		r.removeCrashedMembers(g, server)
		for _, reading := range g.Readings {
			samples = append(samples, sampleTopic(state, view, g.Name, reading))
			r.noteSkippedRecords(state, view, g.Name, reading)
		}
	}
	r.inspectedAt = now()
	r.updateBacklogs(samples)
}

func (r *run) updateBacklogs(samples []sample) {
	for _, b := range r.backlogs { // one without a sample has been deleted
		b.waiting = 0
		b.oldest = nil
		b.consumers = 0
	}
	for _, s := range samples {
		if r.backlogs[s.name] == nil {
			r.backlogs[s.name] = &backlog{name: s.name}
		}
		r.backlogs[s.name].update(s, r.inspectedAt)
	}
	// Only consumers that stay for the whole last second of Startup have to return after the faults.
	for _, b := range r.backlogs {
		switch {
		case r.inspectedAt < r.Startup-time.Second:
			b.consumersBefore = b.consumers
		case r.inspectedAt < r.Startup:
			b.consumersBefore = min(b.consumersBefore, b.consumers)
		}
	}
}

func (b *backlog) update(s sample, at time.Duration) {
	b.waiting = s.waiting
	b.oldest = s.oldest
	b.consumers = s.consumers
	arrived := s.finished + s.waiting
	if s.finished >= b.goal && arrived > b.goal {
		b.goal = arrived
		b.flowedAt = at
	}
	if b.readSince == 0 && (s.consumers > 0 || s.hasDelivered) {
		b.readSince = at
	}
}

// sampleQueues describes the queues of AMQP and the subscriptions of MQTT.
func (r *run) sampleQueues(state *mq.Machine, listing mq.Listing) []sample {
	var samples []sample
	for _, q := range listing.Queues {
		r.queueOptions.Store(q.Name, q.Options)
		s := sample{
			name:         "the queue " + mqstory.Quote(q.Name),
			waiting:      int(q.Ready + q.Leased),
			oldest:       oldestBodies(state, q.Name),
			finished:     finishedMessages(state, q),
			consumers:    int(q.Subscriptions),
			hasDelivered: q.Delivered > 0,
		}
		if client, ok := mqttOwner(q.Name); ok {
			if !hasMQTTSubscription(listing, q.Name) {
				continue // it belongs to a publisher, or to the server itself
			}
			s.name = "the MQTT subscription of " + mqstory.Quote(client)
		}
		samples = append(samples, s)
	}
	return samples
}

// oldestBodies returns as many bodies from the head of a queue as a report shows.
func oldestBodies(state *mq.Machine, queue string) (bodies []string) {
	state.Peek(queue, func(p mq.Peeked) bool {
		bodies = append(bodies, string(p.Body))
		return len(bodies) < maxWaitingListed
	})
	return bodies
}

// finishedMessages counts the messages of a queue that came before the oldest waiting one. Later messages
// don't count even if they are acknowledged, so they can't make up for one that is stuck.
func finishedMessages(state *mq.Machine, q mq.ListedQueue) int {
	finished := int(q.Acknowledged + q.DeadLettered + q.Discarded + q.Purged) // if none is waiting
	state.Peek(q.Name, func(oldest mq.Peeked) bool {
		finished = int(oldest.Message)
		return false
	})
	return finished
}

// mqttPrefix begins the names of the queues in which package mq/mqtt keeps its state.
const mqttPrefix = "mqtt-"

// mqttExchange gets all messages of MQTT.
const mqttExchange = "mqtt"

// mqttOwner reports whether a queue is one of package mq/mqtt, such as mqtt-session/billing. It returns the
// name of the client or of the shared subscription.
func mqttOwner(queue string) (owner string, ok bool) {
	if queue == "mqtt-ended" { // the only one without an owner
		return "", true
	}
	kind, owner, _ := strings.Cut(queue, "/")
	return owner, strings.HasPrefix(kind, mqttPrefix) && owner != ""
}

// hasMQTTSubscription reports whether a queue gets MQTT messages. Each subscription is a binding to one exchange.
func hasMQTTSubscription(listing mq.Listing, queue string) bool {
	for _, exchange := range listing.Exchanges {
		if exchange.Name != mqttExchange {
			continue
		}
		for _, binding := range exchange.Bindings {
			if binding.Queue == queue {
				return true
			}
		}
	}
	return false
}

// sampleTopic describes how far a Kafka group has read a topic. A partition without a committed offset doesn't
// count, because the program may keep its offsets elsewhere.
func sampleTopic(state *mq.Machine, view topicview.View, group string, reading topicview.Reading) sample {
	s := sample{
		name:      topicBacklogName(reading.Topic, group),
		consumers: reading.Members,
	}
	for i, bounds := range view.Partitions(reading.Topic) {
		committed := reading.Offsets[i]
		if committed < 0 {
			continue
		}
		partition := topics.Partition{Topic: reading.Topic, Index: int32(i)}
		s.finished += int(committed)
		visitRecords(state, partition, max(committed, bounds.Start), bounds.Stable, func(record records.Record) {
			s.waiting++
			if len(s.oldest) < maxWaitingListed {
				s.oldest = append(s.oldest, string(record.Value))
			}
		})
	}
	return s
}

func topicBacklogName(topic, group string) string {
	return fmt.Sprintf("the topic %s of the group %s", mqstory.Quote(topic), mqstory.Quote(group))
}

// visitRecords visits the records that a consumer would get between two offsets. Their difference is not the
// number of records, because markers and aborted records have offsets too, and a consumer need not commit those.
func visitRecords(state *mq.Machine, partition topics.Partition, from, end int64, visit func(records.Record)) {
	for from < end {
		fetched := topicview.Fetch(state, partition, from)
		from = records.Visible(fetched.Batches, fetched.Aborted, from, func(record records.Record) {
			if record.Offset < end {
				visit(record)
			}
		})
	}
}

// removeCrashedMembers removes the members of a Kafka group whose programs have crashed. Their session timeouts
// would do the same, but only after all other faults of the run, which would then hit an idle consumer. A
// static member stays, because its program takes its place again (KIP-345).
func (r *run) removeCrashedMembers(g topicview.Group, server *broker.Server) {
	for _, member := range g.Members {
		address := strings.TrimPrefix(member.Host, "/") // Kafka writes addresses as Java does
		crashes := r.wire.crashesAt(address)
		crashesAtJoin, known := r.crashesAtJoin[member.ID]
		switch {
		case !known:
			r.crashesAtJoin[member.ID] = crashes
		case crashes > crashesAtJoin && member.Instance == "":
			leave := topics.LeaveGroup{Membership: topics.Membership{Group: g.Name, Member: member.ID}}
			go topicview.Ask(server, leave)
		}
	}
}
