package mqsim

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/records"
	"quorumlab/internal/server/topicview"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// backlog is a sequence of messages that consumers must process: an AMQP queue, an MQTT client's
// session, or a Kafka topic as seen by one consumer group. This common view lets the same checks
// work for all three protocols.
type backlog struct {
	name      string // description used in reports
	waiting   int    // number of messages not yet acknowledged or committed
	consumers int
	oldest    []string // bodies of the oldest waiting messages

	consumersBefore int           // number of consumers just before the faults began
	readSince       time.Duration // time of the first consumer or delivery, or zero
	examined        []int64       // Kafka only: offset up to which noteSkippedRecords has read each partition

	// If programs keep publishing, a queue may never become empty, so we only require it to make
	// progress. The goal field is the number of messages that had arrived at some earlier time.
	// Once all of those have been processed, we raise it to the current number.
	goal     int
	flowedAt time.Duration // last time at which consumers had processed goal messages
}

// sample is a snapshot of a backlog's state.
type sample struct {
	name         string
	waiting      int
	oldest       []string
	finished     int // number of messages that precede the oldest waiting message
	consumers    int
	hasDelivered bool // the only evidence of a polling consumer, which has no subscription
}

// inspect samples the state of all backlogs. It runs inside the leader's event loop, which is
// blocked in the meantime, so it must send any commands to the server from other goroutines.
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
	for _, b := range r.backlogs { // a backlog that has no sample has been deleted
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
	// Count the consumers that must come back after the faults, which are those that were present
	// for the entire last second of the fault-free Startup period.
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

// sampleQueues samples the AMQP queues and the MQTT subscriptions.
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
				continue // the queue belongs to a publisher or to the server itself
			}
			s.name = "the MQTT subscription of " + mqstory.Quote(client)
		}
		samples = append(samples, s)
	}
	return samples
}

// oldestBodies returns the bodies of up to maxWaitingListed messages from the head of a queue.
func oldestBodies(state *mq.Machine, queue string) (bodies []string) {
	state.Peek(queue, func(p mq.Peeked) bool {
		bodies = append(bodies, string(p.Body))
		return len(bodies) < maxWaitingListed
	})
	return bodies
}

// finishedMessages returns the number of messages that entered a queue before its oldest waiting
// message. Later messages are not counted even if they have been acknowledged, so that they cannot
// mask a stuck message.
func finishedMessages(state *mq.Machine, q mq.ListedQueue) int {
	finished := int(q.Acknowledged + q.DeadLettered + q.Discarded + q.Purged) // used if the queue is empty
	state.Peek(q.Name, func(oldest mq.Peeked) bool {
		finished = int(oldest.Message)
		return false
	})
	return finished
}

// mqttPrefix is the name prefix of the queues in which package mq/mqtt stores its state.
const mqttPrefix = "mqtt-"

// mqttExchange is the exchange to which all MQTT messages are published.
const mqttExchange = "mqtt"

// mqttOwner reports whether a queue is an internal queue of package mq/mqtt, such as
// "mqtt-session/billing". If so, it returns the name of the client or shared subscription that owns
// the queue.
func mqttOwner(queue string) (owner string, ok bool) {
	if queue == "mqtt-ended" { // the only internal queue that has no owner
		return "", true
	}
	kind, owner, _ := strings.Cut(queue, "/")
	return owner, strings.HasPrefix(kind, mqttPrefix) && owner != ""
}

// hasMQTTSubscription reports whether a queue receives MQTT messages. Every MQTT subscription is a
// binding to mqttExchange.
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

// sampleTopic samples a Kafka consumer group's progress through a topic. It ignores partitions
// without a committed offset, because the program may store its offsets elsewhere.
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
	return fmt.Sprintf("the topic %s for the group %s", mqstory.Quote(topic), mqstory.Quote(group))
}

// visitRecords calls visit for each record that a consumer would receive between two offsets. There
// may be fewer such records than offsets, because transaction markers and aborted records also
// occupy offsets, and consumers need not commit past them.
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

// removeCrashedMembers removes the members of a Kafka group whose programs have crashed. Their
// session timeouts would eventually do the same, but only after the run's remaining faults, which
// would then be wasted on an idle consumer. Static members are kept, because the restarted program
// reclaims its membership (KIP-345).
func (r *run) removeCrashedMembers(g topicview.Group, server *broker.Server) {
	for _, member := range g.Members {
		address := strings.TrimPrefix(member.Host, "/") // Kafka formats addresses as Java does, with a leading slash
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
