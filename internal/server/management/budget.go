package management

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// shares tracks each HTTP connection's share of the memory budget. Unlike the other protocols, HTTP
// also serves the few connections that exceed the connection limit, because operators need access
// most when the server is overloaded.
type shares struct {
	budget *budget.Budget
	open   sync.Map // maps net.Conn to *budget.Client
}

type shareKey struct{}

// readTimeout limits the time that a client may take to send a request. The timeout restarts after
// the request has waited for memory.
const readTimeout = time.Minute

func (s *shares) connect(ctx context.Context, conn net.Conn) context.Context {
	share := s.budget.Connect(conn, nil)
	if share != nil {
		share.In.Resumed = func() { _ = conn.SetReadDeadline(time.Now().Add(readTimeout)) }
		s.open.Store(conn, share)
	}
	return context.WithValue(ctx, shareKey{}, share)
}

func (s *shares) changed(conn net.Conn, state http.ConnState) {
	if state != http.StateClosed {
		return
	}
	if share, ok := s.open.LoadAndDelete(conn); ok {
		share.(*budget.Client).Close()
	}
}

// Estimates of the memory that a request needs.
const (
	// bodyCopies accounts for the copies made when a message in the request body is decoded and
	// passed through an AMQP client and server.
	bodyCopies = 8
	// Bytes per listed item, covering both the in-memory object and its JSON encoding.
	queueBytes   = 6 << 10
	bindingBytes = 1 << 10 // also used for exchanges
	// topicsBytes is reserved for listing all topics and consumer groups.
	topicsBytes = 2 << 20
	// messagesBytes is reserved for reading messages, whose sizes are not known in advance.
	messagesBytes = 4 * mq.MaxMessageBytes
)

// usage tracks the memory used by one request. It also wraps the request's http.ResponseWriter.
type usage struct {
	http.ResponseWriter
	share    *budget.Client
	in, work int // bytes charged to the In and Work accounts
}

// readBody reads up to length bytes from body, and then blocks until there is enough memory to
// process them.
func (u *usage) readBody(body io.Reader, length int) ([]byte, error) {
	// release the memory reserved for processing, because holding it while waiting could deadlock;
	// see package budget
	u.setWork(0)
	text, err := u.share.In.ReadAtMost(body, length)
	if err != nil {
		return nil, err
	}
	u.in += cap(text)
	if err := u.share.In.Take(bodyCopies*len(text), 0); err != nil {
		return nil, err
	}
	u.in += bodyCopies * len(text)
	return text, nil
}

// awaitMemory blocks until it can reserve the given number of additional bytes for building the
// response.
func (u *usage) awaitMemory(bytes int) error {
	if err := u.share.Work.Take(bytes, 0); err != nil {
		return err
	}
	u.work += bytes
	return nil
}

// awaitMemoryForLists blocks until it can reserve enough memory to list all queues, exchanges and
// bindings.
func (u *usage) awaitMemoryForLists(q Queue) error {
	var queues, exchanges, bindings int
	err := q.Inspect(func(m *mq.Machine, _ broker.Status) {
		_, queues = m.Adds(mq.DeclareQueue{})
		_, exchanges = m.Adds(mq.DeclareExchange{})
		_, bindings = m.Adds(mq.Bind{})
	})
	if err != nil {
		return err
	}
	bytes := int64(queues)*queueBytes + int64(exchanges+bindings)*bindingBytes
	return u.awaitMemory(int(min(bytes, 1<<30)))
}

func (u *usage) setWork(bytes int) {
	u.share.Work.Add(bytes - u.work)
	u.work = bytes
}

// Write writes the response. It replaces the request's estimated reservation with twice the
// response size, to cover both the encoded bytes and the underlying values.
func (u *usage) Write(p []byte) (int, error) {
	u.setWork(2 * len(p))
	return u.share.Work.Writer(u.ResponseWriter).Write(p)
}

func (u *usage) release() {
	u.share.In.Release(u.in)
	u.setWork(0)
}
