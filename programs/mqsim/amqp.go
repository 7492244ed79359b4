package mqsim

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"quorumlab/internal/server/mqstory"
	"quorumlab/internal/server/roster"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// Our broker replicates all queues and messages, so it tolerates mistakes that RabbitMQ does not.
// This file emulates the following RabbitMQ behaviour, so that a program that passes the test also
// works with RabbitMQ:
//
//   - When the node that hosts a classic queue fails, RabbitMQ cancels the queue's consumers with
//     basic.cancel. Their connections stay open, and they must subscribe again
//     (rabbitmq.com/docs/consumer-cancel).
//   - A restart loses messages that are not persistent, or whose queue is not durable.
//   - The acknowledgement timeout closes a consumer's channel (rabbitmq.com/docs/consumers).
//   - A slow disk delays publisher confirms, although the connection remains healthy.

// cancelConsumers emulates RabbitMQ, which cancels consumers when the node that hosts their queue
// fails. If the Cancellations fault is enabled, it cancels all AMQP subscriptions when there has
// been exactly one crash of a broker server since the previous call.
func (r *run) cancelConsumers(listing mq.Listing, server *broker.Server) {
	before := r.brokerCrashes
	r.brokerCrashes = r.wire.brokerCrashes()
	if r.brokerCrashes != before+1 || !r.Faults.has(Cancellations) {
		return
	}
	for _, q := range listing.Queues {
		if strings.HasPrefix(q.Name, mqttPrefix) {
			continue
		}
		for _, consumer := range q.Subscribers {
			r.wire.noteBrokerFault("the broker cancelled a consumer of " + mqstory.Quote(q.Name))
			r.cancelledAt = now()
			go server.Do(mq.Unsubscribe{Queue: q.Name, Consumer: consumer}, func([]byte, error) {})
		}
	}
}

// cancelledRecently reports whether a subscription was cancelled so recently that a server may not
// have noticed yet.
func (r *run) cancelledRecently() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cancelledAt > 0 && now() < r.cancelledAt+10*time.Second
}

// scheduleChannelCloses sets a timer for each future action that closes channels. The timers fire
// only if the server is still running.
func (r *run) scheduleChannelCloses(server roster.Lister) {
	for _, a := range r.actions {
		if a.verb == closeChannels && a.start >= now() {
			time.AfterFunc(a.start-now(), func() { r.closeChannels(server) })
		}
	}
}

func (r *run) closeChannels(server roster.Lister) {
	for _, consumer := range roster.Consumers(server) {
		if consumer.Acknowledges { // the acknowledgement timeout does not apply to auto-ack consumers
			r.wire.noteBrokerFault("the broker closed the channel of a consumer of " + mqstory.Quote(consumer.Queue))
			consumer.TimeOut()
		}
	}
}

// amqpQueue injects faults between a server's AMQP front end and the replicated queue.
type amqpQueue struct {
	faultyQueue

	mu        sync.Mutex
	watches   map[int]func() // ready callbacks, keyed by watch number
	lastWatch int
	confirms  []func() // delayed publisher confirms, oldest first
}

func newAMQPQueue(r *run) *amqpQueue {
	return &amqpQueue{faultyQueue: faultyQueue{run: r}, watches: make(map[int]func())}
}

// Watch implements amqp.Queue. It also saves the callback for use by wakeConsumers.
func (q *amqpQueue) Watch(queue string, ready func()) (stop func()) {
	stopServerWatch := q.Server.Watch(queue, ready)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lastWatch++
	number := q.lastWatch
	q.watches[number] = ready
	return func() {
		stopServerWatch()
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.watches, number)
	}
}

// wakeConsumers makes the front end poll for messages on behalf of all its consumers. The front end
// notices a cancelled subscription only when it polls, so the consumer of an idle queue would
// otherwise never be notified.
func (q *amqpQueue) wakeConsumers() {
	q.mu.Lock()
	watches := maps.Clone(q.watches)
	q.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(watches)) {
		ready := watches[number]
		ready()
	}
}

// Do implements amqp.Queue.
func (q *amqpQueue) Do(c mq.Command, done func([]byte, error)) {
	switch c := c.(type) {
	case mq.Publish:
		q.publish(c, func(response []byte, err error) { q.confirm(done, response, err) })
	case mq.ReceiveWithin:
		q.receive(c, done)
	default:
		q.Server.Do(c, done)
	}
}

func (q *amqpQueue) publish(c mq.Publish, done func([]byte, error)) {
	if q.rejects(c) {
		q.replyInOrder([]byte{byte(mq.ErrQueueFull)}, done)
		return
	}
	q.Server.Do(c, done)
}

// confirm delivers the response to a publish, or queues it for releaseConfirms if confirms are
// being delayed. Responses stay in order, because a single basic.ack may confirm all earlier
// messages.
func (q *amqpQueue) confirm(done func([]byte, error), response []byte, err error) {
	isLate := q.run.trigger(delayConfirms) != nil
	q.mu.Lock()
	waits := isLate || len(q.confirms) > 0
	if waits {
		kept := slices.Clone(response)
		q.confirms = append(q.confirms, func() { done(kept, err) })
	}
	q.mu.Unlock()
	if !waits {
		done(response, err)
	}
}

// releaseConfirms delivers the delayed publisher confirms once the delay has ended.
func (q *amqpQueue) releaseConfirms() {
	q.mu.Lock()
	waiting := len(q.confirms)
	q.mu.Unlock()
	if waiting == 0 || q.run.ongoing(delayConfirms) != nil {
		return
	}
	q.replyInOrder(nil, func([]byte, error) {
		q.mu.Lock()
		confirms := q.confirms
		q.confirms = nil
		q.mu.Unlock()
		for _, confirm := range confirms {
			confirm()
		}
	})
}

// receive fetches messages for a consumer. Shortly before a broker restart, it discards the
// messages that RabbitMQ would lose instead of delivering them, so the consumer sees the same
// result as if they had still been queued at the crash.
func (q *amqpQueue) receive(c mq.ReceiveWithin, done func([]byte, error)) {
	if !q.run.brokerRestartsSoon() {
		q.Server.Do(c, done)
		return
	}
	q.Server.Do(c, func(response []byte, err error) {
		received, _ := c.Result(response) // an error response has no deliveries
		lost := q.loseTransient(c.Receive, received)
		if lost > 0 {
			response = []byte{0, 0, 0, 0, 0, 0, 0} // no deliveries; the crash will requeue the remaining messages
		}
		done(response, err)
	})
}

// brokerRestartsSoon reports whether the whole broker is about to restart, according to the fault
// schedule. The restart must be between 200 ms and two seconds away; any closer would be too late
// for the broker to discard the non-persistent messages.
func (r *run) brokerRestartsSoon() bool {
	for _, restart := range r.brokerRestarts {
		if now() > restart-2*time.Second && now() < restart-200*ms {
			return true
		}
	}
	return false
}

// loseTransient discards the received messages that would not survive a RabbitMQ restart, and
// returns their number.
func (q *amqpQueue) loseTransient(receive mq.Receive, received mq.Received) (lost int) {
	stored, known := q.run.queueOptions.Load(receive.Queue)
	if !known {
		return 0
	}
	options := stored.(mq.QueueOptions)
	for _, d := range received.Deliveries {
		why := mqstory.LossInRestart(options.Arguments, d.Properties)
		if why == "" {
			continue
		}
		lost++
		body := string(d.Body)
		remove := mq.Acknowledge{Queue: receive.Queue, Consumer: receive.Consumer, Leases: []mq.Lease{d.Lease}}
		q.Server.Do(remove, func(_ []byte, err error) {
			if err == nil {
				q.run.losses.observeRestart(receive.Queue, options, body, why)
			}
		})
	}
	return lost
}
