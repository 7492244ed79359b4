package amqp

import (
	"errors"
	"math"
	"strings"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

func (ch *channel) qos(m basicQos) *exception {
	if m.PrefetchSize != 0 {
		return refuse(notImplemented, "prefetch_size!=0 (%d)", m.PrefetchSize)
	}
	if !m.Global {
		ch.prefetch = int(m.PrefetchCount)
		return answer(ch, false, basicQosOk{})
	}
	c := ch.connection
	c.mu.Lock()
	ch.limit = int(m.PrefetchCount)
	relieved := ch.relieved(nil)
	c.mu.Unlock()
	resume(relieved)
	return answer(ch, false, basicQosOk{})
}

func (ch *channel) consume(m basicConsume) *exception {
	x := &consumer{channel: ch, tag: m.ConsumerTag, id: ch.connection.gateway.NewConsumer(), noAck: m.NoAck, limit: ch.prefetch}
	for _, a := range m.Arguments {
		switch {
		case a.Name == "x-priority":
			var ok bool
			if x.priority, ok = a.Int(); !ok {
				return refuse(preconditionFailed, "invalid arg 'x-priority' for consumer: %s", describeArgument(a))
			}
		case a.Name != "x-cancel-on-ha-failover" && strings.HasPrefix(a.Name, "x-"):
			return refuse(notImplemented, "consumer argument '%s' = %v", a.Name, a.Value)
		}
	}
	if x.tag == "" {
		x.tag = randomName("amq.ctag")
	}
	c := ch.connection
	c.mu.Lock()
	_, used := ch.consumers[x.tag]
	c.mu.Unlock()
	if used {
		return refuse(notAllowed, "attempt to reuse consumer tag '%s'", x.tag)
	}
	if m.Queue == replyTo {
		return ch.consumeReplies(m, x)
	}
	name, e := ch.queueName(m.Queue)
	if e != nil {
		return e
	}
	q, e := ch.inspect(name)
	if e != nil {
		return e
	}
	return ch.subscribe(m, x, name, q)
}

// subscribe begins to pass the messages of a queue to a consumer.
func (ch *channel) subscribe(m basicConsume, x *consumer, queue string, q mq.QueueStatistics) *exception {
	c := ch.connection
	x.options = q.Options
	err := front.Tell(c.gateway, mq.Subscribe{Queue: queue, Consumer: x.id, Exclusive: m.Exclusive})
	switch {
	case errors.Is(err, mq.ErrInUse):
		return refuse(accessRefused, "queue '%s' in vhost '/' in exclusive use", queue)
	case err != nil:
		return queueException(queue, err)
	}
	c.gateway.add(x, queue, q.Options.SingleActive)
	c.mu.Lock()
	x.active = !ch.closing && !ch.released
	if x.active {
		ch.consumers[x.tag] = x
		if !m.NoWait {
			c.out = appendMethod(c.out, ch.number, basicConsumeOk{ConsumerTag: x.tag})
			c.flush()
		}
	}
	active := x.active
	c.mu.Unlock()
	if active {
		x.feed.resume(x)
	} else { // the channel was closed in the meantime
		x.feed.remove(x)
	}
	return nil
}

func (ch *channel) cancel(m basicCancel) *exception {
	c := ch.connection
	c.mu.Lock()
	x := ch.consumers[m.ConsumerTag]
	delete(ch.consumers, m.ConsumerTag)
	if x != nil {
		x.active = false
		if x.feed.queue == ch.replies {
			ch.replies = ""
		}
	}
	c.mu.Unlock()
	if x != nil {
		x.feed.remove(x)
	}
	return answer(ch, m.NoWait, basicCancelOk{ConsumerTag: m.ConsumerTag})
}

// get delivers one message, if there is one.
func (ch *channel) get(m basicGet) *exception {
	name, e := ch.queueName(m.Queue)
	if e != nil {
		return e
	}
	c := ch.connection
	received := front.Begin(c.gateway, mq.Receive{Queue: name, Consumer: c.gateway.holder(), Max: 1, Lease: mq.MaxLease})
	rest, e := ch.inspect(name)
	result, err := received()
	if err != nil {
		return queueException(name, err)
	}
	if len(result.Deliveries) == 0 && e == nil {
		return answer(ch, false, basicGetEmpty{})
	}
	feed := c.gateway.feed(name)
	if e != nil { // the queue belongs to another connection
		for _, d := range result.Deliveries {
			feed.settle(returned, d.Lease)
		}
		return e
	}
	d := result.Deliveries[0]
	if !ch.got(d, result.Now, feed, m.NoAck, rest) {
		feed.settle(returned, d.Lease)
	} else if m.NoAck {
		feed.settle(acknowledged, d.Lease)
	}
	return nil
}

// got sends the answer to basic.get, unless the channel has been closed.
func (ch *channel) got(d mq.Delivery, now machineTime, feed *feed, noAck bool, rest mq.QueueStatistics) bool {
	c := ch.connection
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.closing || ch.released {
		return false
	}
	tag := ch.unsettled.add(delivery{lease: d.Lease, feed: feed}, !noAck)
	c.out = appendMethod(c.out, ch.number, basicGetOk{
		DeliveryTag: tag, Redelivered: d.Redelivered(), Exchange: d.Exchange, RoutingKey: d.Key,
		MessageCount: uint32(min(rest.Ready, math.MaxUint32)),
	})
	c.out = appendContent(c.out, ch.number, outgoing(d, now, rest.Options), d.Body, c.limit)
	c.flush()
	return true
}

// replyTo is the name under which clients consume the answers to their requests. Each such
// consumer has a queue of its own. Requests carry the name of that queue instead.
const replyTo = "amq.rabbitmq.reply-to"

func (ch *channel) consumeReplies(m basicConsume, x *consumer) *exception {
	if !m.NoAck {
		return refuse(preconditionFailed, "reply consumer cannot acknowledge")
	}
	if ch.replyQueue() != "" {
		return refuse(preconditionFailed, "reply consumer already set")
	}
	queue := randomName(replyTo)
	c := ch.connection
	options := mq.QueueOptions{Owner: c.owner, AutoDelete: true, DeliveryLimit: mq.NoDeliveryLimit}
	if _, err := front.Ask(c.gateway, mq.DeclareQueue{Queue: queue, Options: options}); err != nil {
		return queueException(queue, err)
	}
	c.mu.Lock()
	c.exclusive[queue] = true
	ch.replies = queue
	c.mu.Unlock()
	return ch.subscribe(m, x, queue, mq.QueueStatistics{Options: options})
}

// replyQueue returns the name of the queue for answers, or an empty one.
func (ch *channel) replyQueue() string {
	ch.connection.mu.Lock()
	defer ch.connection.mu.Unlock()
	return ch.replies
}

// queueName returns the name that a method means if it leaves out the queue's.
func (ch *channel) queueName(name string) (string, *exception) {
	if name != "" {
		return name, nil
	}
	if ch.lastQueue == "" {
		return "", refuse(notFound, "no previously declared queue")
	}
	return ch.lastQueue, nil
}

// inspect describes a queue that the connection may use.
func (ch *channel) inspect(name string) (mq.QueueStatistics, *exception) {
	q, err := front.Ask(ch.connection.gateway, mq.Statistics{Queue: name})
	if err != nil {
		return q, queueException(name, err)
	}
	if q.Options.Owner != 0 && q.Options.Owner != ch.connection.owner {
		return q, refuse(resourceLocked, "cannot obtain exclusive access to locked queue '%s' in vhost '/'. It could be originally "+
			"declared on another connection or the exclusive property value does not match that of the original declaration.", name)
	}
	return q, nil
}

func queueException(name string, err error) *exception {
	switch {
	case errors.Is(err, mq.ErrUnknownQueue):
		return refuse(notFound, "no queue '%s' in vhost '/'", name)
	case errors.Is(err, mq.ErrUnknownGateway):
		return refuse(connectionForced, "the server was cut off from the queue; connect again")
	}
	var refused *mq.Error
	if errors.As(err, &refused) {
		return refuse(preconditionFailed, "queue '%s' in vhost '/': %v", name, err)
	}
	return refuse(internalError, "%v", err)
}
