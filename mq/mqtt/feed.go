package mqtt

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
)

// maxShare is the maximum number of messages that a client requests from a shared subscription at a
// time, so that the other subscribers also receive some.
const maxShare = 16

// feed is a queue from which the client receives messages.
type feed struct {
	queue        string
	sharedFilter string // the shared subscription's filter, or "" for the session's queue
	stop         func() // stops watching the queue
	ready        bool   // the queue may contain messages
	requested    int    // number of messages requested by the Receive in flight
	wanted       int    // bytes needed for messages that did not fit in the last response
	response     mq.Received
}

// fetched is a leased message that is waiting to be sent to the client.
type fetched struct {
	mq.Delivery
	feed *feed
	age  time.Duration
}

// bytesOf returns the number of bytes charged to the connection for a message until the message is
// written or dropped.
func bytesOf(d mq.Delivery) int {
	// the message is the session's saved copy, which was already in memory, and not a delivery from
	// the queue
	if d.Attempt == 0 {
		return 0
	}
	return len(d.Properties) + len(d.Body)
}

func (c *connection) watch(queue, sharedFilter string) {
	f := &feed{queue: queue, sharedFilter: sharedFilter}
	c.feeds[queue] = f
	f.stop = c.gateway.Watch(queue, func() { c.inbox.add(func() { c.wake(f) }) })
	c.wake(f)
}

// wake records that one of the client's queues may have messages available.
func (c *connection) wake(f *feed) {
	if !f.ready && f.requested == 0 {
		c.readyFeeds = append(c.readyFeeds, f)
	}
	f.ready = true
}

// fetch requests as many messages as the client can accept from the queues that may have messages
// for it.
func (c *connection) fetch() {
	for len(c.readyFeeds) > 0 {
		held := len(c.inFlight) + len(c.fetched) + c.requested
		// don't fetch more if the window is full, or if earlier messages are still waiting to be
		// sent
		if held >= c.window || len(c.fetched) > 0 {
			return
		}
		capacity := min(c.window-held, c.leases.Room(held))
		if capacity == 0 {
			return
		}
		f := c.readyFeeds[0]
		if c.feeds[f.queue] != f {
			c.readyFeeds = c.readyFeeds[1:]
			continue
		}
		taken := c.memory.Begin(c.gateway.AnswerBytes(f.wanted))
		if taken == 0 {
			return
		}
		c.readyFeeds = c.readyFeeds[1:]
		capacity = min(capacity, c.gateway.MessagesWithin(taken))
		if f.sharedFilter != "" {
			capacity = min(capacity, maxShare)
		}
		f.ready, f.requested = false, capacity
		c.requested += capacity
		receive := mq.ReceiveWithin{Receive: mq.Receive{Queue: f.queue, Consumer: c.consumer, Max: capacity, Lease: mq.MaxLease}, Bytes: taken}
		more := false
		c.do(operation{receive, func(response []byte) (err error) {
			f.response, err = receive.Result(response)
			f.wanted = receive.Wanted(response)
			more = len(f.response.Deliveries) == capacity || f.wanted > 0
			c.count(f.response.Deliveries)
			c.memory.End(taken)
			return err
		}})
		c.whenStored(func() {
			if c.feeds[f.queue] != f {
				return
			}
			if f.sharedFilter == "" {
				f.response.Deliveries = c.withResumed(f.response.Deliveries, more)
			}
			c.collect(f)
			f.ready = f.ready || more
			if f.ready {
				c.readyFeeds = append(c.readyFeeds, f)
			}
		})
	}
}

// count charges messages to the connection's memory account. It is safe to call from any goroutine.
func (c *connection) count(all []mq.Delivery) {
	bytes := 0
	for _, d := range all {
		bytes += bytesOf(d)
	}
	c.share.Out.Add(bytes)
}

// collect takes the messages from a queue's Receive response and adds them to those waiting to be
// sent to the client.
func (c *connection) collect(f *feed) {
	for _, d := range f.response.Deliveries {
		c.fetched = append(c.fetched, fetched{d, f, f.response.Now - d.Published})
	}
	c.requested -= f.requested
	f.requested, f.response = 0, mq.Received{}
}

// stopFeed stops a feed and requeues its messages that have not been sent yet.
func (c *connection) stopFeed(f *feed) {
	f.stop()
	delete(c.feeds, f.queue)
	if f.requested > 0 {
		_ = c.wait() // wait for the Receive in flight; if it fails, there are simply no messages to requeue
		c.collect(f)
	}
	var leases []mq.Lease
	c.fetched = slices.DeleteFunc(c.fetched, func(d fetched) bool {
		if d.feed == f {
			leases = append(leases, d.Lease)
			c.share.Out.Release(bytesOf(d.Delivery))
		}
		return d.feed == f
	})
	c.requeue(f.queue, leases)
	if f.sharedFilter != "" {
		c.do(must(mq.Unsubscribe{Queue: f.queue, Consumer: c.consumer}, mq.ErrUnknownQueue, mq.ErrWrongType))
	}
}

// requeue returns leased messages to their queue.
func (c *connection) requeue(queue string, leases []mq.Lease) {
	c.endLeases(leases, func(l []mq.Lease) mq.Command { return mq.Return{Queue: queue, Consumer: c.consumer, Leases: l} })
}

// settle marks a message for removal from its queue. The removals are sent in batches by
// acknowledge.
func (c *connection) settle(f *feed, l mq.Lease) {
	c.settled[f.queue] = append(c.settled[f.queue], l)
	if _, known := c.Sent[l.Message]; known && f.sharedFilter == "" {
		// remove the message from the queue before forgetting its delivery options, or it could be
		// redelivered with different ones
		c.acknowledge()
		c.do(c.update(change{Sent: map[uint64]*sent{l.Message: nil}}))
	}
}

func (c *connection) acknowledge() {
	for queue, leases := range c.settled {
		c.endLeases(leases, func(l []mq.Lease) mq.Command { return mq.Acknowledge{Queue: queue, Consumer: c.consumer, Leases: l} })
	}
	clear(c.settled)
}

// endLeases submits the commands that settle the given leases. A single expired lease makes the
// queue reject the whole command, in which case the leases are retried individually.
func (c *connection) endLeases(leases []mq.Lease, command func([]mq.Lease) mq.Command) {
	// session copies have no lease; see withResumed
	leases = slices.DeleteFunc(leases, func(l mq.Lease) bool { return l.Attempt == 0 })
	for chunk := range slices.Chunk(leases, mq.MaxBatch) {
		c.do(operation{command(chunk), func(response []byte) error {
			err := except(responseError(response), mq.ErrUnknownQueue)
			if err == nil || except(err, mq.ErrLeaseExpired, mq.ErrSettled) != nil {
				return err
			}
			for i := range chunk {
				c.gateway.Do(command(chunk[i:i+1]), ignore)
			}
			return nil
		}})
	}
}

func (c *connection) startDeliveries(receiveMaximum uint16) {
	c.window = min(maxInFlight, int(receiveMaximum))
	c.memory = c.share.NewFetcher(c.share.Out, func() { signal(c.inbox.wake) })
	c.leases = c.gateway.NewLeases(func() { signal(c.inbox.wake) })
	c.feeds = make(map[string]*feed)
	c.inFlight = make(map[uint16]*delivery)
	c.settled = make(map[string][]mq.Lease)
	byMessage := func(a, b uint16) int { return cmp.Compare(c.Released[a], c.Released[b]) }
	for _, id := range slices.SortedFunc(maps.Keys(c.Released), byMessage) {
		c.inFlight[id] = &delivery{released: true}
		c.send(&packets.Pubrel{PacketID: id})
	}
	c.resumed = slices.Sorted(maps.Keys(c.Sent))
	c.watch(c.queue, "")
	for filter, s := range c.Subscriptions {
		if !isShared(filter) {
			c.filters.set(filter, &s)
		} else if err := c.joinGroup(filter); err != nil {
			c.gateway.Log.Warn("MQTT: cannot resume a shared subscription", "client", c.client, "filter", filter, "error", err)
		}
	}
}

// stopDeliveries stops all feeds and requeues every message that the client has not acknowledged.
func (c *connection) stopDeliveries() {
	c.leases.Close()
	c.acknowledge()
	leases := make(map[string][]mq.Lease)
	for _, d := range c.inFlight {
		if !d.released {
			leases[d.feed.queue] = append(leases[d.feed.queue], d.lease)
		}
	}
	for queue, l := range leases {
		slices.SortFunc(l, func(a, b mq.Lease) int { return cmp.Compare(a.Message, b.Message) })
		c.requeue(queue, l)
	}
	for _, f := range c.feeds {
		c.stopFeed(f)
	}
}
