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
	"quorumlab/mq/front"
)

// Our broker replicates all queues and messages, so it forgives mistakes that RabbitMQ doesn't. This file
// adds RabbitMQ's behaviour, so that a program which passes the test also works there:
//
//   - When the node of a classic queue fails, RabbitMQ cancels its consumers with basic.cancel. Their
//     connections stay open, and they have to subscribe again (rabbitmq.com/docs/consumer-cancel).
//   - A restart loses the messages that aren't persistent, or whose queue isn't durable.
//   - The acknowledgement timeout closes a consumer's channel (rabbitmq.com/docs/consumers).
//   - A slow disk delays confirms, while the connection works.

// cancelConsumers ends all subscriptions of AMQP if exactly one server has crashed since the last inspection.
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

// cancelledRecently reports whether a server may have yet to notice the end of a subscription.
func (r *run) cancelledRecently() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cancelledAt > 0 && now() < r.cancelledAt+10*time.Second
}

// scheduleChannelCloses makes a server perform the actions that close channels, as long as it runs.
func (r *run) scheduleChannelCloses(server roster.Lister) {
	for _, a := range r.actions {
		if a.verb == closeChannels && a.start >= now() {
			time.AfterFunc(a.start-now(), func() { r.closeChannels(server) })
		}
	}
}

func (r *run) closeChannels(server roster.Lister) {
	for _, consumer := range roster.Consumers(server) {
		if consumer.Acknowledges { // the timeout doesn't apply to the others
			r.wire.noteBrokerFault("the broker closed the channel of a consumer of " + mqstory.Quote(consumer.Queue))
			consumer.TimeOut()
		}
	}
}

// amqpQueue stands between the AMQP front end of a server and the replicated queue.
type amqpQueue struct {
	faultyQueue

	mu        sync.Mutex
	watches   map[int]func() // by their numbers
	lastWatch int
	confirms  []func() // that are late, the oldest first
}

func newAMQPQueue(r *run) *amqpQueue {
	return &amqpQueue{faultyQueue: faultyQueue{run: r}, watches: make(map[int]func())}
}

// Watch implements amqp.Queue. It remembers the watch for wakeConsumers.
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

// wakeConsumers makes the front end ask for the messages of all its consumers. Only then does it notice that a
// subscription has ended, so the consumer of an idle queue would never be told otherwise.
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
	case mq.Receive:
		q.receive(c, c, []byte{0, 0, 0}, done)
	case mq.ReceiveWithin:
		q.receive(c, c.Receive, []byte{0, 0, 0, 0, 0, 0, 0}, done)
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

// confirm passes on the answer to a publish, now or in releaseConfirms. Answers keep their order, because one
// basic.ack may confirm all earlier messages.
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

// releaseConfirms passes on the late answers if their time has come.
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

// receive asks for messages. Shortly before a restart, it removes those that RabbitMQ would lose, instead
// of delivering them. For the consumer, it looks as if they were still in the queue at the crash.
// empty is the command's answer without deliveries.
func (q *amqpQueue) receive(c front.Question[mq.Received], receive mq.Receive, empty []byte, done func([]byte, error)) {
	if !q.run.brokerRestartsSoon() {
		q.Server.Do(c, done)
		return
	}
	q.Server.Do(c, func(response []byte, err error) {
		received, _ := c.Result(response) // an error has no deliveries
		lost := q.loseTransient(receive, received)
		if lost > 0 {
			response = empty // the crash returns the other messages to the queue
		}
		done(response, err)
	})
}

// brokerRestartsSoon reports whether all servers are about to crash. The last 200 ms don't count, because
// the broker needs time to remove a message.
func (r *run) brokerRestartsSoon() bool {
	for _, restart := range r.brokerRestarts {
		if now() > restart-2*time.Second && now() < restart-200*ms {
			return true
		}
	}
	return false
}

// loseTransient removes those messages of an answer that would not survive a restart, and counts them.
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
