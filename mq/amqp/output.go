package amqp

import (
	"io"
	"net"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
)

const (
	// maxBacklog is the number of buffered output bytes above which deliveries to a slow client are
	// paused.
	maxBacklog = 1 << 20
	// freeOutput is the size in bytes up to which a connection's output buffers do not count
	// against the memory budget.
	freeOutput = 8 << 10
)

// output buffers the data to be sent to a client. A writer goroutine runs only while there is data
// to write. The mutex also guards the state of the connection's channels.
type output struct {
	mu             sync.Mutex
	to             net.Conn
	out            []byte // data waiting to be written
	spare          []byte // empty buffer to reuse for out
	writing        bool
	inWrite        int // capacity of the buffer currently being written
	account        *budget.Account
	writer         io.Writer // writes to the socket, and reports progress so that the client is not considered stalled
	counted        int       // bytes currently charged to the account
	idle           sync.Cond // signalled when the writer goroutine exits
	closed         bool
	wrote          bool // data was written since the last heartbeat check
	heartbeatTimer *time.Timer

	confirming []*channel  // channels with publisher confirms not yet appended to out
	stalled    []*consumer // consumers paused until the backlog shrinks
}

func (o *output) init(to net.Conn, account *budget.Account) {
	o.to = to
	o.account = account
	o.writer = account.Writer(to)
	o.idle.L = &o.mu
}

// count updates the memory account with the buffers' current capacity. The caller must hold o.mu.
func (o *output) count() {
	bytes := cap(o.out) + cap(o.spare) + o.inWrite
	if bytes <= freeOutput {
		bytes = 0
	}
	o.account.Add(bytes - o.counted)
	o.counted = bytes
}

// shrink frees the empty buffers if memory is scarce. The caller must hold o.mu.
func (o *output) shrink() {
	if o.counted > 0 && !o.account.Plenty() {
		o.spare = nil
		if len(o.out) == 0 {
			o.out = nil
		}
	}
	o.count()
}

// reply sends a method frame on the given channel.
func reply[M encoder](c *connection, channel uint16, m M) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = appendMethod(c.out, channel, m)
	c.flush()
}

// flush starts the writer goroutine if it is not already running. The caller must hold o.mu.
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
			o.to.Close() // unblocks the reader goroutine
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

// startHeartbeats arranges for a heartbeat to be sent whenever the connection has been idle for
// half the interval.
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
			o.spare = nil // an idle connection does not need a large buffer
			start := len(o.out)
			o.out = endFrame(beginFrame(o.out, frameHeartbeat, 0), start)
			o.flush()
		}
		o.wrote = false
		o.heartbeatTimer.Reset(interval / 2)
	})
}

// close waits for buffered data to be written, and prevents any further writes.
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
