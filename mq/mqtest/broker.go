package mqtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"quorumlab/internal/server/memnet"
	"quorumlab/internal/server/mqstory"
)

// Broker is an in-memory message broker for use in a test. Its methods may call t.Fatal, so they
// must be called from the test's goroutine. The exceptions are Dial, DialContext and Note, which
// are safe to call from any goroutine.
type Broker struct {
	// URL is the URL that clients connect to, such as amqp://guest:guest@127.0.0.1:40001/ or
	// mqtt://127.0.0.1:40001. For Kafka, it is the same as Addr.
	URL string
	// Addr is the broker's address in host:port form. Inside a testing/synctest bubble, the broker
	// does not listen on a real port, and clients must connect with [Broker.Dial].
	Addr string
	// Timeout is how long a method waits for its condition before failing the test. It defaults to
	// 30 seconds, or to one hour inside a testing/synctest bubble.
	Timeout time.Duration

	t testing.TB
	*state
}

// state is shared between a Broker and the copies returned by [Broker.For].
type state struct {
	protocol protocol
	queue    *queue
	story    mqstory.Story
	tap      mqstory.Tap
	reads    atomic.Int64 // number of reads from client connections; see settle
	pause    atomic.Int64 // delay before the next read; see record

	mu           sync.Mutex
	server       server           // nil while the broker is stopped
	listener     *memnet.Listener // the server's in-memory listener
	connections  map[*connection]bool
	drops        []Point        // DropAt faults that have not been triggered yet
	redeliveries int            // Redeliver faults that have not been triggered yet
	requeues     map[string]int // number of requeues, by message body
}

// protocol abstracts over the differences between AMQP, MQTT and Kafka brokers. In its methods,
// name refers to a queue or a topic.
type protocol interface {
	fmt.Stringer
	url(address string) string
	newServer(q *queue, address string) server
	decoder() mqstory.Decoder
	// publish stores a message. If the destination does not exist yet, it returns a description of
	// what is missing.
	publish(q *queue, name string, p Properties, body string) (missing string, err error)
	contentsOf(q *queue, name string, withMessages bool) contents
	// redeliver is called before the server sees an acknowledgement. It tries to force a redelivery
	// of the message, and reports whether it succeeded.
	redeliver(q *queue, acknowledged mqstory.Event) bool
}

// server is the interface shared by the AMQP, MQTT and Kafka servers.
type server interface {
	Serve(l net.Listener) error
	Shutdown(ctx context.Context) error
}

// contents describes the current state of a queue or topic.
type contents struct {
	missing    string // describes the missing queue, topic or subscription, if any
	unsettled  string // why WaitIdle must keep waiting even if no messages remain, such as a rebalance
	waiting    int    // number of messages that have not been fully processed
	messages   []Message
	properties []Properties // parallel to messages
	consumers  int
}

var silent = slog.New(slog.DiscardHandler)

func start(t testing.TB, p protocol) *Broker {
	t.Helper()
	b := &Broker{t: t, Addr: "mqtest.invalid:1", Timeout: time.Hour}
	b.state = &state{protocol: p, queue: newQueue(), connections: map[*connection]bool{}, requeues: map[string]int{}}
	b.tap = mqstory.Tap{Decoder: p.decoder, Break: b.breaks, Record: b.record}
	if !inBubble() {
		b.Timeout = 30 * time.Second
		b.listen()
	}
	b.URL = p.url(b.Addr)
	b.Start()
	t.Cleanup(b.finish)
	return b
}

// inBubble reports whether the caller is running in a testing/synctest bubble, where time.Now has
// no monotonic reading. In a bubble, a goroutine blocked on a real socket would prevent the fake
// clock from advancing.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

// listen opens the broker's TCP port. The port stays open while the broker is stopped, so that
// another test cannot take it.
func (b *Broker) listen() {
	b.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.t.Fatalf("mqtest: %v", err)
	}
	b.Addr = l.Addr().String()
	b.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = b.admit(c)
		}
	}()
}

// Dial opens an in-memory connection to the broker, regardless of the network and address
// arguments. Pass it to the client library as a custom dialer. It is the only way to reach the
// broker inside a testing/synctest bubble.
func (b *Broker) Dial(network, _ string) (net.Conn, error) {
	client, server := memnet.Pipe(address(b.Addr))
	if err := b.admit(server); err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: address(b.Addr), Err: err}
	}
	return client, nil
}

// DialContext is like Dial, for client libraries whose dialers take a context.
func (b *Broker) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return b.Dial(network, address)
}

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

var errStopped = errors.New("connection refused: the broker is stopped")

// admit hands a new connection to the server. It returns errStopped if the broker is stopped.
func (b *Broker) admit(raw net.Conn) error {
	c := &connection{Conn: b.tap.Wrap(raw), broker: b, ended: make(chan struct{})}
	b.mu.Lock()
	listener := b.listener
	b.connections[c] = true
	b.mu.Unlock()
	if listener.Offer(c) != nil {
		return errStopped
	}
	return nil
}

// connection wraps a client connection to count reads and to signal when the server closes it.
type connection struct {
	net.Conn
	broker *Broker
	ended  chan struct{}
}

func (c *connection) Read(p []byte) (int, error) {
	time.Sleep(time.Duration(c.broker.pause.Swap(0)))
	defer c.broker.reads.Add(1)
	return c.Conn.Read(p)
}

func (c *connection) CloseWrite() error { return c.Conn.(interface{ CloseWrite() error }).CloseWrite() }

func (c *connection) Close() error {
	err := c.Conn.Close()
	c.broker.mu.Lock()
	defer c.broker.mu.Unlock()
	if c.broker.connections[c] {
		delete(c.broker.connections, c)
		close(c.ended)
	}
	return err
}

// Start starts a stopped broker again, at the same address and with the messages that survived
// [Broker.Stop]. It does nothing if the broker is running.
func (b *Broker) Start() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.server == nil {
		b.server, b.listener = b.protocol.newServer(b.queue, b.Addr), memnet.Listen(address(b.Addr))
		go b.server.Serve(b.listener)
	}
}

// Stop closes all connections and rejects new ones until [Broker.Start] is called. It loses the
// same data as [Broker.Restart]. AMQP clients receive error 320 (CONNECTION_FORCED), as they would
// from RabbitMQ. To break connections without notifying clients, use [Broker.DropConnections].
func (b *Broker) Stop() { b.stop("broker stopped", true) }

// Restart calls Stop and then Start. Like RabbitMQ, an AMQP broker loses non-durable queues and
// exchanges, and non-persistent messages in classic queues. MQTT and Kafka brokers lose nothing.
func (b *Broker) Restart() {
	b.stop("broker restarted", true)
	b.Start()
}

func (b *Broker) stop(fault string, orderly bool) {
	b.mu.Lock()
	s, listener := b.server, b.listener
	b.server = nil
	b.mu.Unlock()
	if s == nil {
		return
	}
	b.settle()
	b.story.Fault(fault)
	_ = listener.Close()
	p, isAMQP := b.protocol.(amqpProtocol)
	if !orderly || !isAMQP {
		b.closeConnections()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_ = s.Shutdown(ctx)
	if ctx.Err() != nil {
		b.t.Error("mqtest: timed out waiting for the broker to stop")
	}
	b.closeConnections() // includes connections that have not logged in yet
	if isAMQP {
		p.loseTransient(b.queue, b.Note)
	}
}

// finish reports the test's outcome and shuts down the broker. It runs as a test cleanup function.
func (b *Broker) finish() {
	b.t.Helper()
	b.report()
	b.stop("broker stopped", false)
}

// report fails the test if a requested fault never took effect. If the test has failed for any
// reason, it logs each message's timeline.
func (b *Broker) report() {
	b.t.Helper()
	b.settle()
	if !b.t.Failed() && !b.t.Skipped() {
		b.checkFaultsHappened()
	}
	if b.t.Failed() {
		b.t.Log("mqtest: message timelines:\n" + cmp.Or(b.Story(), "no messages reached the broker"))
	}
}

// Story returns a timeline of what has happened to each message so far, with one line per message.
// Messages with the same body are treated as one message. The timeline is logged automatically if
// the test fails.
func (b *Broker) Story() string { return b.story.String() }

// Note adds an application event, such as "charged", to the timeline of the message with the given
// body. See [Broker.Story].
func (b *Broker) Note(body, what string) { b.story.Note(body, what) }

// as returns the broker's protocol as type P. If the protocol is not a P, it fails the test with a
// message that the named method is not supported.
func as[P any](b *Broker, method, advice string) P {
	b.t.Helper()
	p, ok := b.protocol.(P)
	if !ok {
		b.t.Fatalf("mqtest: %s is not supported for %v: %s", method, b.protocol, advice)
	}
	return p
}
