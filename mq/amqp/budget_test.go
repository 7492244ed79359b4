package amqp_test

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/memnet"
	"quorumlab/mq"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// simulated is a server that runs in virtual time.
type simulated struct {
	*testing.T
	listener *memnet.Listener
}

func simulateWith(t *testing.T, q amqp.Queue, b *budget.Budget) simulated {
	l := memnet.Listen(&net.TCPAddr{})
	s := &amqp.Server{Queue: q, Log: slog.New(slog.DiscardHandler)}
	go s.Serve(b.Attach(l))
	t.Cleanup(func() {
		assert.NoError(t, s.Shutdown(context.Background()))
		time.Sleep(time.Minute)
	})
	return simulated{t, l}
}

func (s simulated) socket() net.Conn {
	conn, err := s.listener.Dial()
	require.NoError(s, err)
	s.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (s simulated) connect() (*client.Connection, error) {
	return client.Open(s.socket(), client.Config{Vhost: "/", SASL: []client.Authentication{&client.PlainAuth{Username: "guest", Password: "guest"}}})
}

func (s simulated) channel() *client.Channel {
	c, err := s.connect()
	require.NoError(s, err)
	return open(s.T, c)
}

// beginUpload sends all of a message except its last frame.
func (s simulated) beginUpload(length int) *inbox {
	const part = 8 << 10
	in := newInbox()
	w, err := logIn(s.socket(), "", "guest", "guest", "/", in)
	require.NoError(s, err)
	frames := methodFrame(1, "basic.publish", uint16(0), "", "q", bits{})
	frames = append(frames, frameOf(2, 1, encode(uint16(60), uint16(0), uint64(length), uint16(0)))...)
	for range length/part - 1 {
		frames = append(frames, frameOf(3, 1, make([]byte, part))...)
	}
	go w.Write(frames)
	synctest.Wait()
	return in
}

func TestStalledUploadIsClosedToFreeMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 1 << 20
		s := simulateWith(t, broker.NewMemory(), budget.New(8*length))
		ch := s.channel()
		declare(t, ch, "q", nil)
		first := s.beginUpload(length)
		s.beginUpload(length)
		began := time.Now()
		publish(t, ch, "", "q", text("short"))
		assert.Equal(t, []string{"short"}, get(t, ch, "q"))
		assert.Zero(t, time.Since(began))

		publish(t, ch, "", "q", client.Publishing{Body: make([]byte, length)})
		assert.Len(t, get(t, ch, "q"), 1)
		assert.WithinRange(t, time.Now(), began.Add(budget.Patience), began.Add(budget.Patience+time.Second), "the upload must wait until a stalled upload is closed")
		synctest.Wait()
		responses := first.take()
		require.Len(t, responses, 1)
		assert.Contains(t, responses[0].String(), "connection.close 506")
	})
}

// Committing, rolling back and closing the channel must each free a transaction's memory.
// Otherwise, a later transaction would block or be rejected.
func TestTransactionsShareOneLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 300 << 10
		b := budget.New(8 << 20)
		b.TransactionBytes = 2 * length
		c, err := simulateWith(t, broker.NewMemory(), b).connect()
		require.NoError(t, err)
		begin := func() *client.Channel {
			ch := open(t, c)
			require.NoError(t, ch.Tx())
			publish(t, ch, "", "nowhere", client.Publishing{Body: make([]byte, length)})
			return ch
		}
		for _, end := range []func(*client.Channel) error{(*client.Channel).TxCommit, (*client.Channel).TxRollback, (*client.Channel).Close} {
			require.NoError(t, end(begin()))
		}
		first, second := begin(), open(t, c)
		closed := second.NotifyClose(make(chan *client.Error, 1))
		require.NoError(t, second.Tx())
		publish(t, second, "", "nowhere", client.Publishing{Body: make([]byte, length)})
		assert.ErrorContains(t, <-closed, "transaction is larger")
		require.NoError(t, first.TxCommit())
		synctest.Wait()
		assert.True(t, b.Connect(nil, nil).In.Plenty())
	})
}

// A client may publish on another channel as soon as it receives commit-ok, so the commit must release its
// bytes before it responds. A pending ack keeps the commit from responding while we check this.
func TestCommitReleasesLimitBeforeResponding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 300 << 10
		large := client.Publishing{Body: make([]byte, length)}
		b := budget.New(8 << 20)
		b.TransactionBytes = 2 * length
		c, err := simulateWith(t, &slowQueue{Queue: broker.NewMemory()}, b).connect()
		require.NoError(t, err)
		first, second := open(t, c), open(t, c)
		declare(t, first, "q", nil)
		publish(t, first, "", "q", text("a"))
		require.NoError(t, first.Tx())
		require.NoError(t, second.Tx())
		delivery, found, err := first.Get("q", false)
		require.NoError(t, err)
		require.True(t, found)
		require.NoError(t, delivery.Ack(false))
		publish(t, first, "", "q", large)

		committed := make(chan error, 1)
		go func() { committed <- first.TxCommit() }()
		time.Sleep(commandLatency + commandLatency/2)
		require.Empty(t, committed, "the commit must still be waiting for its ack")
		publish(t, second, "", "q", large)
		assert.NoError(t, second.TxCommit())
		assert.NoError(t, <-committed)
	})
}

func TestQueueExchangeAndBindingLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, b := broker.NewMemory(), budget.New(budget.DefaultMemory)
		b.Queues = 3
		b.Exchanges = 20
		b.Bindings = 40
		for i := range 5 { // queues that were created before the limit was lowered
			_, err := front.Ask(q, mq.DeclareQueue{Queue: strconv.Itoa(i)})
			require.NoError(t, err)
		}
		s := simulateWith(t, q, b)
		for things, add := range map[string]func(ch *client.Channel, name string) error{
			"20 exchanges": func(ch *client.Channel, name string) error {
				return ch.ExchangeDeclare(name, "direct", true, false, false, false, nil)
			},
			"40 bindings": func(ch *client.Channel, name string) error { return ch.QueueBind("0", name, "amq.direct", false, nil) },
		} {
			var err error
			for i, ch := 0, s.channel(); err == nil && i <= 40; i++ {
				err = add(ch, strconv.Itoa(i))
			}
			assert.ErrorContains(t, err, "the limit of "+things+" is reached; remove some, or raise --memory")
			assert.NoError(t, add(s.channel(), "0"), "redeclaring an existing object must succeed at the limit")
		}
		_, err := s.channel().QueueDeclare("new", true, false, false, false, nil)
		assert.ErrorContains(t, err, "the limit of 3 queues")
		ch := s.channel()
		for _, name := range []string{"0", "1", "2"} {
			_, err := ch.QueueDelete(name, false, false, false)
			require.NoError(t, err)
		}
		declare(t, ch, "new", nil)
		declare(t, ch, "new", nil)
	})
}

func TestConnectionLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := budget.New(budget.DefaultMemory)
		b.Connections = 1
		s := simulateWith(t, broker.NewMemory(), b)
		first, err := s.connect()
		require.NoError(t, err)
		_, err = s.connect()
		assert.Error(t, err)
		require.NoError(t, first.Close())
		time.Sleep(10 * time.Second)
		_, err = s.connect()
		assert.NoError(t, err)
	})
}

// The server keeps the socket open after connection.close-ok. Otherwise, amqp091-go might see
// the end of the stream first and report an error.
func TestSocketStaysOpenAfterCloseOk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &wire{Conn: simulateWith(t, broker.NewMemory(), budget.New(budget.DefaultMemory)).socket()}
		from := bufio.NewReader(w)
		for _, request := range append(handshake("guest", "guest", "/"), methodFrame(0, "connection.close", uint16(200), "", uint32(0))) {
			_, err := w.Write(request)
			require.NoError(t, err)
			_, err = w.read(from)
			require.NoError(t, err)
		}
		began := time.Now()
		_, err := from.ReadByte()
		assert.Error(t, err)
		assert.Equal(t, 5*time.Second, time.Since(began))
	})
}

func TestBindingsWithDifferentArgumentsAreDistinct(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := broker.NewMemory()
		ch := simulateWith(t, q, budget.New(budget.DefaultMemory)).channel()
		declare(t, ch, "q", nil)
		copies := func(exchange string) int {
			publish(t, ch, exchange, "a", text("x"))
			return len(get(t, ch, "q"))
		}
		one, two := client.Table{"n": 1}, client.Table{"n": 2}
		for _, exchange := range []string{"amq.direct", "amq.topic", "amq.fanout"} {
			require.NoError(t, ch.QueueBind("q", "a", exchange, false, one))
			require.NoError(t, ch.QueueBind("q", "a", exchange, false, two))
			assert.Equal(t, 1, copies(exchange))
			require.NoError(t, ch.QueueUnbind("q", "a", exchange, one))
			assert.Equal(t, 1, copies(exchange), "the second binding must remain")
			require.NoError(t, ch.QueueUnbind("q", "a", exchange, two))
			assert.Zero(t, copies(exchange))

			require.NoError(t, ch.QueueBind("q", "a", exchange, false, one))
			storeAsOlderRelease(t, q, func(b *mq.Bind) { b.Label = "" })
			assert.Equal(t, 1, copies(exchange))
			require.NoError(t, ch.QueueUnbind("q", "a", exchange, one))
			assert.Zero(t, copies(exchange), "a binding from release 0.3 must be removable")
		}
		require.NoError(t, ch.QueueBind("q", "a", "amq.headers", false, nil))
		require.NoError(t, ch.QueueBind("q", "b", "amq.headers", false, nil))
		require.NoError(t, ch.QueueUnbind("q", "a", "amq.headers", nil))
		assert.Equal(t, 1, copies("amq.headers"))
	})
}
