package amqp

import (
	"time"

	"quorumlab/internal/server/frontend"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// machineTime is a time on the clock of the queue's state machine.
type machineTime = time.Duration

// consumer is a subscription that a client created with basic.consume.
type consumer struct {
	channel   *channel
	tag       string
	id        mq.ConsumerID
	feed      *feed
	leases    *frontend.Leases
	noAck     bool  // messages are acknowledged automatically when they are sent
	quorum    bool  // consumes from a quorum queue, so the channel-wide limit does not apply
	priority  int64 // consumers with a higher priority receive messages first
	options   mq.QueueOptions
	exclusive bool

	// The following fields are guarded by the feed's mutex.
	joined     uint64 // order in which the consumer subscribed to its queue on this server; zero if it is not subscribed
	inRotation bool   // the consumer is in the feed's rotation

	// The following fields are guarded by the connection's mutex.
	limit       int  // prefetch limit; zero means unlimited
	outstanding int  // number of unsettled messages
	reserved    int  // messages reserved against the channel-wide limit
	waiting     bool // the consumer reached a limit, and is offered no messages until it is resumed
	active      bool // true from consume-ok until the consumer is cancelled
	leaving     bool // the consumer is being cancelled and requests no more messages
	orphaned    bool // the consumer's queue has been deleted
}

// reserve returns the number of messages, up to n, that the consumer can accept, and reserves them
// against the channel-wide limit if one applies. If the result is not zero, the caller must call
// unreserve when its fetch has completed.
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
		c.fetches.Add(1)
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
	c.fetches.Add(1)
	return n
}

// unreserve releases the part of the channel-wide prefetch limit that the consumer reserved for a
// fetch, and returns the consumers that can now accept messages again.
func (cons *consumer) unreserve() []*consumer {
	ch, c := cons.channel, cons.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetches.Done()
	if cons.reserved == 0 {
		return nil
	}
	ch.reserved -= cons.reserved
	cons.reserved = 0
	return ch.resumable(nil)
}

// sharesLimit reports whether a channel-wide prefetch limit applies to the consumer. The caller
// must hold the connection's mutex.
func (cons *consumer) sharesLimit() bool { return cons.channel.limit > 0 && !cons.quorum }

// full reports whether the consumer has reached a prefetch limit. The caller must hold the
// connection's mutex.
func (cons *consumer) full() bool {
	ch := cons.channel
	return !cons.noAck && (cons.limit > 0 && cons.outstanding >= cons.limit || cons.sharesLimit() && ch.outstanding >= ch.limit)
}

// resumable appends to list the waiting consumers that can accept messages again, and marks them as
// no longer waiting. The caller must hold the connection's mutex.
func (ch *channel) resumable(list []*consumer) []*consumer {
	for _, cons := range ch.consumers {
		if cons.waiting && !cons.full() {
			cons.waiting = false
			list = append(list, cons)
		}
	}
	return list
}

// deliver sends a message to the consumer. It returns false if the consumer can no longer accept
// the message.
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

// cancelled stops the consumer after its queue has been deleted, and notifies the client if it
// supports basic.cancel.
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
