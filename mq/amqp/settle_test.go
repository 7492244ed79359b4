package amqp_test

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// The server's session expires during a commit, so the queue requeues the acknowledged message.
func TestCommitFailsIfSessionHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		l := &link{Queue: queue}
		ch, other := open(t, connect(t, l)), open(t, connect(t, queue))
		declare(t, ch, "q", nil)
		publish(t, ch, "", "q", text("a"))
		require.NoError(t, ch.Tx())
		require.NoError(t, take(t, ch, "q").Ack(false))
		l.setBroken(true)
		time.AfterFunc(front.GatewayTimeout+time.Second, func() { l.setBroken(false) })
		require.ErrorContains(t, ch.TxCommit(), "CONNECTION_FORCED")
		require.Equal(t, []string{"a"}, get(t, other, "q"))
	})
}

// stoppableQueue fails all commands once it has stopped, as a broker does after a disk error.
type stoppableQueue struct {
	*broker.Memory
	stopped atomic.Bool
}

func (q *stoppableQueue) Do(c mq.Command, done func([]byte, error)) {
	if q.stopped.Load() {
		q.Memory.Do(mq.DescribeProducer{}, func([]byte, error) { done(nil, broker.ErrStopped) })
		return
	}
	q.Memory.Do(c, done)
}

func TestCommitFailsIfQueueHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := &stoppableQueue{Memory: broker.NewMemory()}
		ch := open(t, connect(t, queue))
		declare(t, ch, "q", nil)
		publish(t, ch, "", "q", text("a"))
		require.NoError(t, ch.Tx())
		require.NoError(t, take(t, ch, "q").Ack(false))
		queue.stopped.Store(true)
		require.ErrorContains(t, ch.TxCommit(), "INTERNAL_ERROR")
	})
}

// takeAcrossRedeclaration fetches a message from the exclusive queue "q", deletes and redeclares
// the queue, and returns a second message from the new queue. Neither message is acknowledged.
func takeAcrossRedeclaration(t *testing.T, ch *client.Channel, arguments client.Table) (last client.Delivery) {
	for _, body := range []string{"old", "new"} {
		_, err := ch.QueueDelete("q", false, false, false)
		require.NoError(t, err)
		_, err = ch.QueueDeclare("q", false, false, true, false, arguments)
		require.NoError(t, err)
		publish(t, ch, "", "q", text(body))
		last = take(t, ch, "q")
	}
	return last
}

// A stale lease makes the queue reject a whole command, so the server retries the other leases. A
// commit must wait for those retries.
func TestCommitWaitsForRetriedAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		l := &link{Queue: queue}
		c := connect(t, l)
		ch, other := open(t, c), open(t, c)
		declare(t, other, "other", nil)
		publish(t, other, "", "other", text("a"))
		earlier, last := take(t, other, "other"), takeAcrossRedeclaration(t, ch, nil)
		require.NoError(t, ch.Tx())
		require.NoError(t, last.Ack(true))

		l.setBroken(true)
		require.NoError(t, earlier.Ack(false)) // while this ack is in flight, the commit's acks are buffered
		l.breakAfter(func(c mq.Command) bool {
			ack, ok := c.(mq.Acknowledge)
			return ok && len(ack.Leases) == 2
		})
		go func() {
			for range 3 {
				time.Sleep(time.Second)
				l.setBroken(false)
			}
		}()
		require.NoError(t, ch.TxCommit())
		q, err := front.Ask(queue, mq.Statistics{Queue: "q"})
		time.Sleep(3 * time.Second)
		require.NoError(t, err)
		require.EqualValues(t, 1, q.Acknowledged)
	})
}

// A rejected message is dead-lettered before its exclusive queue is deleted, even if the client
// rejects it together with a message whose lease is stale.
func TestStaleLeaseDoesNotDelayRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := broker.NewMemory()
		l := &link{Queue: queue}
		c, other := connect(t, l), open(t, connect(t, queue))
		declare(t, other, "dead", nil)
		last := takeAcrossRedeclaration(t, open(t, c), client.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"})
		l.setBroken(true)
		require.NoError(t, last.Nack(true, false))
		time.AfterFunc(time.Second, func() { l.setBroken(false) })
		require.NoError(t, c.Close())
		require.Equal(t, []string{"new"}, get(t, other, "dead"))
	})
}

// A client forwards a message and settles the original without waiting for a publisher confirm. If
// the publish closes the channel, the settlement must have no effect, or both copies would be lost.
func TestSettlementDependsOnEarlierPublish(t *testing.T) {
	ack := func(d client.Delivery) error { return d.Ack(false) }
	reject := func(d client.Delivery) error { return d.Reject(false) }
	for name, c := range map[string]struct {
		settle     func(client.Delivery) error
		exchange   string
		disconnect bool // the client exits before the publish completes
		want       []string
	}{
		"ack after success":               {ack, "amq.direct", false, nil},
		"ack after success, then exit":    {ack, "amq.direct", true, nil},
		"ack after failure":               {ack, "missing", false, []string{"a"}},
		"ack after failure, then exit":    {ack, "missing", true, []string{"a"}},
		"reject after success":            {reject, "amq.direct", false, nil},
		"reject after success, then exit": {reject, "amq.direct", true, nil},
		"reject after failure":            {reject, "missing", false, []string{"a"}},
		"reject after failure, then exit": {reject, "missing", true, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				queue := broker.NewMemory()
				l := &link{Queue: queue}
				socket, err := listen(t, l)()
				require.NoError(t, err)
				worker, err := client.Open(socket, client.Config{Vhost: "/", SASL: []client.Authentication{&client.PlainAuth{Username: "guest", Password: "guest"}}})
				require.NoError(t, err)
				ch, other := open(t, worker), open(t, connect(t, queue))
				declare(t, ch, "q", nil)
				publish(t, ch, "", "q", text("a"))
				d := take(t, ch, "q")

				l.setBroken(true)
				publish(t, ch, c.exchange, "key", text("a"))
				require.NoError(t, c.settle(d))
				if c.disconnect {
					require.NoError(t, socket.Close())
				}
				synctest.Wait()
				l.setBroken(false)
				_ = worker.Close()
				synctest.Wait()
				require.Equal(t, c.want, get(t, other, "q"))
			})
		})
	}
}

const commandLatency = 2 * time.Millisecond

// slowQueue applies each command after commandLatency, in order, as a replicated queue does.
type slowQueue struct {
	amqp.Queue
	mu      sync.Mutex
	waiting []func()
}

func (q *slowQueue) Do(c mq.Command, done func([]byte, error)) {
	if p, ok := c.(mq.Publish); ok { // the server reuses its buffers
		p.Messages, p.Properties = [][]byte{slices.Clone(p.Messages[0])}, slices.Clone(p.Properties)
		c = p
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, func() { q.Queue.Do(c, done) })
	time.AfterFunc(commandLatency, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waiting[0]()
		q.waiting = q.waiting[1:]
	})
}

// forwarder is a client of a slow queue. It holds every message of the queue "q", whose dead letters
// go to the queue "dead".
type forwarder struct {
	socket     net.Conn
	consuming  *client.Channel
	spare      *client.Channel // a second channel on the same connection
	observer   *client.Channel // a channel to another server, which has no latency
	bodies     []string
	deliveries []client.Delivery
}

type forwarderQueue struct {
	messages                            int
	exclusive, autoDelete, singleActive bool
	deliversOnce                        bool // a requeued message exceeds the delivery limit, and is dead-lettered
}

func newForwarder(t *testing.T, q forwarderQueue) *forwarder {
	t.Cleanup(func() { time.Sleep(time.Second) }) // let the last commands complete
	queue := broker.NewMemory()
	socket, err := listen(t, &slowQueue{Queue: queue})()
	require.NoError(t, err)
	c, err := client.Open(socket, client.Config{Vhost: "/", SASL: []client.Authentication{&client.PlainAuth{Username: "guest", Password: "guest"}}})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	f := &forwarder{socket: socket, consuming: open(t, c), spare: open(t, c), observer: open(t, connect(t, queue))}
	declare(t, f.consuming, "dead", nil)
	arguments := client.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead", "x-single-active-consumer": q.singleActive}
	if q.deliversOnce {
		arguments["x-queue-type"], arguments["x-delivery-limit"] = "quorum", 0
	}
	_, err = f.consuming.QueueDeclare("q", !q.exclusive, q.autoDelete, q.exclusive, false, arguments)
	require.NoError(t, err)
	for i := range q.messages {
		f.bodies = append(f.bodies, fmt.Sprint(i))
		publish(t, f.consuming, "", "q", text(f.bodies[i]))
	}
	messages, err := f.consuming.Consume("q", "worker", false, false, false, false, nil)
	require.NoError(t, err)
	for range q.messages {
		f.deliveries = append(f.deliveries, next(t, messages))
	}
	return f
}

// A worker that publishes and then rejects each message must not need a round trip per message.
func TestRejectionsAfterPublishesArePipelined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newForwarder(t, forwarderQueue{messages: 300})
		start := time.Now()
		for _, d := range f.deliveries {
			publish(t, f.consuming, "amq.topic", "failed", text("copy"))
			require.NoError(t, d.Reject(false))
		}
		dead, err := f.consuming.QueueDeclarePassive("dead", true, false, false, false, nil)
		require.NoError(t, err)
		require.Equal(t, 2*commandLatency, time.Since(start))
		require.Equal(t, 300, dead.Messages)
	})
}

// The second rejection arrives when the publish has completed, but the first rejection is still deferred.
func TestDeferredRejectionsKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newForwarder(t, forwarderQueue{messages: 2})
		publish(t, f.consuming, "amq.topic", "failed", text("copy"))
		for _, d := range f.deliveries {
			time.Sleep(commandLatency * 3 / 4)
			require.NoError(t, d.Reject(false))
		}
		time.Sleep(time.Second)
		require.Equal(t, f.bodies, get(t, f.observer, "dead"))
	})
}

// A rejection that is waiting for a publish must be dead-lettered before the client's next action
// deletes its queue.
func TestDeferredRejectionPrecedesDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		queue  forwarderQueue
		delete func(f *forwarder) error
	}{
		"socket closes":   {forwarderQueue{exclusive: true}, func(f *forwarder) error { return f.socket.Close() }},
		"channel closes":  {forwarderQueue{autoDelete: true}, func(f *forwarder) error { return f.consuming.Close() }},
		"consumer leaves": {forwarderQueue{autoDelete: true}, func(f *forwarder) error { return f.consuming.Cancel("worker", false) }},
		"another channel deletes the queue": {forwarderQueue{}, func(f *forwarder) error {
			_, err := f.spare.QueueDelete("q", false, false, false)
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.queue.messages = 1
				f := newForwarder(t, c.queue)
				publish(t, f.consuming, "amq.topic", "failed", text("copy"))
				require.NoError(t, f.deliveries[0].Reject(false))
				require.NoError(t, c.delete(f))
				time.Sleep(time.Second)
				require.Equal(t, f.bodies, get(t, f.observer, "dead"))
			})
		})
	}
}

// The channel of an auto-delete queue's last consumer closes while another channel's rejection is
// waiting for a publish.
func TestDeferredRejectionPrecedesCloseOfAnotherChannel(t *testing.T) {
	for name, closeChannel := range map[string]func(*client.Channel) error{
		"by the client": (*client.Channel).Close,
		"by an error":   func(ch *client.Channel) error { return ch.Ack(99, false) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newForwarder(t, forwarderQueue{messages: 1, autoDelete: true})
				_, err := f.spare.Consume("q", "", false, false, false, false, nil)
				require.NoError(t, err)
				require.NoError(t, f.consuming.Cancel("worker", false))
				publish(t, f.consuming, "amq.topic", "failed", text("copy"))
				require.NoError(t, f.deliveries[0].Reject(false))
				require.NoError(t, closeChannel(f.spare))
				time.Sleep(time.Second)
				require.Equal(t, f.bodies, get(t, f.observer, "dead"))
			})
		})
	}
}

// RabbitMQ keeps messages in publication order when a channel closes. If a failed publish cancels a
// settlement, the next consumer must therefore receive that message first.
func TestCancelledSettlementKeepsQueueOrder(t *testing.T) {
	for name, settle := range map[string]func(client.Delivery) error{
		"ack":    func(d client.Delivery) error { return d.Ack(false) },
		"reject": func(d client.Delivery) error { return d.Reject(false) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newForwarder(t, forwarderQueue{messages: 3, singleActive: true})
				standby, err := f.observer.Consume("q", "", true, false, false, false, nil)
				require.NoError(t, err)
				publish(t, f.consuming, "missing", "failed", text("copy"))
				time.Sleep(commandLatency / 2)
				require.NoError(t, settle(f.deliveries[0]))
				for _, want := range f.bodies {
					require.Equal(t, want, string(next(t, standby).Body))
				}
				require.Empty(t, get(t, f.observer, "dead"))
			})
		})
	}
}

// The dead letters reveal the order in which the queue applied the rejections and requeues.
func TestRequeueAndDeferredRejectionKeepTheirOrder(t *testing.T) {
	rejectThenRequeue := func(t *testing.T, d []client.Delivery) {
		require.NoError(t, d[0].Reject(false))
		require.NoError(t, d[1].Reject(true))
	}
	rejectLast := func(t *testing.T, d []client.Delivery) { require.NoError(t, d[1].Reject(false)) }
	for name, c := range map[string]struct {
		exchange string
		settle   func(*testing.T, []client.Delivery)
	}{
		"requeue after a rejection":               {"amq.topic", rejectThenRequeue},
		"requeue after a cancelled rejection":     {"missing", rejectThenRequeue},
		"cancelled rejection of the last message": {"missing", rejectLast},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newForwarder(t, forwarderQueue{messages: 2, deliversOnce: true})
				publish(t, f.consuming, c.exchange, "failed", text("copy"))
				c.settle(t, f.deliveries)
				time.Sleep(time.Second)
				require.Equal(t, f.bodies, get(t, f.observer, "dead"))
			})
		})
	}
}
