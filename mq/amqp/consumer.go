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
	joined  uint64 // its number among the feed's consumers; zero if it is none of them
	turning bool   // it takes turns

	// Guarded by the connection's mutex:
	limit       int  // of unsettled messages; zero means none
	outstanding int  // number of unsettled messages
	reserved    int  // number of messages that were asked for under the channel's limit
	waits       bool // it could take no more messages, and has no turns
	active      bool // between consume-ok and cancel
	leaving     bool // it asks for no more messages
	orphaned    bool // its queue has been deleted
}

// reserve returns how many messages the consumer can take, at most the given number.
func (x *consumer) reserve(n int) int {
	ch, c := x.channel, x.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !x.active || x.leaving || c.closed:
		return 0
	case len(c.out) > maxBacklog:
		c.stalled = append(c.stalled, x)
		return 0
	case x.noAck:
		return n
	}
	if x.limit > 0 {
		n = min(n, x.limit-x.outstanding)
	}
	if x.sharesLimit() {
		n = min(n, ch.limit-ch.outstanding-ch.reserved)
	}
	if n > 0 {
		n = min(n, x.leases.Room(x.outstanding))
	}
	if n <= 0 {
		x.waits = true
		return 0
	}
	if x.sharesLimit() {
		x.reserved = n
		ch.reserved += n
	}
	return n
}

// unreserve gives back what the consumer has reserved. It returns the consumers that may
// now take messages.
func (x *consumer) unreserve() []*consumer {
	ch, c := x.channel, x.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if x.reserved == 0 {
		return nil
	}
	ch.reserved -= x.reserved
	x.reserved = 0
	return ch.relieved(nil)
}

// sharesLimit reports whether a limit of the channel applies. The caller has locked mu.
func (x *consumer) sharesLimit() bool { return x.channel.limit > 0 && !x.quorum }

// full reports whether the consumer can take no message. The caller has locked mu.
func (x *consumer) full() bool {
	ch := x.channel
	return !x.noAck && (x.limit > 0 && x.outstanding >= x.limit || x.sharesLimit() && ch.outstanding >= ch.limit)
}

// relieved appends the consumers that had to wait and can take messages again. The caller
// has locked mu.
func (ch *channel) relieved(list []*consumer) []*consumer {
	for _, x := range ch.consumers {
		if x.waits && !x.full() {
			x.waits = false
			list = append(list, x)
		}
	}
	return list
}

// deliver sends a message, unless the consumer can't take it any more.
func (x *consumer) deliver(f *feed, d mq.Delivery, now machineTime) bool {
	ch, c := x.channel, x.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if !x.active || c.closed {
		return false
	}
	if x.full() {
		x.waits = true
		return false
	}
	tag := ch.unsettled.add(delivery{lease: d.Lease, queue: f.queue, consumer: x}, !x.noAck)
	if !x.noAck {
		x.outstanding++
		ch.outstanding++
	}
	c.out = appendMethod(c.out, ch.number, basicDeliver{
		ConsumerTag: x.tag, DeliveryTag: tag, Redelivered: d.Redelivered(), Exchange: vhost.Name(d.Exchange), RoutingKey: d.Key,
	})
	c.out = appendContent(c.out, ch.number, outgoing(d, now, x.options), d.Body, c.limit)
	c.flush()
	return true
}

// cancelled ends the consumer because its queue has been deleted.
func (x *consumer) cancelled() {
	ch, c := x.channel, x.channel.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	x.orphaned = true
	if !x.active {
		return
	}
	x.active = false
	delete(ch.consumers, x.tag)
	if c.able.cancelNotify && !ch.closing {
		c.out = appendMethod(c.out, ch.number, basicCancel{ConsumerTag: x.tag, NoWait: true})
		c.flush()
	}
}
