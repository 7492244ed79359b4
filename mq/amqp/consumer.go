package amqp

import (
	"time"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/internal/frontend"
)

// machineTime is a time of the queue's state machine.
type machineTime = time.Duration

// consumer is a client's consumer.
type consumer struct {
	channel   *channel
	tag       string
	id        mq.ConsumerID
	feed      *feed
	leases    *frontend.Leases
	noAck     bool  // messages count as acknowledged when they are sent
	quorum    bool  // its queue is a quorum queue, which ignores the channel's limit
	priority  int64 // it gets messages before the consumers with a lower one
	options   mq.QueueOptions
	exclusive bool

	// Guarded by the feed's mutex:
	joined     uint64 // its number among the feed's consumers; zero if it is none of them
	inRotation bool   // it takes turns

	// Guarded by the connection's mutex:
	limit       int  // of unsettled messages; zero means none
	outstanding int  // number of unsettled messages
	reserved    int  // number of messages that were asked for under the channel's limit
	waiting     bool // it could take no more messages, and has no turns
	active      bool // between consume-ok and cancel
	leaving     bool // it asks for no more messages
	orphaned    bool // its queue has been deleted
}

// reserve returns how many messages the consumer can take, at most the given number.
func (cons *consumer) reserve(n int) int {
	ch, c := cons.channel, cons.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !cons.active || cons.leaving || c.closed:
		return 0
	case len(c.out) > maxBacklog:
		c.stalled = append(c.stalled, cons)
		return 0
	case cons.noAck:
		return n
	}
	if cons.limit > 0 {
		n = min(n, cons.limit-cons.outstanding)
	}
	if cons.sharesLimit() {
		n = min(n, ch.limit-ch.outstanding-ch.reserved)
	}
	if n > 0 {
		n = min(n, cons.leases.Room(cons.outstanding))
	}
	if n <= 0 {
		cons.waiting = true
		return 0
	}
	if cons.sharesLimit() {
		cons.reserved = n
		ch.reserved += n
	}
	return n
}

// unreserve gives back what the consumer has reserved. It returns the consumers that may
// now take messages.
func (cons *consumer) unreserve() []*consumer {
	ch, c := cons.channel, cons.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if cons.reserved == 0 {
		return nil
	}
	ch.reserved -= cons.reserved
	cons.reserved = 0
	return ch.resumable(nil)
}

// sharesLimit reports whether a limit of the channel applies. The caller has locked mu.
func (cons *consumer) sharesLimit() bool { return cons.channel.limit > 0 && !cons.quorum }

// full reports whether the consumer can take no message. The caller has locked mu.
func (cons *consumer) full() bool {
	ch := cons.channel
	return !cons.noAck && (cons.limit > 0 && cons.outstanding >= cons.limit || cons.sharesLimit() && ch.outstanding >= ch.limit)
}

// resumable appends the consumers that had to wait and can take messages again. The caller
// has locked mu.
func (ch *channel) resumable(list []*consumer) []*consumer {
	for _, cons := range ch.consumers {
		if cons.waiting && !cons.full() {
			cons.waiting = false
			list = append(list, cons)
		}
	}
	return list
}

// deliver sends a message, unless the consumer can't take it any more.
func (cons *consumer) deliver(f *feed, d mq.Delivery, now machineTime) bool {
	ch, c := cons.channel, cons.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if !cons.active || c.closed {
		return false
	}
	if cons.full() {
		cons.waiting = true
		return false
	}
	tag := ch.unsettled.add(delivery{lease: d.Lease, queue: f.queue, consumer: cons}, !cons.noAck)
	if !cons.noAck {
		cons.outstanding++
		ch.outstanding++
	}
	c.out = appendMethod(c.out, ch.number, basicDeliver{
		ConsumerTag: cons.tag, DeliveryTag: tag, Redelivered: d.Redelivered(), Exchange: vhost.Name(d.Exchange), RoutingKey: d.Key,
	})
	c.out = appendContent(c.out, ch.number, outgoing(d, now, cons.options), d.Body, c.limit)
	c.flush()
	return true
}

// cancelled ends the consumer because its queue has been deleted.
func (cons *consumer) cancelled() {
	ch, c := cons.channel, cons.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	cons.orphaned = true
	if !cons.active {
		return
	}
	cons.active = false
	delete(ch.consumers, cons.tag)
	if c.capabilities.cancelNotify && !ch.closing {
		c.out = appendMethod(c.out, ch.number, basicCancel{ConsumerTag: cons.tag, NoWait: true})
		c.flush()
	}
}
