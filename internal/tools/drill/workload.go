package drill

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/tools/drill/client"
)

// A drill uses two queues. The live queue always has a consumer, so that faults interrupt
// deliveries. The backlog queue is consumed only after each fault, so that the broker holds
// messages that it could lose.
const (
	liveQueue    = "drill-live"
	backlogQueue = "drill-backlog"
)

var queues = []string{liveQueue, backlogQueue}

const (
	retryInterval = 200 * time.Millisecond
	// clientTimeout is how long a client waits for a publisher confirm or a delivery before it
	// reconnects.
	clientTimeout = 15 * time.Second
	// closeTimeout is how long a consumer may take to close its connection gracefully.
	closeTimeout = 5 * time.Second
)

// workload runs the publishers and consumers of a drill.
type workload struct {
	*layout
	*ledger
	protocol  client.Protocol
	focus     atomic.Value // holds a value of type focus
	lastError atomic.Pointer[error]
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// background calls run in a new goroutine. The stop function cancels run's context and waits for
// run to return.
func background(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// session is one connection attempt by a client. If the client does not call progress within
// clientTimeout, the context is cancelled and the connections are closed.
type session struct {
	client.Endpoint
	ctx      context.Context
	progress func()
}

// attempt runs one session against the server with the given zero-based index.
func (w *workload) attempt(ctx context.Context, server int, queue, name string, run func(session) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(clientTimeout, cancel)
	defer timer.Stop()
	s := session{w.endpoint, ctx, func() { timer.Reset(clientTimeout) }}
	s.Address = fmt.Sprint("127.0.0.1:", w.ports[port{w.Client.Port, server%w.Servers + 1}])
	s.Queue = queue
	s.Name = name
	s.Dial = func(address string) (net.Conn, error) {
		_, digits, _ := net.SplitHostPort(address)
		number, _ := strconv.Atoi(digits)
		c, err := w.base.Dial(ctx, number)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = c.Close() })
		}
		return c, err
	}
	err := run(s)
	if err != nil && ctx.Err() == nil {
		w.lastError.Store(&err)
	}
	return err
}

// consume starts a consumer that acknowledges every message in the queue.
func (w *workload) consume(ctx context.Context, queue string, server int) (stop func()) {
	return w.subscribe(ctx, queue, server, func(body string, offset int64) bool {
		w.deliver(queue, body, offset)
		return true
	})
}

// subscribe starts a consumer that passes messages to deliver. After an error, the consumer
// reconnects to the next server.
func (w *workload) subscribe(ctx context.Context, queue string, server int, deliver client.Deliver) (stop func()) {
	connected, disconnect := context.WithCancel(ctx)
	end := background(ctx, func(ctx context.Context) {
		for ; ctx.Err() == nil; _ = sleep(ctx, retryInterval) {
			_ = w.attempt(connected, server, queue, queue, func(s session) error {
				consuming, cancel := context.WithCancel(s.ctx)
				defer cancel()
				defer context.AfterFunc(ctx, cancel)()
				err := w.protocol.Consume(consuming, s.Endpoint, func(body string, offset int64) bool {
					s.progress()
					return deliver(body, offset)
				})
				if consuming.Err() != nil {
					return nil
				}
				return err
			})
			server++
		}
	})
	return func() { // Close gracefully, because a broken connection would cause duplicates that no fault explains.
		defer disconnect()
		defer time.AfterFunc(closeTimeout, disconnect).Stop()
		end()
	}
}

// stalled describes the first publisher that has had no message delivered since the given time, or
// returns "" if there is no such publisher.
func (w *workload) stalled(since time.Duration) string {
	publisher := slices.IndexFunc(w.progress(), func(sent time.Duration) bool { return sent <= since })
	if publisher < 0 {
		return ""
	}
	reason := fmt.Sprintf("no new message published to %s was delivered from %s", machineName(publisher/len(queues)+1), queues[publisher%len(queues)])
	if err := w.lastError.Load(); err != nil {
		reason += fmt.Sprintf("; the last client error was %.300q", (*err).Error())
	}
	return reason
}
