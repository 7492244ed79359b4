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

// shares has the part of the budget of each connection. The port also serves the few connections
// that are beyond the limit, because an operator needs it most then.
type shares struct {
	budget *budget.Budget
	open   sync.Map // of *budget.Client, by net.Conn
}

type shareKey struct{}

// readTimeout is how long a client may take to send a request. It begins again after a wait for memory.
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

// These are estimates of the memory that a request needs.
const (
	// A message in a body is decoded, and passes through a client and a server of AMQP.
	bodyCopies = 8
	// For each thing in a list, as an object and as JSON:
	queueBytes   = 6 << 10
	bindingBytes = 1 << 10 // or an exchange
	// topicsBytes is for the list of all topics and groups.
	topicsBytes = 2 << 20
	// messagesBytes is for reading messages, whose length is unknown before.
	messagesBytes = 4 * mq.MaxMessageBytes
)

// usage is the memory of one request. It is also the request's http.ResponseWriter.
type usage struct {
	http.ResponseWriter
	share    *budget.Client
	in, work int // bytes in its accounts
}

// readBody reads at most so many bytes, and waits until there is memory to process them.
func (u *usage) readBody(body io.Reader, length int) ([]byte, error) {
	u.setWork(0) // see package budget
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

// awaitMemory waits until there are so many more bytes for making the response.
func (u *usage) awaitMemory(bytes int) error {
	if err := u.share.Work.Take(bytes, 0); err != nil {
		return err
	}
	u.work += bytes
	return nil
}

// awaitMemoryForLists waits until there is memory to list all queues, exchanges and bindings.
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

// Write replaces the estimates by the response, and by as much for the values that it encodes.
func (u *usage) Write(p []byte) (int, error) {
	u.setWork(2 * len(p))
	return u.share.Work.Writer(u.ResponseWriter).Write(p)
}

func (u *usage) release() {
	u.share.In.Release(u.in)
	u.setWork(0)
}
