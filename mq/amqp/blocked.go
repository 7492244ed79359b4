package amqp

import (
	"encoding/binary"
	"net"
	"time"
)

// awaitUnblocked waits before a publish while the queue is short of memory or disk space. As in RabbitMQ,
// the connection isn't read meanwhile, and connections that don't publish are not affected.
func (c *connection) awaitUnblocked(f frame) error {
	if f.kind != frameMethod || len(f.payload) < 4 || binary.BigEndian.Uint32(f.payload) != idBasicPublish {
		return nil
	}
	reason, changed := c.gateway.Blocked()
	if changed == nil || c.continuesTransaction(f.channel) {
		return nil
	}
	c.client.In.SetBlocked(true)
	defer c.client.In.SetBlocked(false)
	if c.capabilities.blocked {
		reply(c, 0, connectionBlocked{Reason: reason})
	}
	check := time.NewTicker(closeTimeout / 4)
	defer check.Stop()
	for ; changed != nil; _, changed = c.gateway.Blocked() {
		select {
		case <-changed:
		case <-check.C:
			if c.hasEnded() {
				return net.ErrClosed
			}
		}
	}
	c.SetBlocked(false)
	return nil
}

// continuesTransaction reports whether a channel has messages in a transaction. It may finish that. Its
// memory could be the reason for the block, and only reading tells whether the client has left.
func (c *connection) continuesTransaction(number uint16) bool {
	ch := c.channels[number]
	if ch == nil {
		return false
	}
	ch.wait()
	return ch.tx != nil && len(ch.tx.publishes) > 0
}

// hasEnded reports whether another goroutine has ended the connection, or couldn't write to it.
func (c *connection) hasEnded() bool {
	err := c.net.SetWriteDeadline(time.Time{}) // changes nothing, but fails after Close
	c.mu.Lock()
	defer c.mu.Unlock()
	return err != nil || c.closed || c.failure != nil
}
