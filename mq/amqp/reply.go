package amqp

import "quorumlab/mq"

// replyTo is the pseudo-queue from which clients consume replies with RabbitMQ's direct reply-to
// feature. Each such consumer is backed by a private queue, whose name replaces replyTo in the
// client's requests.
const replyTo = "amq.rabbitmq.reply-to"

func (ch *channel) consumeReplies(m basicConsume, cons *consumer) *exception {
	if !m.NoAck {
		return newException(preconditionFailed, "reply consumer cannot acknowledge")
	}
	if ch.replyQueue() != "" {
		return newException(preconditionFailed, "reply consumer already set")
	}
	c := ch.connection
	queue := c.host.Qualify(randomName(replyTo + "."))
	options := mq.QueueOptions{Owner: c.owner, AutoDelete: true, DeliveryLimit: mq.NoDeliveryLimit}
	if _, err := c.declare(mq.DeclareQueue{Queue: queue, Options: options}); err != nil {
		return queueException(queue, err)
	}
	c.own(queue)
	if e := c.bindToDefault(queue); e != nil {
		return e
	}
	c.mu.Lock()
	ch.replies = queue
	c.mu.Unlock()
	return ch.subscribe(m, cons, queue, options)
}

// replyQueue returns the name of the channel's direct reply-to queue, or "" if it has none.
func (ch *channel) replyQueue() string {
	ch.connection.mu.Lock()
	defer ch.connection.mu.Unlock()
	return ch.replies
}

// inspectReplies handles queue.declare for replyTo, which always exists, and for individual reply
// queues. Any client can use it to check whether a requester is still waiting for a reply.
func (ch *channel) inspectReplies(name string) (mq.QueueStatistics, *exception) {
	if name != replyTo {
		if _, e := ch.inspect(ch.connection.host.Qualify(name)); e != nil && e.code != resourceLocked {
			return mq.QueueStatistics{}, e
		}
	}
	return mq.QueueStatistics{Subscriptions: 1}, nil
}
