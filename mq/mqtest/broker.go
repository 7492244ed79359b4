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

// Broker is a broker for one test. Call its methods from the test's goroutine, because they may end
// the test. Any goroutine may call Dial, DialContext and Note.
type Broker struct {
	// URL is where clients connect, such as amqp://guest:guest@127.0.0.1:40001/ or mqtt://127.0.0.1:40001.
	// For Kafka, it is the same as Addr.
	URL string
	// Addr is the host and the port. Inside testing/synctest there is no port, and clients need Dial.
	Addr string
	// Timeout is how long a method waits before it fails the test. The default is 30 seconds. Inside
	// testing/synctest, it is an hour.
	Timeout time.Duration

	t testing.TB
	*state
}

// state is what the results of [Broker.For] share.
type state struct {
	protocol protocol
	queue    *queue
	story    mqstory.Story
	tap      mqstory.Tap
	reads    atomic.Int64 // from clients; see settle
	pause    atomic.Int64 // before the next read; see record

	mu           sync.Mutex
	server       server           // nil while the broker is stopped
	listener     *memnet.Listener // of the server
	connections  map[*connection]bool
	drops        []Point        // that have not happened yet
	redeliveries int            // the same
	requeues     map[string]int // by body
}

// protocol is what differs between the brokers. A name is that of a queue or a topic.
type protocol interface {
	fmt.Stringer
	url(address string) string
	newServer(q *queue, address string) server
	decoder() mqstory.Decoder
	// publish stores a message. If its destination doesn't exist yet, it returns what is missing.
	publish(q *queue, name string, p Properties, body string) (missing string, err error)
	contentsOf(q *queue, name string, withMessages bool) contents
	// redeliver is called before the server hears of an acknowledgement. It reports whether the message will come again.
	redeliver(q *queue, acknowledged mqstory.Event) bool
}

// server serves the clients of one protocol.
type server interface {
	Serve(l net.Listener) error
	Shutdown(ctx context.Context) error
}

// contents are those of a queue or a topic.
type contents struct {
	missing    string // says what doesn't exist yet
	unsettled  string // says why it isn't idle, whatever its messages
	waiting    int    // messages that keep it from being idle
	messages   []Message
	properties []Properties // of each message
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

// inBubble reports whether this is testing/synctest, whose clock has no monotonic reading. A goroutine
// that waits for a real port would keep that clock from advancing.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

// listen opens the port. It stays open while the broker is stopped, or another test could take it.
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

// Dial connects to the broker in memory, whatever the network and the address. Give it to the
// client library: it is the only way to the broker inside testing/synctest.
func (b *Broker) Dial(network, _ string) (net.Conn, error) {
	client, server := memnet.Pipe(address(b.Addr))
	if err := b.admit(server); err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: address(b.Addr), Err: err}
	}
	return client, nil
}

// DialContext is Dial for libraries that pass a context.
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

// admit passes a connection to the server.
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

// connection tells when the server is done with it.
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

// Start starts a broker that was stopped, at the same address and with the same messages.
func (b *Broker) Start() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.server == nil {
		b.server, b.listener = b.protocol.newServer(b.queue, b.Addr), memnet.Listen(address(b.Addr))
		go b.server.Serve(b.listener)
	}
}

// Stop ends all connections, and closes new ones at once until Start. It loses what Restart loses.
// AMQP clients get the error 320 CONNECTION_FORCED, as from RabbitMQ. For connections that break
// without a word, use DropConnections.
func (b *Broker) Stop() { b.stop("broker stopped", true) }

// Restart is Stop and Start. Like RabbitMQ, an AMQP broker loses the queues and exchanges that aren't
// durable, and the messages in classic queues that aren't persistent. MQTT and Kafka keep everything.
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
		b.t.Error("mqtest: the broker doesn't stop")
	}
	b.closeConnections() // some may not have logged in yet
	if isAMQP {
		p.loseTransient(b.queue, b.Note)
	}
}

// finish ends the broker with its test.
func (b *Broker) finish() {
	b.t.Helper()
	b.report()
	b.stop("broker stopped", false)
}

// report fails a test whose faults have not happened, and tells the story of one that has failed.
func (b *Broker) report() {
	b.t.Helper()
	b.settle()
	if !b.t.Failed() && !b.t.Skipped() {
		b.checkFaultsHappened()
	}
	if b.t.Failed() {
		b.t.Log("mqtest: what happened to each message:\n" + cmp.Or(b.Story(), "no message has reached the broker"))
	}
}

// Story returns what has happened to each message so far, one line for each. A test that fails prints it.
// Messages with the same body count as one.
func (b *Broker) Story() string { return b.story.String() }

// Note adds to the story what the program has done with a message, such as "charged".
func (b *Broker) Note(body, what string) { b.story.Note(body, what) }

// as returns the protocol if it has a method, and otherwise fails the test.
func as[P any](b *Broker, method, advice string) P {
	b.t.Helper()
	p, ok := b.protocol.(P)
	if !ok {
		b.t.Fatalf("mqtest: %s doesn't apply to %v: %s", method, b.protocol, advice)
	}
	return p
}
