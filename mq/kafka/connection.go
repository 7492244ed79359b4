package kafka

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/server/budget"
	"quorumlab/mq/internal/frontend"
)

const (
	maxInFlight  = 16               // Produce requests of a connection
	loginTimeout = 10 * time.Second // for the TLS handshake and SASL
	idleTimeout  = 10 * time.Minute // as in Kafka. It also limits a write
)

type connection struct {
	gateway *gateway
	conn    net.Conn
	share   *budget.Client
	// closed ends with the connection, and gone as soon as the client sends no more.
	closed, readDone context.Context
	cancel           func()

	// Only the request that runs uses these.
	client    string // the ID in its header
	login     loginState
	nextFetch int                // see fetch
	response  budget.Reservation // until it is sent
}

// reply finishes a request, and returns the frame of its response, or nil.
type reply func() []byte

func serve(g *gateway, client net.Conn, share *budget.Client) {
	defer client.Close()
	if share.Refusal != nil { // the protocol can't tell the client
		g.logClose(client, share.Refusal)
		return
	}
	c := &connection{gateway: g, conn: client, share: share, response: share.Out.Reserve()}
	c.closed, c.cancel = context.WithCancel(context.Background())
	defer c.cancel()
	if !g.Await() || !g.awaitUpgrade() || !g.Register(c) {
		return
	}
	defer g.Unregister(c)
	var endRead func()
	c.readDone, endRead = context.WithCancel(c.closed)

	replies := make(chan reply, maxInFlight)
	var writer sync.WaitGroup
	writer.Go(func() { c.write(replies) })
	err := c.read(replies)
	if errors.As(err, new(violation)) {
		g.logClose(client, err)
	}
	endRead()
	close(replies)
	writer.Wait()
}

// logClose logs why the server ends a connection. Clients try again at once, so the number of lines is limited.
func (g *gateway) logClose(client net.Conn, reason any) {
	g.Refusals.Warn(g.Log, "Kafka: closing a connection", "client", client.RemoteAddr(), "reason", reason)
}

// End implements frontend.Connection. Kafka's protocol has no way to tell the reason.
func (c *connection) End(frontend.Reason) { c.close() }

// SetBlocked implements frontend.Connection. Producers notice it by their timeouts.
func (c *connection) SetBlocked(bool) {}

func (c *connection) close() {
	c.cancel()
	c.share.In.Close() // goroutines may be waiting for memory
	c.share.Out.Close()
	c.share.Work.Close()
	c.share.Polls.Close()
	_ = c.conn.SetDeadline(time.Now()) // Close may wait if the connection has TLS
	go c.conn.Close()
}

// read begins requests until the client is done or breaks the protocol.
func (c *connection) read(replies chan<- reply) error {
	in := bufio.NewReader(c.conn)
	_ = c.conn.SetReadDeadline(time.Now().Add(loginTimeout))
	if err := c.readLogin(in); err != nil {
		return err
	}
	var running chan struct{} // closed when the previous request is done, unless that is a Produce
	for c.closed.Err() == nil {
		_ = c.conn.SetReadDeadline(time.Now().Add(idleTimeout))
		if _, err := in.Peek(1); err != nil { // this also tells a request that waits that its client is gone
			if running != nil && isTimeout(err) && !isClosed(running) {
				continue // a rebalance may take longer
			}
			return err
		}
		if running != nil {
			<-running
			running = nil
			continue
		}
		r, err := c.readRequest(in, maxProduceBytes)
		if err != nil {
			return err
		}
		c.client = r.client
		if produce, ok := r.Request.(*kmsg.ProduceRequest); ok && r.supported() {
			finish := c.produce(produce)
			if r.memory.bytes < budget.LongRequest {
				r.memory.release()
				r.memory.bytes = 0
			}
			replies <- func() []byte {
				defer r.memory.release()
				return r.frame(finish())
			}
			continue
		}
		done := make(chan struct{})
		running = done
		replies <- func() []byte {
			defer close(done)
			defer r.memory.release()
			return r.frame(c.handleWithinBudget(r))
		}
	}
	return io.EOF
}

func isTimeout(err error) bool {
	var failed net.Error
	return errors.As(err, &failed) && failed.Timeout()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (c *connection) write(replies <-chan reply) {
	for finish := range replies {
		c.send(finish())
	}
}

// send writes a frame. A closed connection sends nothing, so a request that has failed may return
// any response.
func (c *connection) send(frame []byte) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(idleTimeout))
	if frame == nil || c.closed.Err() != nil {
		return
	}
	if _, err := c.response.Send(c.conn, frame); err != nil {
		c.close()
	}
	c.response = c.share.Out.Reserve()
}
