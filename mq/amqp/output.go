package amqp

import (
	"io"
	"net"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
)

const (
	// maxBacklog is how much may wait for a slow client before it gets no more messages.
	maxBacklog = 1 << 20
	// freeOutput is the memory for output that every connection may keep, without counting it.
	freeOutput = 8 << 10
)

// output collects what a client gets. A goroutine writes it; it exists only while there is
// something to write. The mutex also guards the state of the connection's channels.
type output struct {
	mu             sync.Mutex
	to             net.Conn
	out            []byte // not yet written
	spare          []byte // memory for the next out
	writing        bool
	inWrite        int // capacity of the buffer that is being written
	account        *budget.Account
	writer         io.Writer // writes to the connection, and tells the account
	counted        int       // bytes in the account
	idle           sync.Cond // signals that writing has ended
	closed         bool
	wrote          bool // since the last heartbeat
	heartbeatTimer *time.Timer

	confirming []*channel  // channels with confirmations that are not in out yet
	stalled    []*consumer // consumers that wait until less is waiting
}

func (o *output) init(to net.Conn, account *budget.Account) {
	o.to = to
	o.account = account
	o.writer = account.Writer(to)
	o.idle.L = &o.mu
}

// count tells the account how much memory the buffers have. The caller has locked mu.
func (o *output) count() {
	bytes := cap(o.out) + cap(o.spare) + o.inWrite
	if bytes <= freeOutput {
		bytes = 0
	}
	o.account.Add(bytes - o.counted)
	o.counted = bytes
}

// shrink gives up the empty buffers if others may need their memory. The caller has locked mu.
func (o *output) shrink() {
	if o.counted > 0 && !o.account.Plenty() {
		o.spare = nil
		if len(o.out) == 0 {
			o.out = nil
		}
	}
	o.count()
}

// reply sends a method.
func reply[M encoder](c *connection, channel uint16, m M) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = appendMethod(c.out, channel, m)
	c.flush()
}

// flush makes sure that out will be written. The caller has locked mu.
func (o *output) flush() {
	o.count()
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
		o.spare, o.inWrite = nil, cap(out)
		o.mu.Unlock()
		_, err := o.writer.Write(out)
		o.mu.Lock()
		o.spare, o.inWrite = out[:0], 0
		o.shrink()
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
	o.heartbeatTimer = time.AfterFunc(interval/2, func() {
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
		o.heartbeatTimer.Reset(interval / 2)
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
	if o.heartbeatTimer != nil {
		o.heartbeatTimer.Stop()
	}
}
