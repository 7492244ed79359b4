package mq

import "time"

// Fate identifies what happened to a message in a [Movement].
type Fate uint8

const (
	FateStored   Fate = iota + 1 // a publish added the message to a queue
	FateUnrouted                 // the message was not routed to any queue or log
	FateGivenUp                  // the message was dead-lettered or discarded; see [Reason]
	FatePurged                   // the message was removed by Purge
	FateDeleted                  // the message was deleted along with its queue
	// FateQueueDeleted reports the deletion of the queue itself. It follows the FateDeleted
	// movements of the queue's messages.
	FateQueueDeleted
)

// Movement is an event reporting that a message entered a queue, or left a queue without being
// acknowledged. All replicas report the same movements.
type Movement struct {
	Fate    Fate
	At      time.Duration // state machine time
	Queue   string        // empty for FateUnrouted
	Options QueueOptions  // the queue's options
	Body    string
	Message uint64 // number of the message that left the queue, as in [Lease]

	Exchange, Key string // where the message was published; set for FateStored and FateUnrouted
	Reason        Reason // set for FateGivenUp
	DeadLettered  bool   // for FateGivenUp: whether the message was dead-lettered rather than discarded
	Explicit      bool   // for deletions: true if caused by DeleteQueue
}

// Follow sets a callback that receives every [Movement], so that a test can explain what happened
// to a message. Like the callback of [Machine.Notify], it is called during Apply and is not part of
// the replicated state. Setting it slows the machine down.
func (m *Machine) Follow(observe func(Movement)) { m.observe = observe }

// reportPublish reports each published message as stored in its target queues, or as unrouted if
// there are no targets.
func (m *Machine) reportPublish(c *Publish, targets []target) {
	if m.observe == nil {
		return
	}
	for _, body := range c.Messages {
		movement := Movement{Fate: FateUnrouted, At: m.clock.now, Body: string(body), Exchange: c.Exchange, Key: c.Key}
		if len(targets) == 0 {
			m.observe(movement)
		}
		for _, t := range targets {
			if t.queue != nil {
				m.report(t.queue, FateStored, movement)
			}
		}
	}
}

// reportGivenUp reports a message that is about to be dead-lettered or discarded.
func (m *Machine) reportGivenUp(q *queue, msg *message, reason Reason, deadLettered bool) {
	if m.observe != nil {
		m.report(q, FateGivenUp, Movement{Body: string(msg.body().Bytes()), Message: msg.pos, Reason: reason, DeadLettered: deadLettered})
	}
}

// reportPurge reports every ready message in q as purged.
func (m *Machine) reportPurge(q *queue) {
	if m.observe == nil {
		return
	}
	m.Peek(q.name, func(p Peeked) bool {
		if !p.Leased {
			m.report(q, FatePurged, Movement{Body: string(p.Body), Message: p.Message})
		}
		return true
	})
}

// reportDeletion reports every message in q as deleted, and then reports the deletion of q itself.
func (m *Machine) reportDeletion(q *queue, explicit bool) {
	if m.observe == nil {
		return
	}
	m.Peek(q.name, func(p Peeked) bool {
		m.report(q, FateDeleted, Movement{Body: string(p.Body), Message: p.Message, Explicit: explicit})
		return true
	})
	m.report(q, FateQueueDeleted, Movement{Explicit: explicit})
}

func (m *Machine) report(q *queue, fate Fate, movement Movement) {
	movement.Fate = fate
	movement.At = m.clock.now
	movement.Queue = q.name
	movement.Options = q.options
	m.observe(movement)
}
