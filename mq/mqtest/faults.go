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

// Point is a step of a message at which a connection can break.
type Point int

const (
	// Publish is a message on its way to the broker, which doesn't store it.
	Publish Point = iota + 1
	// Confirm is the broker's answer to a publisher. The message is stored, but the publisher doesn't know.
	Confirm
	// Deliver is a message on its way to a consumer.
	Deliver
	// Ack is a consumer's acknowledgement or, for Kafka, a commit of new offsets.
	Ack
)

var points = map[Point]struct {
	name, never string
	steps       []mqstory.Step
}{
	Publish: {"Publish", "no client published", []mqstory.Step{mqstory.Published}},
	Confirm: {"Confirm", "no client got a confirmation; does the publisher ask for them?", []mqstory.Step{mqstory.Confirmed}},
	Deliver: {"Deliver", "no client got a message", []mqstory.Step{mqstory.Delivered}},
	Ack:     {"Ack", "no client acknowledged a message or committed an offset", []mqstory.Step{mqstory.Acknowledged, mqstory.Committed}},
}

func (p Point) String() string { return points[p].name }

// DropAt breaks the next connection on which a message reaches the point. That step is lost, with
// all that follows it. Each call breaks one connection. If none breaks, the test fails at its end.
// Most Kafka libraries repeat a lost commit, so use Redeliver to make a record come twice.
func (b *Broker) DropAt(p Point) {
	b.t.Helper()
	if p.String() == "" {
		b.t.Fatal("mqtest: DropAt needs mqtest.Publish, Confirm, Deliver or Ack")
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

// DropConnections waits for a client, and breaks the connections of all. They can connect again at once.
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
	// Old consumers must no longer count afterwards. But a server may not notice at once, if it doesn't read.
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

// Redeliver delivers the next message that a consumer acknowledges once more. No connection breaks, so
// this tests a handler without its code for reconnecting. If there is no such message, the test fails
// at its end. For MQTT, it waits for a message with QoS 1.
// For Kafka, it waits for a commit of a group's member outside a transaction. The broker discards it and
// ends the member's session, so the records come again after its next heartbeat.
func (b *Broker) Redeliver() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.redeliveries++
}

func (b *Broker) record(e mqstory.Event) {
	b.mu.Lock() // until the story has the event, because a redelivery could come first
	defer b.mu.Unlock()
	if b.redeliveries > 0 && !e.Lost && !e.Once && slices.Contains(points[Ack].steps, e.Step) {
		if bodies := b.story.Concerned(e); len(bodies) > 0 && b.protocol.redeliver(b.queue, e) {
			b.redeliveries--
			for _, body := range bodies {
				defer b.story.Note(body, "(redelivery forced)")
			}
		}
	}
	if e.Step == mqstory.Requeued { // an endless loop of them must let virtual time pass, or Timeout would never end
		b.requeues[e.Body]++
		b.pause.Store(int64(time.Millisecond) * int64(b.requeues[e.Body]-100))
	}
	e.Lost = e.Lost || b.queue.isEvicted(e.Member)
	b.story.Add(e)
}

// RefusePublish makes the broker refuse the next publish of a client. AMQP sends basic.nack if the
// publisher uses confirms. MQTT 5 answers "quota exceeded", and MQTT 3 closes the connection. Kafka
// answers POLICY_VIOLATION, which libraries don't retry. If no client publishes, the test fails at its end.
func (b *Broker) RefusePublish() { b.queue.rejections.Add(1) }

// Block makes publishers wait until Unblock, as a broker does that is short of memory. AMQP sends
// connection.blocked with the next publish. MQTT and Kafka withhold their answers.
func (b *Broker) Block() {
	b.story.Fault("publishers blocked")
	b.queue.setBlocked(true)
}

// Unblock ends Block.
func (b *Broker) Unblock() { b.queue.setBlocked(false) }

// CancelConsumers sends basic.cancel to the consumers of a queue, as RabbitMQ does when the queue's
// server fails. It waits for a consumer first. It applies only to AMQP.
func (b *Broker) CancelConsumers(queue string) {
	b.t.Helper()
	p := as[amqpProtocol](b, "CancelConsumers", "its brokers can't cancel a consumer; use DropConnections")
	b.WaitConsumers(queue, 1)
	b.story.Fault("consumers cancelled")
	p.cancel(b.queue, queue)
}

// CloseChannels closes the channels of a queue's consumers with the error 406, as RabbitMQ does when an
// acknowledgement takes too long. Their connections stay open, and their messages return to the queue. It
// waits for a consumer first. It applies only to AMQP.
func (b *Broker) CloseChannels(queue string) {
	b.t.Helper()
	as[amqpProtocol](b, "CloseChannels", "it has no channels; use DropConnections")
	var consumers []roster.Consumer
	b.await("CloseChannels", func() string {
		b.settle()
		consumers = b.consumersOf(queue)
		if len(consumers) == 0 {
			return fmt.Sprintf("the queue %q has no consumer", queue)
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

// timeOutConsumers closes the channels of the consumers that hold a message, if their queue's
// x-consumer-timeout has passed.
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

// Advance sets the broker's clock forward. Messages, unused queues and sessions expire, and so do Kafka's
// transactions and old records. MQTT's delayed wills are published. Heartbeats and keep-alives of
// connections follow the clock of package time: use time.Sleep inside testing/synctest for those.
// A consumer that holds a message loses its channel if one call covers the x-consumer-timeout of its queue.
// After its session has expired, franz-go may keep its position, and commit only with the next record.
func (b *Broker) Advance(d time.Duration) {
	b.t.Helper()
	if d < 0 || d > maxAdvance {
		b.t.Fatalf("mqtest: Advance(%v): want a duration from zero to ten years", d)
	}
	b.settle()
	b.story.Fault(d.String() + " passed")
	b.timeOutConsumers(d)
	b.queue.advance(d)
}

const maxAdvance = 10 * 366 * 24 * time.Hour

// endFaults ends Block, and forgets the faults that have not happened yet.
func (b *Broker) endFaults() {
	b.Unblock()
	b.queue.rejections.Store(0)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drops = nil
	b.redeliveries = 0
}

// checkFaultsHappened fails a test that hasn't tested what it says.
func (b *Broker) checkFaultsHappened() {
	b.t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.drops {
		b.t.Errorf("mqtest: DropAt(mqtest.%v) had no effect, because afterwards %s", p, points[p].never)
	}
	if b.redeliveries > 0 {
		b.t.Error("mqtest: Redeliver had no effect, because afterwards no client acknowledged or committed a message that may come twice")
	}
	if b.queue.rejections.Load() > 0 {
		b.t.Error("mqtest: RefusePublish had no effect, because afterwards no client published")
	}
}
