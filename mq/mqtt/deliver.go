package mqtt

import (
	"maps"
	"slices"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// maxInFlight limits the messages that a client has not acknowledged, if it doesn't set a
// lower limit itself.
const maxInFlight = 1000

// maxShare is how many messages of a shared subscription a client asks for at a time, so that the
// others get some, too.
const maxShare = 16

// deliveries passes messages from queues to a client.
type deliveries struct {
	feeds    map[string]*feed // by queue
	window   int              // limit of inFlight
	inFlight map[uint16]*delivery
	shared   uint16 // the last identifier of a message from a shared subscription
	settled  map[string][]mq.Lease
}

// feed is a queue whose messages the client gets.
type feed struct {
	queue    string
	text     string // the shared subscription, or empty for the session's queue
	stop     func() // ends the watch
	ready    bool   // there may be messages
	fetching bool
	asked    int
	held     []mq.Delivery // whose packet identifiers are still in use
}

// delivery is a message with QoS 1 or 2 that the client has not acknowledged.
type delivery struct {
	feed     *feed
	lease    mq.Lease
	released bool // the client has received it, and the lease has ended
}

func (c *connection) startDeliveries(receiveMaximum *uint16) {
	c.window = maxInFlight
	if receiveMaximum != nil {
		c.window = min(c.window, int(*receiveMaximum))
	}
	c.feeds, c.inFlight, c.settled = make(map[string]*feed), make(map[uint16]*delivery), make(map[string][]mq.Lease)
	for _, id := range slices.Sorted(maps.Keys(c.session.Released)) {
		c.inFlight[id] = &delivery{released: true}
		c.send(&packets.Pubrel{PacketID: id, Properties: &packets.Properties{}})
	}
	c.watch(c.queue, "")
	for text := range c.session.Subscriptions {
		if _, _, isShared := shared(text); isShared {
			if err := c.bind(text); err != nil {
				c.gateway.Log.Warn("MQTT: can't resume a shared subscription", "subscription", text, "error", err)
			}
		}
	}
}

// join makes the client one of those that share a queue.
func (c *connection) join(queue, text string) error {
	if c.feeds[queue] != nil {
		return nil
	}
	err := front.Tell(c.gateway.Queue, mq.Subscribe{Queue: queue, Consumer: c.consumer})
	if err == nil {
		c.watch(queue, text)
	}
	return err
}

// leave ends a shared subscription.
func (c *connection) leave(queue string) {
	f := c.feeds[queue]
	if f == nil {
		return
	}
	f.stop()
	delete(c.feeds, queue)
	c.giveBack(f)
	c.gateway.Queue.Do(mq.Unsubscribe{Queue: queue, Consumer: c.consumer}, ignore)
}

func (c *connection) watch(queue, text string) {
	f := &feed{queue: queue, text: text, ready: true}
	c.feeds[queue] = f
	f.stop = c.gateway.Queue.Watch(queue, func() {
		c.inbox.add(func() {
			f.ready = true
			c.fetch(f)
		})
	})
	c.fetch(f)
}

// fetch asks for messages if there may be some and the client can take them.
func (c *connection) fetch(f *feed) {
	room := c.window - len(c.inFlight)
	if !f.ready || f.fetching || room <= 0 || c.feeds[f.queue] != f {
		return
	}
	if f.text != "" {
		room = min(room, maxShare)
	}
	f.ready, f.fetching, f.asked = false, true, min(room, mq.MaxBatch)
	receive := mq.Receive{Queue: f.queue, Consumer: c.consumer, Max: f.asked, Lease: mq.MaxLease}
	c.gateway.Queue.Do(receive, func(answer []byte, err error) {
		c.inbox.add(func() {
			f.fetching = false
			if err != nil {
				f.ready = true
				return
			}
			if received, err := receive.Result(answer); err == nil {
				f.ready = f.ready || len(received.Deliveries) == f.asked || len(answer) >= mq.MaxAnswerBytes
				c.deliver(f, received.Deliveries, received.Now)
			}
			c.fetch(f)
		})
	})
}

func (c *connection) deliver(f *feed, all []mq.Delivery, now time.Duration) {
	for _, d := range all {
		m := messageOf(d.Key, d.Properties, d.Body)
		s, wanted := c.subscriptionFor(f, m)
		out := m.Publish
		out.QoS = min(m.QoS, s.QoS)
		id, free := c.identifierFor(f, d.Message)
		switch {
		case !wanted || c.longest > 0 && len(d.Body)+len(d.Properties) > int(c.longest):
			c.settle(f, d.Lease)
			continue
		case out.QoS == 0 || free:
		case c.inFlight[id].released && c.session.Released[id] == d.Message: // the client has it
			c.settle(f, d.Lease)
			continue
		case c.inFlight[id].feed == f && c.inFlight[id].lease.Message == d.Message: // the lease had ended
			c.inFlight[id].lease = d.Lease
			continue
		default:
			f.held = append(f.held, d)
			continue
		}
		out.Retain = m.retained || m.Retain && s.RetainAsPublished
		out.Properties.SubscriptionIdentifier = nil
		if s.Identifier > 0 {
			out.Properties.SubscriptionIdentifier = &s.Identifier
		}
		if expiry := out.Properties.MessageExpiry; expiry != nil {
			rest := *expiry - min(*expiry, uint32((now-d.Published)/time.Second))
			out.Properties.MessageExpiry = &rest
		}
		if out.QoS > 0 {
			out.PacketID, out.Duplicate = id, d.Redelivered()
			c.inFlight[id] = &delivery{feed: f, lease: d.Lease}
		} else {
			c.settle(f, d.Lease)
		}
		c.send(&out)
	}
}

// subscriptionFor returns the options with which the client gets a message: the highest QoS
// of all its subscriptions that match.
func (c *connection) subscriptionFor(f *feed, m message) (best subscription, wanted bool) {
	if f.text != "" {
		best, wanted = c.session.Subscriptions[f.text]
		return best, wanted
	}
	for filter, s := range c.session.Subscriptions {
		if _, _, isShared := shared(filter); isShared || s.NoLocal && m.sender == c.client || !mq.MQTT.Matches(filter, m.Topic) {
			continue
		}
		if !wanted || s.QoS > best.QoS || s.QoS == best.QoS && s.Identifier > best.Identifier {
			best.QoS, best.Identifier = s.QoS, s.Identifier
		}
		best.RetainAsPublished = best.RetainAsPublished || s.RetainAsPublished
		wanted = true
	}
	return best, wanted
}

// ownIdentifiers is the number of identifiers for messages from the session's queue. The
// others are for shared subscriptions.
const ownIdentifiers = 1 << 15

// identifierFor returns the packet identifier for a message, and whether it is free. A
// message of the session always has the same one, also after the client has connected to
// another server. So the client recognises a message with QoS 2 that comes again.
func (c *connection) identifierFor(f *feed, message uint64) (id uint16, free bool) {
	if f.text == "" {
		id = uint16(1 + message%ownIdentifiers)
		return id, c.inFlight[id] == nil
	}
	for {
		if c.shared++; c.shared <= ownIdentifiers {
			c.shared = ownIdentifiers + 1
		}
		if c.inFlight[c.shared] == nil { // there are far more than maxInFlight
			return c.shared, true
		}
	}
}

// settle removes a message from its queue, together with others (acknowledge).
func (c *connection) settle(f *feed, l mq.Lease) { c.settled[f.queue] = append(c.settled[f.queue], l) }

func (c *connection) acknowledge() {
	for _, queue := range slices.Sorted(maps.Keys(c.settled)) {
		for leases := range slices.Chunk(c.settled[queue], mq.MaxBatch) {
			c.gateway.Queue.Do(mq.Acknowledge{Queue: queue, Consumer: c.consumer, Leases: leases}, ignore)
		}
	}
	clear(c.settled)
}

// confirmed handles the acknowledgement of a message with QoS 1.
func (c *connection) confirmed(id uint16) {
	if d := c.inFlight[id]; d != nil && !d.released {
		c.settle(d.feed, d.lease)
		c.free(id)
	}
}

// received handles the first acknowledgement of a message with QoS 2. The session remembers
// it before the queue forgets the message.
func (c *connection) received(id uint16, reason byte) {
	d := c.inFlight[id]
	switch {
	case d == nil:
		c.send(&packets.Pubrel{PacketID: id, ReasonCode: packets.PubcompPacketIdentifierNotFound, Properties: &packets.Properties{}})
		return
	case reason >= 0x80: // the client doesn't want it
		c.confirmed(id)
		return
	case !d.released:
		d.released = true
		c.session.Released[id] = d.lease.Message
		c.settle(d.feed, d.lease)
	}
	c.saveSession(func([]byte, error) {
		c.inbox.add(func() { c.send(&packets.Pubrel{PacketID: id, Properties: &packets.Properties{}}) })
	})
}

// completed handles the last acknowledgement of a message with QoS 2.
func (c *connection) completed(id uint16) {
	if d := c.inFlight[id]; d != nil && d.released {
		delete(c.session.Released, id)
		c.saveSession(ignore)
		c.free(id)
	}
}

// free makes room for further messages.
func (c *connection) free(id uint16) {
	delete(c.inFlight, id)
	for _, f := range c.feeds {
		if held := f.held; len(held) > 0 {
			f.held = nil
			c.deliver(f, held, held[0].Published)
		}
		c.fetch(f)
	}
}

// giveBack returns the messages of a feed that the client has not acknowledged.
func (c *connection) giveBack(f *feed) {
	var leases []mq.Lease
	for _, d := range f.held {
		leases = append(leases, d.Lease)
	}
	for id, d := range c.inFlight {
		if d.feed == f && !d.released {
			leases = append(leases, d.lease)
			delete(c.inFlight, id)
		}
	}
	slices.SortFunc(leases, func(a, b mq.Lease) int { return int(int64(a.Message) - int64(b.Message)) })
	for chunk := range slices.Chunk(leases, mq.MaxBatch) {
		c.gateway.Queue.Do(mq.Return{Queue: f.queue, Consumer: c.consumer, Leases: chunk}, ignore)
	}
}

func (c *connection) stopDeliveries() {
	c.acknowledge()
	for _, f := range c.feeds {
		f.stop()
		c.giveBack(f)
		if f.text != "" {
			c.gateway.Queue.Do(mq.Unsubscribe{Queue: f.queue, Consumer: c.consumer}, ignore)
		}
	}
}
