package queue

import (
	"slices"
	"time"

	"quorumlab/internal/queue/channel"
	"quorumlab/mq"
	"quorumlab/node"
)

// pushConsumer is like mq.Consumer, but receives messages pushed by the leader instead of polling.
// It grants credit for one more message each time it releases a message, so it never exceeds its
// prefetch count.
type pushConsumer struct {
	config  mq.ConsumerConfig
	events  mq.ConsumerEvents
	channel *channel.Client
	memory  []uint64        // recently acknowledged messages, oldest first
	asked   []mq.Settlement // kind of each settlement that is awaiting a response
}

func newPushReceiver(r *receiver, open openChannel) node.Handler {
	c := &pushConsumer{config: r.config(), events: r.events()}
	c.channel = open(c.config.ClientConfig, channel.Events{Answered: c.answered, Received: c.received})
	r.consumer = c
	return flushing{r, c.channel}
}

func (c *pushConsumer) Start() { c.grant(min(c.config.Prefetch, mq.MaxBatch)) }

func (c *pushConsumer) grant(messages int) {
	c.channel.Grant(mq.Receive{Queue: c.config.Queue, Consumer: c.config.Consumer, Max: messages, Lease: c.config.Lease})
}

func (c *pushConsumer) Receive(from node.ID, m node.Message) bool {
	c.channel.Receive(from, m)
	return true
}

func (c *pushConsumer) Timeout(node.Timer) bool {
	c.channel.Timeout()
	return true
}

func (c *pushConsumer) received(r mq.Received, err error) {
	if err != nil {
		c.events.Failed(err)
	}
	for _, d := range r.Deliveries {
		if !slices.Contains(c.memory, d.Message) {
			c.events.Delivered(d)
			continue
		}
		c.events.Repeated(d)
		c.Settle(d.Lease, mq.Acknowledging)
	}
}

func (c *pushConsumer) Settle(l mq.Lease, how mq.Settlement) {
	queue, consumer, leases := c.config.Queue, c.config.Consumer, []mq.Lease{l}
	switch how {
	case mq.Returning:
		c.send(mq.Return{Queue: queue, Consumer: consumer, Leases: leases}, how)
	case mq.Rejecting:
		c.send(mq.Reject{Queue: queue, Consumer: consumer, Leases: leases}, how)
	default:
		c.remember(l.Message)
		c.send(mq.Acknowledge{Queue: queue, Consumer: consumer, Leases: leases}, how)
	}
	c.grant(1)
}

func (c *pushConsumer) remember(message uint64) {
	if !slices.Contains(c.memory, message) {
		c.memory = append(c.memory, message)
		c.memory = c.memory[max(0, len(c.memory)-c.config.Remember):]
	}
}

func (c *pushConsumer) Extend(l mq.Lease, timeout time.Duration) { c.extend(l, timeout, mq.Extending) }

func (c *pushConsumer) Postpone(l mq.Lease, delay time.Duration) {
	c.extend(l, delay, mq.Postponing)
	c.grant(1)
}

func (c *pushConsumer) extend(l mq.Lease, timeout time.Duration, how mq.Settlement) {
	c.send(mq.Extend{Queue: c.config.Queue, Consumer: c.config.Consumer, Leases: []mq.Lease{l}, Timeout: timeout}, how)
}

func (c *pushConsumer) Forget(mq.Lease) { c.grant(1) }

func (c *pushConsumer) send(settlement mq.Command, how mq.Settlement) {
	c.asked = append(c.asked, how)
	c.channel.Send(settlement)
}

func (c *pushConsumer) answered(settlement mq.Command, answer []byte) {
	how := c.asked[0]
	c.asked = c.asked[1:]
	var err error
	if isRejected(answer) {
		err = mq.Acknowledge{}.Result(answer) // all commands encode errors in the same way
	}
	_, _, leases := settlementOf(settlement)
	c.events.Settled(leases[0], how, err)
}
