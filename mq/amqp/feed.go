package amqp

import (
	"errors"
	"slices"
	"sync"

	"quorumlab/mq"
)

// feed gets the messages of a queue for all its consumers on this server. One command
// fetches messages for all of them, and they take turns. Another command settles messages
// for all of them. While such a command is in progress, more work collects for the next
// one, so that the number of commands doesn't grow with the number of messages.
type feed struct {
	gateway  *gateway
	queue    string
	received func(answer []byte, err error) // fetched, allocated once

	mu        sync.Mutex
	consumers []*consumer // in the order in which they began
	turns     []*consumer // those that may take messages, with the highest priority first
	next      int         // whose turn it is
	single    bool        // only the first consumer gets messages
	stop      func()      // ends the watch

	ready    bool // there may be messages
	fetching bool
	asked    int         // number of messages
	asking   []*consumer // for which they are

	settling bool
	waiting  [3][]mq.Lease // leases to be settled, by settlement
}

func newFeed(g *gateway, queue string) *feed {
	f := &feed{gateway: g, queue: queue}
	f.received = f.fetched
	return f
}

// feed returns the feed of a queue that has consumers, or a new one for settling messages.
func (g *gateway) feed(queue string) *feed {
	g.mu.Lock()
	defer g.mu.Unlock()
	if f := g.feeds[queue]; f != nil {
		return f
	}
	return newFeed(g, queue)
}

// add adds a consumer. It gets messages after resume.
func (g *gateway) add(x *consumer, queue string, single bool) {
	g.mu.Lock()
	f := g.feeds[queue]
	if f == nil {
		f = newFeed(g, queue)
		g.feeds[queue] = f
	}
	f.mu.Lock()
	f.consumers, f.single, f.ready = append(f.consumers, x), single, true
	x.feed, x.joined = f, true
	if f.stop == nil {
		f.stop = g.Queue.Watch(queue, func() {
			f.mu.Lock()
			f.ready = true
			f.mu.Unlock()
			f.fetch()
		})
	}
	f.mu.Unlock()
	g.mu.Unlock()
}

// remove ends a consumer that has got its last message.
func (f *feed) remove(x *consumer) {
	g := f.gateway
	g.mu.Lock()
	f.mu.Lock()
	isConsumer := func(y *consumer) bool { return x == y }
	f.consumers = slices.DeleteFunc(f.consumers, isConsumer)
	f.turns = slices.DeleteFunc(f.turns, isConsumer)
	known := x.joined
	x.joined, x.turning = false, false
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
	if known {
		g.Submit(mq.Unsubscribe{Queue: f.queue, Consumer: x.id}, nil)
	}
	if successor != nil && f.single {
		f.resume(successor)
	}
}

// resume lets a consumer take turns again.
func (f *feed) resume(x *consumer) {
	f.mu.Lock()
	if x.joined && !x.turning && (!f.single || x == f.consumers[0]) {
		f.turns, x.turning = slices.Insert(f.turns, f.before(x.priority), x), true
	}
	f.mu.Unlock()
	f.fetch()
}

// before returns the number of consumers in turns with at least this priority.
func (f *feed) before(priority int64) int {
	i := slices.IndexFunc(f.turns, func(x *consumer) bool { return x.priority < priority })
	if i < 0 {
		return len(f.turns)
	}
	return i
}

// resume lets consumers of any feeds take turns again.
func resume(consumers []*consumer) {
	for _, x := range consumers {
		x.feed.resume(x)
	}
}

// fetch asks for messages if there may be some and a consumer can take them.
func (f *feed) fetch() {
	f.mu.Lock()
	if f.fetching || !f.ready {
		f.mu.Unlock()
		return
	}
	f.asked, f.asking = 0, f.asking[:0]
	for i := 0; i < len(f.turns) && f.asked < mq.MaxBatch; {
		n := f.turns[i].reserve(mq.MaxBatch - f.asked)
		if n == 0 {
			f.pause(i)
			continue
		}
		f.asked += n
		f.asking = append(f.asking, f.turns[i])
		i++
	}
	n := f.asked
	if n > 0 {
		f.fetching, f.ready = true, false
	}
	f.mu.Unlock()
	if n > 0 {
		f.gateway.Submit(mq.Receive{Queue: f.queue, Consumer: f.gateway.holder(), Max: n, Lease: mq.MaxLease}, f.received)
	}
}

// fetched passes messages to the consumers.
func (f *feed) fetched(answer []byte, err error) {
	var result mq.Received
	if err == nil {
		result, err = mq.Receive{}.Result(answer)
	}
	f.mu.Lock()
	f.fetching = false
	f.ready = f.ready || len(result.Deliveries) == f.asked || len(answer) >= mq.MaxAnswerBytes
	var automatic, left []mq.Lease
	for _, d := range result.Deliveries {
		switch x := f.deal(d, result.Now); {
		case x == nil:
			left = append(left, d.Lease)
		case x.noAck:
			automatic = append(automatic, d.Lease)
		}
	}
	var waiting []*consumer
	for _, x := range f.asking {
		waiting = append(waiting, x.unreserve()...)
	}
	f.mu.Unlock()
	f.settle(acknowledged, automatic...)
	f.settle(returned, left...)
	if errors.Is(err, mq.ErrUnknownQueue) {
		f.cancel()
		return
	}
	if err != nil { // the gateway has ended, and its connections will be closed
		return
	}
	f.fetch()
	resume(waiting)
}

// deal passes a message to the next consumer that can take it, and returns the consumer.
// Those with the highest priority take turns.
func (f *feed) deal(d mq.Delivery, now machineTime) *consumer {
	for len(f.turns) > 0 {
		f.next %= f.before(f.turns[0].priority)
		x := f.turns[f.next]
		if x.deliver(f, d, now) {
			f.next++
			return x
		}
		f.pause(f.next)
	}
	return nil
}

// pause removes a consumer that can take no more messages from the turns.
func (f *feed) pause(i int) {
	f.turns[i].turning = false
	f.turns = slices.Delete(f.turns, i, i+1)
}

// cancel ends all consumers, because the queue has been deleted.
func (f *feed) cancel() {
	f.mu.Lock()
	consumers := slices.Clone(f.consumers)
	f.mu.Unlock()
	for _, x := range consumers {
		x.cancelled()
		f.remove(x)
	}
}
