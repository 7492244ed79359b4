package amqp

import (
	"net"
	"sync"
	"time"
)

const (
	// maxBacklog is how much may wait for a slow client before it gets no more messages.
	maxBacklog = 1 << 20
	// keptBuffer is the length of the longest buffer that a channel keeps for messages.
	keptBuffer = 64 << 10
)

// output collects what a client gets. A goroutine writes it; it exists only while there is
// something to write. The mutex also guards the state of the connection's channels.
type output struct {
	mu      sync.Mutex
	to      net.Conn
	out     []byte // not yet written
	spare   []byte // memory for the next out
	writing bool
	idle    sync.Cond // signals that writing has ended
	closed  bool
	wrote   bool // since the last heartbeat
	beat    *time.Timer

	confirming []*channel  // channels with confirmations that are not in out yet
	stalled    []*consumer // consumers that wait until less is waiting
}

func (o *output) init(to net.Conn) { o.to, o.idle.L = to, &o.mu }

// reply sends a method.
func reply[M encoder](c *connection, channel uint16, m M) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = appendMethod(c.out, channel, m)
	c.flush()
}

// flush makes sure that out will be written. The caller has locked mu.
func (o *output) flush() {
	if !o.writing && !o.closed {
		o.writing = true
		go o.write()
	}
}

func (o *output) write() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for !o.closed {
		o.confirm()
		if len(o.out) == 0 {
			break
		}
		out := o.out
		o.out, o.wrote = o.spare[:0], true
		o.mu.Unlock()
		_, err := o.to.Write(out)
		o.mu.Lock()
		o.spare = out[:0]
		if err != nil {
			o.closed = true
			o.to.Close() // ends the reading goroutine
		}
		if len(o.stalled) > 0 && len(o.out) < maxBacklog {
			stalled := o.stalled
			o.stalled = nil
			o.mu.Unlock()
			resume(stalled)
			o.mu.Lock()
		}
	}
	o.writing = false
	o.idle.Broadcast()
}

// startHeartbeats sends a heartbeat whenever nothing else was sent for half the interval.
func (o *output) startHeartbeats(interval time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.beat = time.AfterFunc(interval/2, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.closed {
			return
		}
		if !o.wrote {
			o.spare = nil // an idle connection needs no memory for long answers
			start := len(o.out)
			o.out = endFrame(beginFrame(o.out, frameHeartbeat, 0), start)
			o.flush()
		}
		o.wrote = false
		o.beat.Reset(interval / 2)
	})
}

// close writes what is left, and nothing after it.
func (o *output) close() {
	o.to.SetWriteDeadline(time.Now().Add(closeTimeout))
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.writing {
		o.idle.Wait()
	}
	o.closed = true
	if o.beat != nil {
		o.beat.Stop()
	}
}
