package mqtest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/roster"
)

// Point identifies a step in a message's lifecycle at which [Broker.DropAt] can break a connection.
type Point int

const (
	// Publish drops a message on its way to the broker, so the message is not stored.
	Publish Point = iota + 1
	// Confirm drops the broker's response to a publisher. The message is stored, but the publisher
	// does not find out.
	Confirm
	// Deliver drops a message on its way to a consumer.
	Deliver
	// Ack drops a consumer's acknowledgement or, for Kafka, a commit of new offsets.
	Ack
)

var points = map[Point]struct {
	name, never string
	steps       []mqstory.Step
}{
	Publish: {"Publish", "no client published a message", []mqstory.Step{mqstory.Published}},
	Confirm: {"Confirm", "no publish was confirmed; check that the publisher requests confirms", []mqstory.Step{mqstory.Confirmed}},
	Deliver: {"Deliver", "no message was delivered", []mqstory.Step{mqstory.Delivered}},
	Ack:     {"Ack", "no client acknowledged a message or committed an offset", []mqstory.Step{mqstory.Acknowledged, mqstory.Committed}},
}

func (p Point) String() string { return points[p].name }

// DropAt breaks the next connection on which a message reaches the given point. That step is lost,
// along with any data that follows it on the connection. Each call breaks one connection, and the
// test fails during cleanup if the point was never reached.
//
// Most Kafka client libraries retry a lost commit, so use [Broker.Redeliver] to have a Kafka record
// delivered twice.
func (b *Broker) DropAt(p Point) {
	b.t.Helper()
	if p.String() == "" {
		b.t.Fatal("mqtest: DropAt: invalid point; want mqtest.Publish, Confirm, Deliver or Ack")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drops = append(b.drops, p)
}

func (b *Broker) breaks(e mqstory.Event) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.drops, func(p Point) bool { return slices.Contains(points[p].steps, e.Step) })
	if i < 0 || len(b.story.Concerned(e)) == 0 {
		return false
	}
	b.drops = slices.Delete(b.drops, i, i+1)
	return true
}

// DropConnections waits until at least one client is connected, and then breaks all connections.
// Clients can reconnect immediately.
func (b *Broker) DropConnections() {
	b.t.Helper()
	var closed []*connection
	b.story.Fault("connections dropped")
	b.await("DropConnections", func() string {
		b.settle()
		closed = b.closeConnections()
		if closed == nil {
			return "no client is connected"
		}
		return ""
	})
	// Wait for the server to drop the old consumers, so that they are no longer counted. The wait
	// is bounded, because a server that is not reading may not notice the closed connection.
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, c := range closed {
		select {
		case <-c.ended:
		case <-ctx.Done():
		}
	}
}

func (b *Broker) closeConnections() []*connection {
	b.mu.Lock()
	all := slices.Collect(maps.Keys(b.connections))
	b.mu.Unlock()
	for _, c := range all {
		_ = c.Conn.Close()
	}
	return all
}

// Redeliver causes the next message that a consumer acknowledges to be delivered again. It does not
// break any connections, so it can test a message handler separately from the reconnection logic.
// The test fails during cleanup if no message was acknowledged.
//
// For MQTT, the fault applies to the next QoS 1 message. For Kafka, it applies to the next
// non-transactional commit by a group member. The broker discards that commit and ends the member's
// session, so the records are redelivered after the member's next heartbeat.
func (b *Broker) Redeliver() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.redeliveries++
}

func (b *Broker) record(e mqstory.Event) {
	b.mu.Lock() // hold the lock until the event is recorded, so that a forced redelivery cannot precede it in the timeline
	defer b.mu.Unlock()
	if b.redeliveries > 0 && !e.Lost && !e.Once && slices.Contains(points[Ack].steps, e.Step) {
		if bodies := b.story.Concerned(e); len(bodies) > 0 && b.protocol.redeliver(b.queue, e) {
			b.redeliveries--
			for _, body := range bodies {
				defer b.story.Note(body, "(redelivery forced)")
			}
		}
	}
	if e.Step == mqstory.Requeued { // slow down a requeue loop, or virtual time would stall and Timeout would never expire
		b.requeues[e.Body]++
		b.pause.Store(int64(time.Millisecond) * int64(b.requeues[e.Body]-100))
	}
	e.Lost = e.Lost || b.queue.isEvicted(e.Member)
	b.story.Add(e)
}

// RefusePublish makes the broker reject the next message that a client publishes. An AMQP broker
// sends basic.nack if the publisher uses confirms. An MQTT broker responds to MQTT 5 clients with
// "quota exceeded", and disconnects MQTT 3 clients. A Kafka broker responds with POLICY_VIOLATION,
// which client libraries do not retry. The test fails during cleanup if no client published a
// message.
func (b *Broker) RefusePublish() { b.queue.rejections.Add(1) }

// Block blocks publishers until Unblock is called, simulating a broker that is low on memory. An
// AMQP broker sends connection.blocked in response to the next publish. MQTT and Kafka brokers
// withhold their acknowledgements.
func (b *Broker) Block() {
	b.story.Fault("publishers blocked")
	b.queue.setBlocked(true)
}

// Unblock lets publishers continue after a call to Block.
func (b *Broker) Unblock() { b.queue.setBlocked(false) }

// CancelConsumers sends basic.cancel to a queue's consumers, as RabbitMQ does when the node that
// hosts the queue fails. It first waits until the queue has a consumer. It is supported only for
// AMQP.
func (b *Broker) CancelConsumers(queue string) {
	b.t.Helper()
	p := as[amqpProtocol](b, "CancelConsumers", "the protocol has no way for a broker to cancel a consumer; use DropConnections")
	b.WaitConsumers(queue, 1)
	b.story.Fault("consumers cancelled")
	p.cancel(b.queue, queue)
}

// CloseChannels closes the channels of a queue's consumers with error 406, as RabbitMQ does after
// an acknowledgement timeout. The connections stay open, and unacknowledged messages are requeued.
// It first waits until the queue has a consumer. It is supported only for AMQP.
func (b *Broker) CloseChannels(queue string) {
	b.t.Helper()
	as[amqpProtocol](b, "CloseChannels", "the protocol has no channels; use DropConnections")
	var consumers []roster.Consumer
	b.await("CloseChannels", func() string {
		b.settle()
		consumers = b.consumersOf(queue)
		if len(consumers) == 0 {
			return fmt.Sprintf("queue %q has no consumers", queue)
		}
		return ""
	})
	b.story.Fault("channels closed")
	for _, consumer := range consumers {
		consumer.TimeOut()
	}
	b.settle()
}

// consumersOf returns the AMQP consumers of a queue.
func (b *Broker) consumersOf(queue string) []roster.Consumer {
	b.mu.Lock()
	lister, ok := b.server.(roster.Lister)
	b.mu.Unlock()
	if !ok {
		return nil
	}
	return slices.DeleteFunc(roster.Consumers(lister), func(c roster.Consumer) bool { return c.Queue != queue })
}

// timeOutConsumers closes the channel of every consumer that holds an unacknowledged message from a
// queue whose x-consumer-timeout is no longer than passed.
func (b *Broker) timeOutConsumers(passed time.Duration) {
	for _, listed := range b.queue.list().Queues {
		timeout, ok := mqstory.ConsumerTimeout(listed.Options.Arguments)
		if !ok || passed < timeout {
			continue
		}
		for _, consumer := range b.consumersOf(listed.Name) {
			if consumer.Unacknowledged > 0 {
				consumer.TimeOut()
			}
		}
	}
}

// Advance moves the broker's clock forward by d. This expires messages, unused queues, sessions,
// Kafka transactions and old Kafka records, and publishes delayed MQTT wills. If d is at least a
// queue's x-consumer-timeout, consumers that hold unacknowledged messages from that queue have
// their channels closed.
//
// Connection heartbeats and keep-alives are not affected, because they use package time. To trigger
// those, call time.Sleep inside a testing/synctest bubble.
//
// After its session expires, a franz-go consumer may keep its position and not commit again until
// it receives the next record.
func (b *Broker) Advance(d time.Duration) {
	b.t.Helper()
	if d < 0 || d > maxAdvance {
		b.t.Fatalf("mqtest: Advance(%v): want a duration between zero and ten years", d)
	}
	b.settle()
	b.story.Fault(d.String() + " passed")
	b.timeOutConsumers(d)
	b.queue.advance(d)
}

const maxAdvance = 10 * 366 * 24 * time.Hour

// endFaults unblocks publishers and cancels any faults that have not taken effect yet.
func (b *Broker) endFaults() {
	b.Unblock()
	b.queue.rejections.Store(0)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drops = nil
	b.redeliveries = 0
}

// checkFaultsHappened fails the test if a requested fault never took effect, because the test then
// did not exercise what it claims to.
func (b *Broker) checkFaultsHappened() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.drops {
		b.t.Errorf("mqtest: DropAt(mqtest.%v) had no effect: after the call, %s", p, points[p].never)
	}
	if b.redeliveries > 0 {
		b.t.Error("mqtest: Redeliver had no effect: after the call, no client acknowledged or committed a message that can be redelivered")
	}
	if b.queue.rejections.Load() > 0 {
		b.t.Error("mqtest: RefusePublish had no effect: after the call, no client published a message")
	}
}
