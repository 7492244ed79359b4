package host

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/node"
)

// Limits for the messages that wait for a peer. Beyond them, new ones are lost, as in a
// congested network.
const (
	maxLinkMessages = 10_000
	maxLinkBytes    = 32 << 20
)

// A connection whose peer takes no more bytes is closed after writeTimeout, and after
// shutdownTimeout if the server is stopping.
const (
	writeTimeout    = 10 * time.Second
	shutdownTimeout = time.Second
)

// maxDirectBytes is how much the handler's goroutine writes by itself.
const maxDirectBytes = 32 << 10

// link holds the messages that wait for one peer, and writes them to its connection.
type link struct {
	from, to   node.ID
	types      *messageTypes
	log        *slog.Logger
	greeting   func() string // returns the current one
	signal     chan struct{} // has an element if write has something to do
	hasInbound atomic.Bool   // the peer has opened a connection, too, and its messages come there

	mu      sync.Mutex
	waiting []node.Message
	bytes   int

	writing  sync.Mutex    // protects the fields below
	socket   *socketWriter // nil without a connection
	frames   *frameWriter
	greeted  string         // the last greeting on the connection
	messages []node.Message // being written; their memory is used again
}

func (n *network) newLink(to node.ID) *link {
	return &link{from: n.id, to: to, types: n.types, log: n.log, greeting: n.currentGreeting, signal: make(chan struct{}, 1)}
}

// put adds a message, unless too many wait. It never blocks.
func (l *link) put(m node.Message) {
	size := 64
	if sizer, ok := m.(node.Sizer); ok {
		size = sizer.Size()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) >= maxLinkMessages || l.bytes >= maxLinkBytes {
		return
	}
	l.waiting = append(l.waiting, m)
	l.bytes += size
}

// take returns the waiting messages. Their memory replaces that of the last ones.
func (l *link) take(last []node.Message) []node.Message {
	clear(last)
	l.mu.Lock()
	defer l.mu.Unlock()
	messages := l.waiting
	l.waiting, l.bytes = last[:0], 0
	return messages
}

// flush writes the waiting messages if that is quick. Otherwise it leaves them to write. It
// never blocks.
func (l *link) flush() {
	if l.quick() && l.writing.TryLock() {
		done := l.socket != nil && l.socket.direct() && l.send() == nil && len(l.socket.rest) == 0
		l.writing.Unlock()
		if done {
			return
		}
	}
	select {
	case l.signal <- struct{}{}:
	default:
	}
}

func (l *link) quick() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytes <= maxDirectBytes
}

// send writes the waiting messages to the socket.
func (l *link) send() error {
	l.messages = l.take(l.messages)
	if text := l.greeting(); text != l.greeted {
		l.greeted = text
		_ = l.frames.write(greeting{text}) // it can be encoded
	}
	for _, m := range l.messages {
		if err := l.frames.write(m); err != nil {
			l.log.Error("message lost", "to", l.to, "error", err)
		}
	}
	return l.frames.Flush()
}

// write writes messages to a connection until it fails or the context ends. Then it
// writes what is left, so that messages sent before an exit still leave.
func (l *link) write(ctx context.Context, conn net.Conn) error {
	l.connect(conn)
	defer l.disconnect()
	defer context.AfterFunc(ctx, func() { _ = conn.SetWriteDeadline(time.Now().Add(shutdownTimeout)) })()
	for last := false; !last; {
		timeout := writeTimeout
		select {
		case <-l.signal:
		case <-ctx.Done():
			last, timeout = true, shutdownTimeout
		}
		if err := l.writeWaiting(time.Now().Add(timeout)); err != nil {
			return err
		}
	}
	return nil
}

func (l *link) connect(conn net.Conn) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.socket = newSocketWriter(conn)
	l.frames = l.types.newFrameWriter(l.socket, l.from, l.to)
	l.greeted = ""
}

func (l *link) disconnect() {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.socket, l.frames = nil, nil
}

func (l *link) writeWaiting(deadline time.Time) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.socket.SetWriteDeadline(deadline); err != nil {
		return err
	}
	l.socket.blocking = true
	defer func() {
		l.socket.blocking = false
		_ = l.socket.SetWriteDeadline(time.Time{}) // it would also end later writes of the handler
	}()
	if err := l.socket.writeRest(); err != nil {
		return err
	}
	return l.send()
}
