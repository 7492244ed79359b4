package amqp

import "quorumlab/mq"

// replyTo is the name under which clients consume the answers to their requests. Each such
// consumer has a queue of its own. Requests carry the name of that queue instead.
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
	if _, err := declare(c.gateway, mq.DeclareQueue{Queue: queue, Options: options}); err != nil {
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

// replyQueue returns the name of the queue for answers, or an empty one.
func (ch *channel) replyQueue() string {
	ch.connection.mu.Lock()
	defer ch.connection.mu.Unlock()
	return ch.replies
}

// inspectReplies answers the declaration of replyTo, which always exists, or of a queue for
// answers. So any client can find out whether the sender of a request still waits.
func (ch *channel) inspectReplies(name string) (mq.QueueStatistics, *exception) {
	if name != replyTo {
		if _, e := ch.inspect(ch.connection.host.Qualify(name)); e != nil && e.code != resourceLocked {
			return mq.QueueStatistics{}, e
		}
	}
	return mq.QueueStatistics{Subscriptions: 1}, nil
}
