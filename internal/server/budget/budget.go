// Package budget shares the memory of a server's process among its clients, whatever their protocol.
//
// Each connection has an [Account] for messages that arrive, one for those that leave, and one for work,
// such as decompressing a batch or listing all topics. Arriving bytes count when they are allocated, not
// when they are announced. The others count before the server reads or computes them. If the memory for
// one purpose is used up, connections wait, and TCP stops their clients. A client that keeps others
// waiting and makes no progress is disconnected (stall.go).
//
// A request that holds memory for work must not wait for the other kinds, because their holders may
// be waiting for it. Long polls wait for other clients, so they have a fourth account. Otherwise, they
// could keep out the message for which they wait.
//
// Package resources measures the whole process, and blocks publishers at half of its memory. The
// shares for messages and work stay below that.
package budget

import (
	"cmp"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync/atomic"

	"quorumlab/mq"
)

// DefaultMemory is the memory of a server without a budget of its own.
const DefaultMemory = 2 << 30

// Limits are how many things a process admits.
type Limits struct {
	Connections, Queues, Exchanges, Bindings int
	// The bytes that one AMQP connection may have in open transactions, and in incomplete messages.
	TransactionBytes, IncompleteBytes int
	// GotBytes is the length of the messages after which an HTTP request gets no more.
	GotBytes int
	// GroupBytes limits the metadata of all members of Kafka's groups. Their assignments have the same limit.
	GroupBytes int
}

// maxMessage includes the properties and any overhead.
const maxMessage = mq.MaxMessageBytes + 1<<20

// LongRequest is the length from which a request should count until it is answered, and not only until
// the queue has it. The replicas make several copies of it in that time.
const LongRequest = 8 << 20

// LimitsFor returns the limits for so many bytes of memory.
func LimitsFor(memory int64) Limits {
	one := func(per int64) int { return int(min(memory/per, 1<<30)) }
	return Limits{
		Connections:      one(64 << 10),
		Queues:           one(8 << 10),
		Exchanges:        one(8 << 10),
		Bindings:         one(2 << 10),
		TransactionBytes: min(max(one(4), maxMessage), 256<<20),
		IncompleteBytes:  min(max(one(4), 2*maxMessage), 256<<20),
		GotBytes:         min(one(32), 64<<20),
		GroupBytes:       one(64),
	}
}

// Budget is the memory of a process.
type Budget struct {
	Limits // may be changed before the first use

	memory             int64
	incoming, outgoing pool
	work, polls        pool
	connections        atomic.Int64
	copies             atomic.Int64 // bytes; see Client.TakeCopy
}

// New returns a budget of so many bytes.
func New(memory int64) *Budget {
	b := &Budget{Limits: LimitsFor(memory), memory: memory}
	b.incoming.limit = memory / 8
	b.outgoing.limit = memory / 4
	b.incoming.reserve = memory / 16
	b.outgoing.reserve = memory / 16
	b.incoming.exempt = math.MaxInt64  // each protocol has a limit
	b.outgoing.exempt = 3 * maxMessage // one is being written, and one waits in a buffer with spare room
	b.work.limit = memory / 16
	b.work.reserve = memory / 32
	b.work.exempt = math.MaxInt64
	b.polls.limit = memory / 8 // and no reserve, or short polls would overtake a long one for ever
	b.polls.exempt = math.MaxInt64
	return b
}

// Separate returns a budget with the same limits, whose memory is counted apart.
func (b *Budget) Separate() *Budget {
	other := New(b.memory)
	other.Limits = b.Limits
	return other
}

// SetLowOnMemory tells the budget whether publishers are blocked for lack of memory. It then takes
// memory back from stalled clients even if no other client waits for it.
func (b *Budget) SetLowOnMemory(low bool) {
	b.incoming.setLow(low)
	b.outgoing.setLow(low)
	b.work.setLow(low)
}

// NewWorkAccount returns an account for work that the server does by itself.
func (b *Budget) NewWorkAccount() *Account { return &Account{pool: &b.work} }

// listener carries a budget to the server of a protocol. Its connections stay as they are, because
// the servers look at their types.
type listener struct {
	net.Listener
	budget *Budget
}

// Attach returns a listener whose clients use the budget.
func (b *Budget) Attach(l net.Listener) net.Listener { return listener{l, b} }

// Of returns the budget that is attached to a listener, or else a new one of [DefaultMemory].
func Of(l net.Listener) *Budget {
	if attached, ok := l.(listener); ok {
		return attached.budget
	}
	return New(DefaultMemory)
}

// LimitError means that a process has reached one of its [Limits].
type LimitError struct {
	Things string // such as "queues"
	Limit  int
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("the limit of %d %s is reached; remove some, or raise --memory", e.Limit, e.Things)
}

// Client is a connection's part of the budget.
type Client struct {
	*Budget
	In, Out, Work, Polls *Account
	// Refusal is a *LimitError if there are too many connections. The server should tell the client.
	Refusal error

	ownCopies int
}

// spareConnections is how many connections beyond the limit stay open, to hear the refusal.
const spareConnections = 64

// Connect counts a connection until Close. If there are far too many, it closes the connection and
// returns nil.
func (b *Budget) Connect(conn net.Conn, log *slog.Logger) *Client {
	count := b.connections.Add(1)
	if count > int64(b.Connections+spareConnections) {
		b.connections.Add(-1)
		_ = conn.Close()
		return nil
	}
	c := &Client{Budget: b}
	if count > int64(b.Connections) {
		c.Refusal = &LimitError{"connections", b.Connections}
	}
	account := func(p *pool, text string) *Account {
		warn := func(bytes int64) {
			cmp.Or(log, slog.Default()).Warn(text, "client", conn.RemoteAddr(), "bytes", bytes)
		}
		return &Account{pool: p, warn: warn, Disconnect: func() { _ = conn.Close() }}
	}
	c.In = account(&b.incoming, "closing a connection whose unfinished messages hold memory that others need")
	c.Out = account(&b.outgoing, "closing a connection whose unread messages hold memory that others need")
	c.Work = account(&b.work, "closing a connection whose unread response holds memory that others need")
	c.Polls = account(&b.polls, "closing a connection whose unfinished request holds memory that others need")
	return c
}

// Crowded reports whether there are more connections than the limit allows.
func (b *Budget) Crowded() bool { return b.connections.Load() > int64(b.Connections) }

// Close releases everything that the client has. Call it once.
func (c *Client) Close() {
	c.In.Close()
	c.Out.Close()
	c.Work.Close()
	c.Polls.Close()
	c.ReleaseCopy(c.ownCopies)
	c.connections.Add(-1)
}

// TakeCopy counts bytes without which the server can go on, unless the client would have more than
// a limit, or all clients too many. Only one goroutine may use a client's copies.
func (c *Client) TakeCopy(bytes, limit int) bool {
	if c.ownCopies+bytes > limit {
		return false
	}
	c.ownCopies += bytes
	if c.copies.Add(int64(bytes)) > c.memory/16 {
		c.ReleaseCopy(bytes)
		return false
	}
	return true
}

// ReleaseCopy undoes TakeCopy.
func (c *Client) ReleaseCopy(bytes int) {
	c.ownCopies -= bytes
	c.copies.Add(-int64(bytes))
}
