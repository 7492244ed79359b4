package amqp

import (
	"errors"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/server/budget"
	"quorumlab/mq"
	"quorumlab/mq/internal/frontend"
)

// feed gets the messages of a queue for all its consumers on this server. One command
// fetches messages for all of them, and they take turns. While such a command is in progress,
// more work collects for the next one, so that the number of commands doesn't grow with the
// number of messages.
type feed struct {
	gateway *gateway
	queue   string
	counted func(response []byte, err error) // cancelOrphans, allocated once
	memory  *budget.Fetcher

	mu        sync.Mutex
	consumers []*consumer // in the order in which they began
	rotation  []*consumer // those that may take messages, with the highest priority first
	next      int         // whose turn it is
	single    bool        // only the first consumer gets messages
	stop      func()      // ends the watch

	ready                 bool // there may be messages
	fetching              bool
	requested             int         // number of messages
	taken                 int         // bytes for them
	wanted                int         // bytes for those that had no room in the last answer
	requesters            []*consumer // for which they are
	joins, joinsAtRequest uint64      // number of consumers that have joined: so far, and before the command

	maybeDeleted bool // the queue has changed since the last command; perhaps it has been deleted
	probing      bool // probe will be called
}

// add adds a consumer. It gets messages after resume.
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

// remove ends a consumer that has got its last message.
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

// resume lets a consumer take turns again.
func (f *feed) resume(cons *consumer) {
	f.mu.Lock()
	if cons.joined > 0 && !cons.inRotation && (!f.single || cons == f.consumers[0]) {
		f.rotation, cons.inRotation = slices.Insert(f.rotation, f.before(cons.priority), cons), true
	}
	f.mu.Unlock()
	f.fetch()
}

// before returns the number of consumers in turns with at least this priority.
func (f *feed) before(priority int64) int {
	i := slices.IndexFunc(f.rotation, func(cons *consumer) bool { return cons.priority < priority })
	if i < 0 {
		return len(f.rotation)
	}
	return i
}

// resume lets consumers of any feeds take turns again.
func resume(consumers []*consumer) {
	for _, cons := range consumers {
		cons.feed.resume(cons)
	}
}

// fetch asks for messages if there may be some and a consumer can take them.
func (f *feed) fetch() { f.request(false) }

// probeDelay is how long a feed waits for a reason to fetch before it probes. So busy consumers
// cause few extra commands.
const probeDelay = 100 * time.Millisecond

// probe asks for no messages, only to learn whether the queue still exists.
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

// limitedReceive returns the command that leases messages for the consumers of this server.
func (g *gateway) limitedReceive(queue string, messages, bytes int) frontend.Receive {
	return g.LimitReceive(mq.Receive{Queue: queue, Consumer: g.holder(), Max: messages, Lease: mq.MaxLease}, bytes)
}

// takeMemory reports whether there is memory for messages, or none is needed. The caller has locked mu.
func (f *feed) takeMemory() bool {
	if len(f.rotation) == 0 {
		return true
	}
	f.taken = f.memory.Begin(f.gateway.AnswerBytes(f.wanted))
	return f.taken > 0
}

// releaseMemory undoes takeMemory. The connections count the messages that they have got.
func (f *feed) releaseMemory() {
	f.memory.End(f.taken)
	f.taken = 0
}

// cancelOrphans ends the consumers whose queue has been deleted. If there is a new queue with its
// name, this one has fewer subscriptions than the feed has consumers, and the oldest are missing.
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
	for n > 0 && f.consumers[n-1].joined > f.joinsAtRequest { // the answer may not count these
		n--
	}
	orphans := slices.Clone(f.consumers[:max(0, n-int(q.Subscriptions))])
	f.mu.Unlock()
	for _, cons := range orphans {
		cons.cancelled()
		f.remove(cons)
	}
}

func (f *feed) fetched(receive frontend.Receive, response []byte, err error) {
	var result mq.Received
	if err == nil {
		result, _ = receive.Result(response) // after a refusal, the consumers or the gateway end
	}
	wanted := frontend.Wanted(receive, response)
	f.mu.Lock()
	f.wanted = wanted
	f.mu.Unlock()
	f.pass(result, wanted > 0)
}

// pass passes messages to the consumers. more tells that the queue may have further ones, although
// these are fewer than were asked for.
func (f *feed) pass(result mq.Received, more bool) {
	f.mu.Lock()
	f.ready = f.ready || more || len(result.Deliveries) == f.requested
	var automatic, left []mq.Lease
	for _, d := range result.Deliveries {
		switch cons := f.dispatch(d, result.Now); {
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
	f.fetching = false // only now, so that the next command comes after the returned messages
	f.mu.Unlock()
	resume(waiting)
	f.fetch()
}

// dispatch passes a message to the next consumer that can take it, and returns the consumer.
// Those with the highest priority take turns.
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

// pause removes a consumer that can take no more messages from the turns.
func (f *feed) pause(i int) {
	f.rotation[i].inRotation = false
	f.rotation = slices.Delete(f.rotation, i, i+1)
}
