package mqtt

import (
	"errors"
	"fmt"
	"os"
	"time"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// When a client reconnects, its previous connection may still be open on any server. That server is
// sent a takeover request: a message that contains the client ID, published to the server's private
// queue.

const (
	takeOverTimeout = front.GatewayTimeout + 5*time.Second
	// A server is presumed dead if it leaves a takeover request unread for silentAttempts attempts
	// to acquire the lock, which take about 0.7 s. Each attempt requires responses from the queue,
	// so time in which the whole cluster is stalled is not counted. See also mayHaveDied.
	silentAttempts = 19
	maxRetryDelay  = 50 * time.Millisecond
)

var errElsewhere = errors.New("timed out waiting for another server to close the client's previous connection")

var errAbandoned = errors.New("the client abandoned the connection")

func takeoverQueue(g mq.GatewayID) string { return fmt.Sprintf("mqtt-server/%d", g) }

// takeOver acquires the session lock, evicting any other connection, and loads the session's state.
// It reports whether the session exists.
func (s *session) takeOver() (exists bool, err error) {
	var notified mq.GatewayID
	silent := 0
	for waited, pause := time.Duration(0), time.Millisecond; waited < takeOverTimeout; pause = min(2*pause, maxRetryDelay) {
		var lockErr error
		// Queues created by release 0.2 have different options, so tolerate a mismatch.
		s.do(must(mq.DeclareQueue{Queue: s.queue, Options: mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit}}, mq.ErrMismatch))
		s.do(s.lock(&lockErr))
		if exists, err = s.load(); err != nil || lockErr == nil {
			return exists, err
		}
		if err := except(lockErr, mq.ErrInUse, mq.ErrUnknownQueue); err != nil {
			return false, err
		}
		if s.abandoned() {
			return false, errAbandoned
		}
		if other := s.Gateway; other != 0 && other != s.gateway.ID {
			var requests mq.QueueStatistics
			s.do(query(mq.Statistics{Queue: takeoverQueue(other)}, &requests, mq.ErrUnknownQueue))
			if err := s.wait(); err != nil {
				return false, err
			}
			silent++
			if other != notified || requests.Ready == 0 {
				notified, silent = other, 0
				s.do(must(mq.Publish{Key: takeoverQueue(other), Messages: [][]byte{[]byte(s.client)}}, mq.ErrUnknownQueue))
			} else if silent >= silentAttempts && s.gateway.mayHaveDied() {
				s.gateway.Log.Warn("MQTT: a client's previous server is not responding; closing all of that server's connections", "client", s.client, "gateway", other)
				s.do(must(mq.KeepAlive{Gateway: other}, mq.ErrUnknownGateway))
				continue
			}
		}
		if !s.gateway.sleep(pause) {
			return false, front.ErrClosed
		}
		waited += pause
	}
	return false, errElsewhere
}

// mayHaveDied reports whether there is evidence that an unresponsive server has died. A server that
// is merely slow keeps its other clients until its gateway expires.
func (g *gateway) mayHaveDied() bool {
	q, ok := g.Queue.(interface{ ExitedWithin(time.Duration) bool })
	return !ok || q.ExitedWithin(takeOverTimeout)
}

// handleTakeovers reads this server's takeover requests, and closes the connections of clients that
// have reconnected to other servers.
func (g *gateway) handleTakeovers() {
	receive := mq.Receive{Queue: takeoverQueue(g.ID), Consumer: g.ID.Consumer(0), Max: mq.MaxBatch, Remove: true}
	g.Do(receive, func(response []byte, _ error) {
		received, err := receive.Result(response)
		if err != nil {
			return // the sender repeats a lost request
		}
		g.queueClock.set(received.Now)
		if len(received.Deliveries) > 0 {
			g.handleTakeovers() // more requests may be waiting
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, d := range received.Deliveries {
			if c := g.clients[string(d.Body)]; c != nil {
				c.takenOver()
			}
		}
	})
}

// admit registers c as its client's current connection. If the client has an earlier connection to
// this server, admit closes it and waits for it to finish. A client's connections therefore take
// over the session in order of arrival, and the newest one wins. It returns false if c has been
// abandoned or replaced.
func (g *gateway) admit(c *connection) bool {
	g.mu.Lock()
	contested := g.clients[c.client] != nil
	g.mu.Unlock()
	if contested && c.isAbandoned() {
		return false
	}
	g.mu.Lock()
	old := g.clients[c.client]
	g.clients[c.client] = c
	g.mu.Unlock()
	if old == nil {
		return true
	}
	old.takenOver()
	<-old.done
	return !c.isReplaced()
}

// forget unregisters a connection that was passed to admit, allowing the client's next connection
// to proceed.
func (g *gateway) forget(c *connection) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.clients[c.client] == c {
		delete(g.clients, c.client)
	}
	close(c.done)
}

// A client that does not receive a CONNACK in time closes its connection and opens another, perhaps
// to a different server. When the stalled server resumes, these stale CONNECT packets must not take
// the session away from the live connection. Any packets that follow a CONNECT are still handled,
// because a client is not required to wait for the CONNACK.

// isReplaced reports whether a newer connection is waiting for the session and this connection has
// no buffered packets.
func (c *connection) isReplaced() bool { return c.cause.Load() != 0 && c.in.Buffered() == 0 }

// endOfStreamWait is how long isAbandoned waits for EOF. If the client has closed the connection,
// the EOF has usually arrived already.
const endOfStreamWait = 5 * time.Millisecond

// isAbandoned reports whether the client sent nothing but a CONNECT packet and then closed or
// replaced the connection. It must not be called after the reader goroutine has started.
func (c *connection) isAbandoned() bool {
	if c.cause.Load() != 0 {
		return c.isReplaced()
	}
	c.extend(c.conn.SetReadDeadline, endOfStreamWait)
	_, err := c.in.Peek(1)
	c.extendReadDeadline()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
