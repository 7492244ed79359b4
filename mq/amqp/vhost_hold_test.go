package amqp_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/vhost"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// replaced is the virtual host that these tests delete and create again.
const replaced vhost.Host = "a"

func createHost(t *testing.T, q front.Queue) {
	created, err := replaced.Declare(q)
	require.NoError(t, err)
	require.True(t, created)
}

func newQueueWithHost(t *testing.T) *broker.Memory {
	q := broker.NewMemory()
	createHost(t, q)
	return q
}

// hostContents lists the host's queues and exchanges.
func hostContents(t *testing.T, q *broker.Memory) (l mq.Listing) {
	require.NoError(t, q.Inspect(func(m *mq.Machine, _ broker.Status) { l = m.List() }))
	isOutside := func(name string) bool {
		h, _ := vhost.Split(name)
		return h != replaced
	}
	l.Queues = slices.DeleteFunc(l.Queues, func(q mq.ListedQueue) bool { return isOutside(q.Name) || vhost.IsInternal(q.Name) })
	l.Exchanges = slices.DeleteFunc(l.Exchanges, func(x mq.ListedExchange) bool { return isOutside(x.Name) })
	return mq.Listing{Queues: l.Queues, Exchanges: l.Exchanges}
}

func deleteHost(t *testing.T, q *broker.Memory) {
	contents := hostContents(t, q)
	for _, listed := range contents.Queues {
		_, err := front.Ask(q, mq.DeleteQueue{Queue: listed.Name})
		require.NoError(t, err)
	}
	for _, listed := range contents.Exchanges {
		require.NoError(t, front.Tell(q, mq.DeleteExchange{Exchange: listed.Name}))
	}
	_, err := front.Ask(q, mq.DeleteQueue{Queue: replaced.Marker()})
	require.NoError(t, err)
}

// fillHost declares the queue q with two messages, and binds it to the exchange x.
func fillHost(t *testing.T, ch *client.Channel) {
	declare(t, ch, "q", client.Table{"x-max-length": 2})
	require.NoError(t, ch.ExchangeDeclare("x", "direct", true, false, false, false, nil))
	require.NoError(t, ch.QueueBind("q", "key", "x", false, nil))
	publish(t, ch, "x", "key", text("first"))
	publish(t, ch, "x", "key", text("second"))
	synctest.Wait()
}

// changes contains a request for each way in which a client can change a host. Its channel has one
// unacknowledged message.
var changes = map[string]func(*client.Channel){
	"publish":           func(ch *client.Channel) { ch.Publish("", "q", false, false, text("old")) },
	"mandatory publish": func(ch *client.Channel) { ch.Publish("x", "key", true, false, text("old")) },
	"transaction": func(ch *client.Channel) {
		ch.Tx()
		ch.Publish("x", "key", false, false, text("old"))
		ch.TxCommit()
	},
	"get":              func(ch *client.Channel) { ch.Get("q", true) },
	"consume":          func(ch *client.Channel) { ch.Consume("q", "", true, false, false, false, nil) },
	"reply consumer":   func(ch *client.Channel) { ch.Consume("amq.rabbitmq.reply-to", "", true, false, false, false, nil) },
	"ack":              func(ch *client.Channel) { ch.Ack(1, false) },
	"requeue":          func(ch *client.Channel) { ch.Reject(1, true) },
	"reject":           func(ch *client.Channel) { ch.Reject(1, false) },
	"queue.declare":    func(ch *client.Channel) { ch.QueueDeclare("late", true, false, false, false, nil) },
	"exclusive queue":  func(ch *client.Channel) { ch.QueueDeclare("late", false, false, true, false, nil) },
	"queue.bind":       func(ch *client.Channel) { ch.QueueBind("q", "late", "x", false, nil) },
	"queue.unbind":     func(ch *client.Channel) { ch.QueueUnbind("q", "key", "x", nil) },
	"queue.purge":      func(ch *client.Channel) { ch.QueuePurge("q", false) },
	"queue.delete":     func(ch *client.Channel) { ch.QueueDelete("q", false, false, false) },
	"exchange.declare": func(ch *client.Channel) { ch.ExchangeDeclare("late", "direct", true, false, false, false, nil) },
	"exchange.bind":    func(ch *client.Channel) { ch.ExchangeBind("x", "late", "amq.direct", false, nil) },
	"exchange.delete":  func(ch *client.Channel) { ch.ExchangeDelete("x", false, false) },
}

// auditedQueue asserts a premise of the hold: no command can change a host once its gateway has expired.
type auditedQueue struct {
	amqp.Queue
	t *testing.T
}

func (q auditedQueue) Do(c mq.Command, done func([]byte, error)) {
	switch c := c.(type) {
	case mq.Fenced, mq.ReceiveWithin, mq.Subscribe, mq.KeepAlive: // the queue checks the gateway
	case mq.Acknowledge, mq.Return, mq.Reject, mq.Unsubscribe: // leases and subscriptions end with the gateway
	case mq.DeleteQueue:
		assert.NotZero(q.t, c.Owner, "only the deletion of an exclusive queue needs no fence")
	default:
		assert.True(q.t, c.ReadOnly(), "%T is not fenced", c)
	}
	q.Queue.Do(c, done)
}

// A server pauses before each command of a request, while the request's host is replaced. It resumes
// either before or after its gateway has expired.
func TestOldConnectionCannotChangeNewVhost(t *testing.T) {
	for name, request := range changes {
		for _, pause := range []time.Duration{2 * time.Second, time.Minute} {
			for commands, wasPaused := 0, true; wasPaused; commands++ {
				wasPaused = false
				t.Run(fmt.Sprint(name, " paused for ", pause, " after ", commands), func(t *testing.T) {
					if commands > 1 {
						testflags.OnlySlow(t)
					}
					synctest.Test(t, func(t *testing.T) { wasPaused = testLateChange(t, request, commands, pause) })
				})
			}
		}
	}
}

func testLateChange(t *testing.T, request func(*client.Channel), commands int, pause time.Duration) (wasPaused bool) {
	queue := newQueueWithHost(t)
	l := &link{Queue: auditedQueue{queue, t}}
	old := connectTo(t, l, replaced)
	ch := open(t, old)
	fillHost(t, ch)
	_, ok, err := ch.Get("q", false)
	require.NoError(t, err)
	require.True(t, ok)

	l.setBroken(commands == 0)
	l.breakAfter(func(mq.Command) bool {
		commands--
		return commands == 0
	})
	go request(ch)
	synctest.Wait()
	wasPaused = l.isHolding()
	l.pause()
	time.AfterFunc(pause, func() { l.setBroken(false) })

	deleteHost(t, queue)
	createHost(t, queue)
	fillHost(t, open(t, connectTo(t, queue, replaced)))
	before := hostContents(t, queue)
	time.Sleep(2 * time.Minute)
	assert.Equal(t, before, hostContents(t, queue))
	assert.True(t, old.IsClosed())
	return wasPaused
}

// Without publisher confirms, a successful close is the client's only sign that its messages have arrived.
func TestCloseFailsAfterFencedPublish(t *testing.T) {
	for _, closed := range []string{"connection", "channel"} {
		// The pauses range from well before to well after the expiry of the gateway.
		for pause := 5 * time.Second; pause < 20*time.Second; pause += time.Second {
			synctest.Test(t, func(t *testing.T) {
				queue := newQueueWithHost(t)
				l := &link{Queue: queue}
				connection := connectTo(t, l, replaced)
				ch := open(t, connection)
				_, err := ch.QueueDeclare("q", true, false, false, false, nil)
				require.NoError(t, err)
				l.pause()
				time.AfterFunc(pause, func() { l.setBroken(false) })
				go func() { // another client keeps the queue's clock running
					for range 30 {
						time.Sleep(time.Second)
						queue.Do(mq.Batch{}, func([]byte, error) {})
					}
				}()
				require.NoError(t, ch.Publish("", "q", false, false, client.Publishing{}))
				if closed == "channel" {
					err = ch.Close()
				} else {
					err = connection.Close()
				}
				time.Sleep(time.Minute)
				stored, statisticsErr := front.Ask(queue, mq.Statistics{Queue: replaced.Qualify("q")})
				require.NoError(t, statisticsErr)
				assert.True(t, err != nil || stored.Ready == 1, "closing the %s succeeded after a pause of %v", closed, pause)
			})
		}
	}
}

// overtakenFetches delays fetches until resume is closed, and lets other commands pass. That happens to
// a goroutine that is preempted, or that waits for space in a busy server's outbox.
type overtakenFetches struct {
	amqp.Queue
	resume chan struct{}
}

func (q overtakenFetches) Do(c mq.Command, done func([]byte, error)) {
	if _, isFetch := c.(mq.ReceiveWithin); !isFetch {
		q.Queue.Do(c, done)
		return
	}
	go func() {
		<-q.resume
		q.Queue.Do(c, done)
	}()
}

// A late fetch would use up a message's only permitted delivery in the new host.
func TestLateFetchCannotReachNewVhost(t *testing.T) {
	for _, autoAck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			queue := newQueueWithHost(t)
			slow := overtakenFetches{queue, make(chan struct{})}
			old := open(t, connectTo(t, slow, replaced))
			declare(t, old, "q", nil)
			_, err := old.Consume("q", "", autoAck, false, false, false, nil)
			require.NoError(t, err)
			synctest.Wait()
			time.AfterFunc(time.Second, func() { close(slow.resume) })

			deleteHost(t, queue)
			createHost(t, queue)
			ch := open(t, connectTo(t, queue, replaced))
			declare(t, ch, "q", client.Table{"x-queue-type": "quorum", "x-delivery-limit": 0})
			publish(t, ch, "", "q", text("new"))
			time.Sleep(2 * time.Second)
			assert.Equal(t, []string{"new"}, get(t, ch, "q"))
		})
	}
}

// lowOnDisk blocks publishers until freed is closed.
type lowOnDisk struct {
	amqp.Queue
	freed chan struct{}
}

func (q lowOnDisk) Blocked() (reason string, changed <-chan struct{}) {
	select {
	case <-q.freed:
		return "", nil
	default:
		return "low on disk space", q.freed
	}
}

// An operator may replace a host in order to free disk space, so a blocked publisher must neither keep
// its hold nor publish afterwards.
func TestBlockedPublisherReleasesVhost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := newQueueWithHost(t)
		full := lowOnDisk{queue, make(chan struct{})}
		old := connectTo(t, full, replaced)
		blocked := old.NotifyBlocked(make(chan client.Blocking, 1))
		go open(t, old).Publish("", "q", false, false, text("old"))
		require.True(t, (<-blocked).Active)

		start := time.Now()
		deleteHost(t, queue)
		createHost(t, queue)
		assert.Less(t, time.Since(start), time.Second)
		ch := open(t, connectTo(t, full, replaced))
		declare(t, ch, "q", nil)
		close(full.freed)
		time.Sleep(time.Minute)
		assert.Empty(t, get(t, ch, "q"))
	})
}

// fullOutbox behaves like a busy server that has lost its majority. While isFull is set, Do blocks until
// drained is closed, except for keep-alives, which receive no response in the meantime.
type fullOutbox struct {
	amqp.Queue
	isFull  atomic.Bool
	drained chan struct{}
}

func (q *fullOutbox) Do(c mq.Command, done func([]byte, error)) {
	submit := func() {
		<-q.drained
		q.Queue.Do(c, done)
	}
	switch _, isKeepAlive := c.(mq.KeepAlive); {
	case !q.isFull.Load():
		q.Queue.Do(c, done)
	case isKeepAlive:
		go submit()
	default:
		submit()
	}
}

// bufferedConn accepts writes after the server has closed the pipe, as a socket's send buffer does. The client
// would otherwise report the failure of its close-ok instead of the server's reason.
type bufferedConn struct{ net.Conn }

func (c bufferedConn) Write(data []byte) (int, error) {
	n, err := c.Conn.Write(data)
	if errors.Is(err, io.ErrClosedPipe) {
		return len(data), nil
	}
	return n, err
}

func connectBuffered(t *testing.T, q amqp.Queue, host vhost.Host) *client.Connection {
	dial := listen(t, q)
	connection, err := dialHost(func() (net.Conn, error) {
		pipe, err := dial()
		return bufferedConn{pipe}, err
	}, host)
	require.NoError(t, err)
	t.Cleanup(func() { connection.Close() })
	return connection
}

// A server without a majority must tell its clients to reconnect, although it cannot release their
// holds or cancel their consumers.
func TestServerWithoutMajorityReportsWhyItCloses(t *testing.T) {
	for _, host := range []vhost.Host{vhost.Default, replaced} {
		synctest.Test(t, func(t *testing.T) {
			q := &fullOutbox{Queue: newQueueWithHost(t), drained: make(chan struct{})}
			defer close(q.drained)
			idle, consumer := connectBuffered(t, q, host), connectBuffered(t, q, host)
			ch := open(t, consumer)
			declare(t, ch, "q", nil)
			_, err := ch.Consume("q", "", false, false, false, false, nil)
			require.NoError(t, err)
			idleClosed, consumerClosed := idle.NotifyClose(make(chan *client.Error, 1)), consumer.NotifyClose(make(chan *client.Error, 1))
			synctest.Wait()

			q.isFull.Store(true)
			start := time.Now()
			assert.Equal(t, client.ConnectionForced, (<-idleClosed).Code, host)
			assert.LessOrEqual(t, time.Since(start), front.GatewayTimeout, host)
			assert.Equal(t, client.ConnectionForced, (<-consumerClosed).Code, host)
		})
	}
}

// A client that connects to a partitioned server must not wait for its hold until the partition heals.
func TestServerWithoutMajorityRejectsWaitingClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{Queue: newQueueWithHost(t)}
		dial := listen(t, l)
		synctest.Wait()
		l.setBroken(true)
		defer l.setBroken(false)
		start := time.Now()
		_, err := dialHost(dial, replaced)
		assert.Error(t, err)
		assert.LessOrEqual(t, time.Since(start), front.GatewayTimeout)
	})
}

// stalledPublish keeps the callback of a fenced publish instead of responding.
type stalledPublish struct {
	amqp.Queue
	mu   sync.Mutex
	body weak.Pointer[byte] // points into the fenced command
	done func([]byte, error)
}

func (q *stalledPublish) Do(c mq.Command, done func([]byte, error)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	fenced, _ := c.(mq.Fenced)
	for _, part := range fenced.Batch.Commands() {
		if p, ok := part.(mq.Publish); ok {
			q.body, q.done = weak.Make(&p.Messages[0][0]), done
			return
		}
	}
	q.Queue.Do(c, done)
}

// The memory budget does not cover the fence's copy of a message.
func TestFencedPublishIsNotRetained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &stalledPublish{Queue: newQueueWithHost(t)}
		publish(t, open(t, connectTo(t, q, replaced)), "", "q", client.Publishing{Body: make([]byte, 1000)})
		synctest.Wait()
		require.NotNil(t, q.done)
		runtime.GC()
		assert.Nil(t, q.body.Value())
		q.done(nil, broker.ErrStopped)
	})
}
