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
	counted func(answer []byte, err error) // cancelOrphans, allocated once
	memory  *budget.Fetcher

	mu        sync.Mutex
	consumers []*consumer // in the order in which they began
	turns     []*consumer // those that may take messages, with the highest priority first
	next      int         // whose turn it is
	single    bool        // only the first consumer gets messages
	stop      func()      // ends the watch

	ready             bool // there may be messages
	fetching          bool
	asked             int         // number of messages
	taken             int         // bytes for them
	wanted            int         // bytes for those that had no room in the last answer
	asking            []*consumer // for which they are
	joins, joinsAsked uint64      // number of consumers that have joined: so far, and before the command

	doubtful bool // the queue has changed since the last command; perhaps it has been deleted
	probing  bool // probe will be called
}

// add adds a consumer. It gets messages after resume.
func (g *gateway) add(x *consumer, queue string, single bool) {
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
	x.leases = g.NewLeases(func() { f.resume(x) })
	f.mu.Lock()
	f.consumers = append(f.consumers, x)
	f.single = single
	f.ready = true
	f.doubtful = true
	f.joins++
	x.feed, x.joined = f, f.joins
	if f.stop == nil {
		f.stop = g.Queue.Watch(queue, func() {
			f.mu.Lock()
			f.ready, f.doubtful = true, true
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
	known := x.joined > 0
	x.joined, x.turning = 0, false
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
	x.leases.Close()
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
	if x.joined > 0 && !x.turning && (!f.single || x == f.consumers[0]) {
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
func (f *feed) fetch() { f.ask(false) }

// probeDelay is how long a feed waits for a reason to fetch before it probes. So busy consumers
// cause few extra commands.
const probeDelay = 100 * time.Millisecond

// probe asks for no messages, only to learn whether the queue still exists.
func (f *feed) probe() { f.ask(true) }

func (f *feed) ask(probe bool) {
	f.mu.Lock()
	f.probing = f.probing && !probe
	if f.fetching || !f.ready || len(f.consumers) == 0 || !f.takeMemory() {
		f.mu.Unlock()
		return
	}
	f.asked, f.asking = 0, f.asking[:0]
	most := f.gateway.MessagesWithin(f.taken)
	for i := 0; i < len(f.turns) && f.asked < most; {
		n := f.turns[i].reserve(most - f.asked)
		if n == 0 {
			f.pause(i)
			continue
		}
		f.asked += n
		f.asking = append(f.asking, f.turns[i])
		i++
	}
	if f.asked == 0 && !(probe && f.doubtful) {
		f.releaseMemory()
		if f.doubtful && !f.probing {
			f.probing = true
			time.AfterFunc(probeDelay, f.probe)
		}
		f.mu.Unlock()
		return
	}
	f.fetching = true
	f.ready = false
	f.doubtful = false
	f.joinsAsked = f.joins
	n, taken := f.asked, f.taken
	f.mu.Unlock()
	if n == 0 {
		f.gateway.Submit(mq.Statistics{Queue: f.queue}, func(answer []byte, err error) {
			f.cancelOrphans(answer, err)
			f.pass(mq.Received{}, true)
		})
		return
	}
	f.gateway.Submit(mq.Statistics{Queue: f.queue}, f.counted)
	receive := f.gateway.limitedReceive(f.queue, n, taken)
	f.gateway.Submit(receive, func(answer []byte, err error) { f.fetched(receive, answer, err) })
}

// limitedReceive returns the command that leases messages for the consumers of this server.
func (g *gateway) limitedReceive(queue string, messages, bytes int) frontend.Receive {
	return g.LimitReceive(mq.Receive{Queue: queue, Consumer: g.holder(), Max: messages, Lease: mq.MaxLease}, bytes)
}

// takeMemory reports whether there is memory for messages, or none is needed. The caller has locked mu.
func (f *feed) takeMemory() bool {
	if len(f.turns) == 0 {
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
func (f *feed) cancelOrphans(answer []byte, err error) {
	if err != nil {
		return
	}
	q, err := mq.Statistics{}.Result(answer)
	if err != nil && !errors.Is(err, mq.ErrUnknownQueue) {
		return
	}
	f.mu.Lock()
	n := len(f.consumers)
	for n > 0 && f.consumers[n-1].joined > f.joinsAsked { // the answer may not count these
		n--
	}
	orphans := slices.Clone(f.consumers[:max(0, n-int(q.Subscriptions))])
	f.mu.Unlock()
	for _, x := range orphans {
		x.cancelled()
		f.remove(x)
	}
}

func (f *feed) fetched(receive frontend.Receive, answer []byte, err error) {
	var result mq.Received
	if err == nil {
		result, _ = receive.Result(answer) // after a refusal, the consumers or the gateway end
	}
	wanted := frontend.Wanted(receive, answer)
	f.mu.Lock()
	f.wanted = wanted
	f.mu.Unlock()
	f.pass(result, wanted > 0)
}

// pass passes messages to the consumers. more tells that the queue may have further ones, although
// these are fewer than were asked for.
func (f *feed) pass(result mq.Received, more bool) {
	f.mu.Lock()
	f.ready = f.ready || more || len(result.Deliveries) == f.asked
	var automatic, left []mq.Lease
	for _, d := range result.Deliveries {
		switch x := f.deal(d, result.Now); {
		case x == nil:
			left = append(left, d.Lease)
		case x.noAck:
			automatic = append(automatic, d.Lease)
		}
	}
	f.releaseMemory()
	var waiting []*consumer
	for _, x := range f.asking {
		waiting = append(waiting, x.unreserve()...)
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
