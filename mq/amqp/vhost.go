package amqp

import (
	"errors"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// Names of queues and exchanges get the prefix of their virtual host as soon as a method has checked
// them, and lose it when they are sent to a client. See package vhost.

// watchVhost checks that the connection's host exists, and ends the connection when the host is deleted.
func (c *connection) watchVhost(q front.Queue) error {
	if c.host == vhost.Default {
		return nil
	}
	check := mq.Statistics{Queue: c.host.Marker()}
	stop := q.Watch(check.Queue, func() {
		q.Do(check, func(response []byte, err error) {
			if _, mqErr := check.Result(response); err == nil && errors.Is(mqErr, mq.ErrUnknownQueue) {
				c.abort(c.hostDeleted())
			}
		})
	})
	c.stopWatch = stop
	switch exists, err := c.host.Exists(q); {
	case err != nil:
		return newException(internalError, "%v", err)
	case !exists:
		return newException(notAllowed, "vhost %s not found", c.host).causedBy(idConnectionOpen)
	}
	return nil
}

func (c *connection) hostDeleted() *exception {
	return newException(connectionForced, "vhost '%s' is deleted", c.host)
}

// bindToDefault binds a queue to the default exchange of its host. Every declaration does so,
// because the server of the first one may have crashed before.
func (c *connection) bindToDefault(queue string) *exception {
	if c.host == vhost.Default {
		return nil
	}
	_, err := front.Ask(c.gateway, mq.Bind{Exchange: c.host.Qualify(""), Queue: queue, Pattern: vhost.Name(queue)})
	if errors.Is(err, mq.ErrUnknownExchange) {
		_, _ = front.Ask(c.gateway, mq.DeleteQueue{Queue: queue})
		return c.hostDeleted()
	} else if err != nil && !errors.Is(err, mq.ErrUnknownQueue) {
		if errors.Is(err, mq.ErrBadPattern) { // nothing could reach a queue with this name
			_, _ = front.Ask(c.gateway, mq.DeleteQueue{Queue: queue})
		}
		return queueException(queue, err)
	}
	return nil
}

// qualifyExchange is Qualify for publishers, most of which use one exchange again and again.
func (ch *channel) qualifyExchange(name string) string {
	if ch.lastExchange == "" || vhost.Name(ch.lastExchange) != name {
		ch.lastExchange = ch.connection.host.Qualify(name)
	}
	return ch.lastExchange
}

// qualifyDeadLetters makes a queue's dead letters stay in its host.
func qualifyDeadLetters(h vhost.Host, exchange string) string {
	if exchange == "" || exchange == mq.DefaultExchange && h == vhost.Default {
		return exchange
	}
	if exchange == mq.DefaultExchange {
		exchange = ""
	}
	return h.Qualify(exchange)
}

// describe names a queue or an exchange as RabbitMQ does.
func describe(kind, qualified string) string {
	host, name := vhost.Split(qualified)
	return kind + " '" + name + "' in vhost '" + string(host) + "'"
}

func queueText(name string) string    { return describe("queue", name) }
func exchangeText(name string) string { return describe("exchange", name) }
