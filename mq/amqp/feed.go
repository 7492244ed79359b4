package amqp

import (
	"errors"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/mq"
)

// feed fetches messages from one queue for all of that queue's consumers on this server, and
// distributes them round-robin. While a fetch is in flight, new demand accumulates for the next
// fetch, so the number of commands does not grow with the number of messages.
type feed struct {
	gateway *gateway
	queue   string
	counted func(response []byte, err error) // cancelOrphans as a method value, to avoid repeated allocation
	memory  *budget.Fetcher

	mu        sync.Mutex
	consumers []*consumer // in order of subscription
	rotation  []*consumer // consumers that may accept messages, highest priority first
	next      int         // index of the consumer that is next in round-robin order
	single    bool        // single active consumer: only the first consumer receives messages
	stop      func()      // stops watching the queue

	ready                 bool // the queue may contain messages
	fetching              bool
	requested             int         // number of messages requested by the current fetch
	taken                 int         // bytes reserved for the current fetch
	wanted                int         // bytes needed for messages that did not fit in the last response
	requesters            []*consumer // consumers that the current fetch is for
	departing             []*consumer // consumers to remove after the current fetch; see leave
	joins, joinsAtRequest uint64      // total number of subscriptions ever added: now, and when the current fetch was sent

	maybeDeleted bool // the queue has changed since the last command and may have been deleted
	probing      bool // a call to probe is scheduled
}

// add registers a consumer with the feed that fetches its queue's messages for this server,
// creating the feed if necessary. The consumer receives no messages until resume is called.
func (g *gateway) add(cons *consumer, queue string, single bool) {
	g.mu.Lock()
	f := g.feeds[queue]
	if f == nil {
		f = &feed{gateway: g, queue: queue}
		f.counted = f.cancelOrphans
		f.memory = g.Budget.NewFetcher(nil, func() {
			f.fetch()
			f.memory.Cancel()
		})
		g.feeds[queue] = f
	}
	cons.leases = g.NewLeases(func() { f.resume(cons) })
	f.mu.Lock()
	f.consumers = append(f.consumers, cons)
	f.single = single
	f.ready = true
	f.maybeDeleted = true
	f.joins++
	cons.feed, cons.joined = f, f.joins
	if f.stop == nil {
		f.stop = g.Queue.Watch(queue, func() {
			f.mu.Lock()
			f.ready, f.maybeDeleted = true, true
			f.mu.Unlock()
			f.fetch()
		})
	}
	f.mu.Unlock()
	g.mu.Unlock()
}

// leave is like remove, but a single active consumer keeps its subscription until the messages
// that are being fetched for it have been requeued. Otherwise, its successor would receive messages
// out of order, or a standby consumer on this server would receive them although the successor is
// on another server.
func (f *feed) leave(cons *consumer) {
	f.mu.Lock()
	mustWait := f.single && f.fetching && slices.Contains(f.requesters, cons)
	if mustWait {
		f.departing = append(f.departing, cons)
	}
	f.mu.Unlock()
	if !mustWait {
		f.remove(cons)
	}
}

// remove removes a consumer from the feed and unsubscribes it. The consumer must already have
// stopped accepting messages.
func (f *feed) remove(cons *consumer) {
	g := f.gateway
	g.mu.Lock()
	f.mu.Lock()
	isConsumer := func(other *consumer) bool { return cons == other }
	f.consumers = slices.DeleteFunc(f.consumers, isConsumer)
	f.rotation = slices.DeleteFunc(f.rotation, isConsumer)
	known := cons.joined > 0
	cons.joined, cons.inRotation = 0, false
	var successor *consumer
	if len(f.consumers) > 0 {
		successor = f.consumers[0]
	} else if f.stop != nil {
		f.stop()
		f.stop = nil
		if g.feeds[f.queue] == f {
			delete(g.feeds, f.queue)
		}
	}
	f.mu.Unlock()
	g.mu.Unlock()
	cons.leases.Close()
	if known {
		g.Submit(mq.Unsubscribe{Queue: f.queue, Consumer: cons.id}, nil)
	}
	if successor != nil && f.single {
		f.resume(successor)
	}
}

// resume makes a consumer eligible for round-robin delivery again, and fetches messages for it.
func (f *feed) resume(cons *consumer) {
	f.mu.Lock()
	if cons.joined > 0 && !cons.inRotation && (!f.single || cons == f.consumers[0]) {
		f.rotation, cons.inRotation = slices.Insert(f.rotation, f.before(cons.priority), cons), true
	}
	f.mu.Unlock()
	f.fetch()
}

// before returns the number of consumers that are eligible for delivery and have at least the given
// priority.
func (f *feed) before(priority int64) int {
	i := slices.IndexFunc(f.rotation, func(cons *consumer) bool { return cons.priority < priority })
	if i < 0 {
		return len(f.rotation)
	}
	return i
}

// resume makes each consumer eligible for deliveries from its queue again.
func resume(consumers []*consumer) {
	for _, cons := range consumers {
		cons.feed.resume(cons)
	}
}

// fetch requests messages if the queue may have some and a consumer can accept them.
func (f *feed) fetch() { f.request(false) }

// probeDelay is how long to wait before checking whether a queue has been deleted while none of its
// consumers can accept messages. A normal fetch during this delay makes the check unnecessary, so
// busy consumers cause few extra commands.
const probeDelay = 100 * time.Millisecond

// probe checks whether the queue still exists, even if no consumer can accept messages.
func (f *feed) probe() { f.request(true) }

func (f *feed) request(probe bool) {
	f.mu.Lock()
	f.probing = f.probing && !probe
	if f.fetching || !f.ready || len(f.consumers) == 0 || !f.takeMemory() {
		f.mu.Unlock()
		return
	}
	f.requested, f.requesters = 0, f.requesters[:0]
	maxMessages := f.gateway.MessagesWithin(f.taken)
	for i := 0; i < len(f.rotation) && f.requested < maxMessages; {
		n := f.rotation[i].reserve(maxMessages - f.requested)
		if n == 0 {
			f.pause(i)
			continue
		}
		f.requested += n
		f.requesters = append(f.requesters, f.rotation[i])
		i++
	}
	if f.requested == 0 && !(probe && f.maybeDeleted) {
		f.releaseMemory()
		if f.maybeDeleted && !f.probing {
			f.probing = true
			time.AfterFunc(probeDelay, f.probe)
		}
		f.mu.Unlock()
		return
	}
	f.fetching = true
	f.ready = false
	f.maybeDeleted = false
	f.joinsAtRequest = f.joins
	n, taken := f.requested, f.taken
	f.mu.Unlock()
	if n == 0 {
		f.gateway.Submit(mq.Statistics{Queue: f.queue}, func(response []byte, err error) {
			f.cancelOrphans(response, err)
			f.pass(mq.Received{}, true)
		})
		return
	}
	f.gateway.Submit(mq.Statistics{Queue: f.queue}, f.counted)
	receive := f.gateway.limitedReceive(f.queue, n, taken)
	f.gateway.Submit(receive, func(response []byte, err error) { f.fetched(receive, response, err) })
}

// limitedReceive returns a command that leases messages on behalf of this server's consumers.
func (g *gateway) limitedReceive(queue string, messages, bytes int) mq.ReceiveWithin {
	receive := mq.Receive{Queue: queue, Consumer: g.holder(), Max: messages, Lease: mq.MaxLease}
	return mq.ReceiveWithin{Receive: receive, Bytes: bytes}
}

// takeMemory reserves memory for a fetch. It reports whether the reservation succeeded or was
// unnecessary. The caller must hold f.mu.
func (f *feed) takeMemory() bool {
	if len(f.rotation) == 0 {
		return true
	}
	f.taken = f.memory.Begin(f.gateway.AnswerBytes(f.wanted))
	return f.taken > 0
}

// releaseMemory releases the memory reserved by takeMemory. Once delivered, messages are charged to
// their connections instead.
func (f *feed) releaseMemory() {
	f.memory.End(f.taken)
	f.taken = 0
}

// cancelOrphans takes the response to a Statistics command and cancels the consumers whose queue
// has been deleted. If the queue was recreated with the same name, it reports fewer subscriptions
// than this server has consumers for it, and the oldest consumers are the ones to cancel.
func (f *feed) cancelOrphans(response []byte, err error) {
	if err != nil {
		return
	}
	q, err := mq.Statistics{}.Result(response)
	if err != nil && !errors.Is(err, mq.ErrUnknownQueue) {
		return
	}
	f.mu.Lock()
	n := len(f.consumers)
	for n > 0 && f.consumers[n-1].joined > f.joinsAtRequest { // the response may not include these consumers
		n--
	}
	orphans := slices.Clone(f.consumers[:max(0, n-int(q.Subscriptions))])
	f.mu.Unlock()
	for _, cons := range orphans {
		cons.cancelled()
		f.remove(cons)
	}
}

func (f *feed) fetched(receive mq.ReceiveWithin, response []byte, err error) {
	var result mq.Received
	if err == nil {
		// ignore a rejection, which means that the consumers or the server's session are about to
		// be closed
		result, _ = receive.Result(response)
	}
	wanted := receive.Wanted(response)
	f.mu.Lock()
	f.wanted = wanted
	f.mu.Unlock()
	f.pass(result, wanted > 0)
}

// pass distributes fetched messages to the consumers. If more is true, the queue may contain
// additional messages even though it returned fewer than were requested.
func (f *feed) pass(result mq.Received, more bool) {
	f.mu.Lock()
	f.ready = f.ready || more || len(result.Deliveries) == f.requested
	var automatic, left []mq.Lease
	for _, d := range result.Deliveries {
		cons := f.dispatch(d, result.Now)
		if cons == nil {
			cons = f.dispatchToSuccessor(d, result.Now)
		}
		switch {
		case cons == nil:
			left = append(left, d.Lease)
		case cons.noAck:
			automatic = append(automatic, d.Lease)
		}
	}
	f.releaseMemory()
	var waiting []*consumer
	for _, cons := range f.requesters {
		waiting = append(waiting, cons.unreserve()...)
	}
	f.mu.Unlock()
	f.gateway.settle(f.queue, acknowledged, automatic...)
	f.gateway.settle(f.queue, returned, left...)
	f.mu.Lock()
	f.fetching = false // allow another fetch only now, so that it is applied after the undelivered messages are requeued
	departing := f.departing
	f.departing = nil
	f.mu.Unlock()
	for _, cons := range departing {
		f.remove(cons)
		f.gateway.acks.followUps.Add(1)
	}
	resume(waiting)
	f.fetch()
}

// dispatch delivers a message to the next consumer that can accept it, rotating among the consumers
// with the highest priority. It returns that consumer, or nil if there is none.
func (f *feed) dispatch(d mq.Delivery, now machineTime) *consumer {
	for len(f.rotation) > 0 {
		f.next %= f.before(f.rotation[0].priority)
		cons := f.rotation[f.next]
		if cons.deliver(f, d, now) {
			f.next++
			return cons
		}
		f.pause(f.next)
	}
	return nil
}

// dispatchToSuccessor delivers a message that was fetched for a departing consumer to the next
// consumer on this server, but only if the message has reached its delivery limit. The queue would
// give up on such a message instead of requeuing it, which is worse than delivering it out of turn.
// The result is the consumer that received the message, or nil.
func (f *feed) dispatchToSuccessor(d mq.Delivery, now machineTime) *consumer {
	if len(f.departing) == 0 {
		return nil
	}
	i := slices.IndexFunc(f.consumers, func(cons *consumer) bool { return !slices.Contains(f.departing, cons) })
	if i < 0 {
		return nil
	}
	successor := f.consumers[i]
	if d.Attempt < successor.options.DeliveryLimit || !successor.deliver(f, d, now) {
		return nil
	}
	return successor
}

// pause removes the consumer at index i from the round-robin list because it cannot accept more
// messages.
func (f *feed) pause(i int) {
	f.rotation[i].inRotation = false
	f.rotation = slices.Delete(f.rotation, i, i+1)
}
