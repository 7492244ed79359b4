package mqtt

import (
	"cmp"
	"maps"
	"slices"

	"quorumlab/mq"
)

// sent is what a session keeps of a message that the client has not acknowledged. It must get
// the message again ([MQTT-4.4.0-1]), even if it has ended the subscription ([MQTT-3.10.4-3]) or
// the message has expired ([MQTT-4.3.3-7]). The queue drops expired messages, so the session has
// a copy of those that can expire.
type sent struct {
	options
	Properties []byte `json:"properties,omitempty"` // nil without a copy
	Payload    []byte `json:"payload,omitempty"`
}

// maxCopyBytes limits the copies in a session.
const maxCopyBytes = 4 << 20

// newDelivery returns the delivery of a message that is being sent. It has a copy if it needs one, and
// the session and the budget have room for it.
func (c *connection) newDelivery(d fetched, m message, o options) *delivery {
	made := &delivery{sent: sent{options: o}, feed: d.feed, lease: d.Lease}
	if m.Properties.MessageExpiry == nil || d.feed.sharedFilter != "" {
		return made
	}
	if before := c.Sent[d.Message]; before.Properties != nil {
		made.sent = before
		return made
	}
	properties := m.properties() // with the topic under which the client gets it
	if bytes := len(properties) + len(d.Body); c.share.TakeCopy(bytes, maxCopyBytes) {
		made.sent = sent{o, properties, slices.Clone(d.Body)} // the body is a part of a longer answer
		made.copied = bytes
	}
	return made
}

func (c *connection) dropCopy(d *delivery) {
	c.share.ReleaseCopy(d.copied)
	d.sent = sent{}
	d.copied = 0
}

// rememberSent adds the messages in flight to the state.
func (c *connection) rememberSent() {
	for _, d := range c.inFlight {
		if !d.released && d.feed.sharedFilter == "" {
			c.apply(change{Sent: map[uint64]*sent{d.lease.Message: &d.sent}})
		}
	}
	size := 0
	for _, number := range slices.Sorted(maps.Keys(c.Sent)) {
		s := c.Sent[number]
		size += len(s.Properties) + len(s.Payload)
		if size > maxCopyBytes {
			c.Sent[number] = sent{options: s.options}
		}
	}
}

// withResumed completes messages from the session's queue with the sent ones that the queue no
// longer has. These have no lease, and their Attempt is zero.
func (c *connection) withResumed(all []mq.Delivery, more bool) []mq.Delivery {
	n := len(c.resumed)
	if n == 0 || more && len(all) == 0 {
		return all
	}
	if more {
		n, _ = slices.BinarySearch(c.resumed, all[len(all)-1].Message+1)
	}
	for _, number := range c.resumed[:n] {
		s := c.Sent[number]
		all = append(all, mq.Delivery{Lease: mq.Lease{Message: number}, Properties: s.Properties, Body: s.Payload})
	}
	c.resumed = c.resumed[n:]
	slices.SortStableFunc(all, func(a, b mq.Delivery) int { return cmp.Compare(a.Message, b.Message) })
	return slices.CompactFunc(all, func(a, b mq.Delivery) bool { return a.Message == b.Message })
}
