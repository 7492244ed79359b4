package mqtest

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// queue wraps the in-memory queue that the server uses, and injects the faults that do not involve
// a connection. The test's own commands bypass these faults by going directly to Memory.
type queue struct {
	*local.Memory
	*clock
	rejections atomic.Int32 // RefusePublish faults that have not been triggered yet
	published  atomic.Int64 // number of messages published by the test itself
	evicted    sync.Map     // IDs of the Kafka group members whose commits are discarded

	mu       sync.Mutex
	blocked  chan struct{}         // nil unless publishers are blocked
	gateways map[mq.GatewayID]bool // protocol servers that are currently registered with the queue
	watches  map[*func()]string
	rejected mq.Number // sequence number of the last rejected message
}

func newQueue() *queue {
	return &queue{Memory: local.NewMemory(), clock: &clock{}, gateways: map[mq.GatewayID]bool{}, watches: map[*func()]string{}}
}

func (q *queue) Do(c mq.Command, done func(response []byte, err error)) {
	switch command := c.(type) {
	case mq.KeepAlive:
		if command.Timeout > 0 {
			command.Timeout = mq.MaxGatewayTimeout // see advance
		}
		q.Memory.Do(command, func(response []byte, err error) {
			alive, _ := command.Result(response)
			q.mu.Lock()
			q.gateways[alive.Gateway] = true
			if command.Timeout == 0 || alive.Gateway == 0 {
				delete(q.gateways, alive.Gateway)
			}
			q.mu.Unlock()
			done(response, err)
		})
	case mq.Publish:
		q.Memory.Do(q.admit(command), done)
	case mq.Topics:
		if response := q.intercept(command); response != nil {
			q.Memory.Do(mq.DescribeProducer{}, func([]byte, error) { done(response, nil) })
		} else {
			q.Memory.Do(c, done)
		}
	case mq.Fenced: // package mqtt wraps its commands in mq.Fenced
		var batch mq.Batch
		for _, part := range command.Batch.Commands() {
			if p, ok := part.(mq.Publish); ok && p.Exchange == mqttExchange {
				part = q.admit(p)
			}
			batch.Add(part)
		}
		q.Memory.Do(mq.Fenced{Gateway: command.Gateway, Batch: batch}, done)
	default:
		q.Memory.Do(c, done)
	}
}

// shouldReject consumes one pending RefusePublish fault, and reports whether there was one.
func (q *queue) shouldReject() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.rejections.Load() > 0 && q.rejections.Add(-1) >= 0
}

// admit returns c unchanged or, if the publish must be rejected, a substitute command that fails by
// overflowing a queue.
func (q *queue) admit(c mq.Publish) mq.Command {
	q.mu.Lock()
	repeated := c.Number.Producer != 0 && c.Number == q.rejected // the MQTT server retries a rejected QoS 2 message once
	if repeated {
		q.rejected = mq.Number{}
	}
	q.mu.Unlock()
	if !repeated {
		if !q.shouldReject() {
			return c
		}
		q.mu.Lock()
		q.rejected = c.Number
		q.mu.Unlock()
	}
	const full = "amq.mqtest.full"
	q.Memory.Do(mq.DeclareQueue{Queue: full, Options: mq.QueueOptions{MaxLength: 1, Overflow: mq.RejectPublish}}, ignore)
	return mq.Publish{Key: full, Messages: [][]byte{nil, nil}}
}

func ignore([]byte, error) {}

// Watch is like Memory.Watch, but also records the callback so that wake can call it.
func (q *queue) Watch(name string, ready func()) (stop func()) {
	remove := q.Memory.Watch(name, ready)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.watches[&ready] = name
	return func() {
		remove()
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.watches, &ready)
	}
}

// wake calls a queue's watchers, which makes the server check that queue again.
func (q *queue) wake(name string) {
	q.Memory.Do(mq.DescribeProducer{}, func([]byte, error) { // run the watchers on the queue's callback goroutine
		q.mu.Lock()
		watches := maps.Clone(q.watches)
		q.mu.Unlock()
		for ready, watched := range watches {
			if watched == name {
				(*ready)()
			}
		}
	})
}

// Blocked reports whether publishers are blocked. The protocol servers call it before each publish.
func (q *queue) Blocked() (reason string, changed <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.blocked == nil {
		return "", nil
	}
	return "low on memory", q.blocked
}

func (q *queue) setBlocked(blocked bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if blocked && q.blocked == nil {
		q.blocked = make(chan struct{})
	} else if !blocked && q.blocked != nil {
		close(q.blocked)
		q.blocked = nil
	}
}

// advance moves the queue's clock forward in steps. Before each step it sends a keep-alive for
// every protocol server, so that their sessions do not expire and disconnect their clients.
func (q *queue) advance(d time.Duration) {
	const step = mq.MaxGatewayTimeout - time.Minute
	for ; d > 0; d -= step {
		// wait for pending callbacks, so that newly opened gateways are recorded
		_, _ = front.Ask(q.Memory, mq.DescribeProducer{})
		q.mu.Lock()
		gateways := slices.Collect(maps.Keys(q.gateways))
		q.mu.Unlock()
		for _, id := range gateways {
			q.Memory.Do(mq.KeepAlive{Gateway: id, Timeout: mq.MaxGatewayTimeout}, ignore)
		}
		q.Advance(min(d, step))
		q.skip(min(d, step))
	}
}

func (q *queue) inspect(read func(m *mq.Machine)) {
	_ = q.Inspect(func(m *mq.Machine, _ local.Status) { read(m) })
}

func (q *queue) list() (all mq.Listing) {
	q.inspect(func(m *mq.Machine) { all = m.List() })
	return all
}

// leased finds a leased message with the given body. It searches the queue named likely first, and
// then all other queues.
func (q *queue) leased(likely, body string) (name string, found mq.Peeked, ok bool) {
	q.inspect(func(m *mq.Machine) {
		for _, listed := range append([]mq.ListedQueue{{Name: likely}}, m.List().Queues...) {
			m.Peek(listed.Name, func(p mq.Peeked) bool {
				name = listed.Name
				found = p
				ok = p.Leased && string(p.Body) == body
				return !ok
			})
			if ok {
				return
			}
		}
	})
	return name, found, ok
}
