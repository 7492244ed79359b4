package amqp

import (
	"encoding/binary"
	"net"
	"time"
)

// awaitUnblocked delays a basic.publish frame while the queue is low on memory or disk space. As in
// RabbitMQ, the server stops reading from the connection in the meantime, and connections that do
// not publish are unaffected.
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

// continuesTransaction reports whether the channel has an open transaction that already contains
// messages. Such a transaction is allowed to finish, because its memory may be the reason why
// publishers are blocked, and the server can detect a disconnected client only by reading.
func (c *connection) continuesTransaction(number uint16) bool {
	ch := c.channels[number]
	if ch == nil {
		return false
	}
	ch.wait()
	return ch.tx != nil && len(ch.tx.publishes) > 0
}

// hasEnded reports whether another goroutine has aborted the connection or failed to write to it.
func (c *connection) hasEnded() bool {
	// clearing the deadline changes nothing, but tells us whether the socket is closed
	err := c.net.SetWriteDeadline(time.Time{})
	c.mu.Lock()
	defer c.mu.Unlock()
	return err != nil || c.closed || c.failure != nil
}
