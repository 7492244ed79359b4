package mqtt

import (
	"errors"
	"fmt"
	"os"
	"time"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// A client that connects again may still have a connection, to any server. That server gets a
// call: a message with the client's name in the server's own queue.

const (
	takeOverTimeout = front.GatewayTimeout + 5*time.Second
	// A server counts as dead if it has left a call in its queue for so many attempts to get the
	// lock, which take 0.7 s. Each attempt needs answers from the queue, so the time in which
	// the whole cluster stands still doesn't count. See also mayHaveDied.
	silentAttempts = 19
	maxRetryDelay  = 50 * time.Millisecond
)

var errElsewhere = errors.New("the client is connected to another server, which doesn't end that connection")

var errAbandoned = errors.New("the client has given up its connection")

func takeoverQueue(g mq.GatewayID) string { return fmt.Sprintf("mqtt-server/%d", g) }

// takeOver takes the lock and loads the state. It reports whether there is one.
func (s *session) takeOver() (exists bool, err error) {
	var notified mq.GatewayID
	silent := 0
	for waited, pause := time.Duration(0), time.Millisecond; waited < takeOverTimeout; pause = min(2*pause, maxRetryDelay) {
		var lockErr error
		// Queues of release 0.2 have other options.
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
				s.gateway.Log.Warn("MQTT: a client's previous server doesn't answer; ending its connections", "client", s.client, "gateway", other)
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

// mayHaveDied reports whether there is a sign that a silent server is dead. A slow one keeps its other
// clients, until its gateway expires.
func (g *gateway) mayHaveDied() bool {
	q, ok := g.Queue.(interface{ ExitedWithin(time.Duration) bool })
	return !ok || q.ExitedWithin(takeOverTimeout)
}

// handleTakeovers ends the connections of clients that have connected to other servers.
func (g *gateway) handleTakeovers() {
	receive := mq.Receive{Queue: takeoverQueue(g.ID), Consumer: g.ID.Consumer(0), Max: mq.MaxBatch, Remove: true}
	g.Do(receive, func(response []byte, _ error) {
		received, err := receive.Result(response)
		if err != nil {
			return // a lost call is repeated
		}
		g.queueClock.set(received.Now)
		if len(received.Deliveries) > 0 {
			g.handleTakeovers() // there may be more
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

// admit makes a connection that of its client. It ends an earlier one to this server, and waits for
// that. So the connections of a client take turns in the order in which they came, and the newest
// stays. admit returns false if this one has been given up.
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

// forget undoes admit.
func (g *gateway) forget(c *connection) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.clients[c.client] == c {
		delete(g.clients, c.client)
	}
	close(c.done)
}

// A client that gets no CONNACK in time closes its connection and opens another, perhaps to another
// server. When the server goes on, these old CONNECTs must not take the session from the live one.
// Packets behind a CONNECT are still handled, because a client need not wait for the CONNACK.

// isReplaced reports whether a newer connection is waiting, and this one has nothing to do.
func (c *connection) isReplaced() bool { return c.cause.Load() != 0 && c.in.Buffered() == 0 }

// endOfStreamWait is how long isAbandoned reads. The end has usually arrived before.
const endOfStreamWait = 5 * time.Millisecond

// isAbandoned reports whether the client has sent only a CONNECT, and has closed or replaced the
// connection. It must not be called once the reader runs.
func (c *connection) isAbandoned() bool {
	if c.cause.Load() != 0 {
		return c.isReplaced()
	}
	c.extend(c.conn.SetReadDeadline, endOfStreamWait)
	_, err := c.in.Peek(1)
	c.extendReadDeadline()
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}
