package mqtt

import (
	"strings"
	"time"

	"quorumlab/mq"
)

// A shared subscription is a queue. Each of its sessions has an empty queue that names it for
// dead letters, because a queue is neither deleted nor expires while another names it.
//
// Release 0.2 doesn't declare these queues. So a shared subscription is deleted at once only
// if it began when all servers were newer, which a value under its name tells.

// sharedExpiry is how long an older shared subscription stays without counted or connected members.
const sharedExpiry = time.Hour

const sharePrefix = "$share/"

func isShared(text string) bool { return strings.HasPrefix(text, sharePrefix) }

// splitShared splits the filter of a shared subscription, $share/GROUP/FILTER.
func splitShared(text string) (group, filter string) {
	group, filter, _ = strings.Cut(text[len(sharePrefix):], "/")
	return group, filter
}

func (s *session) memberQueue(text string) string { return nameFor("member", s.client+"\x00"+text) }

// joinGroup makes the client a member of a shared subscription. It returns why it can't.
func (c *connection) joinGroup(text string) (rejection error) {
	queue := nameFor("share", text)
	if c.feeds[queue] != nil {
		return nil
	}
	_, filter := splitShared(text)
	declare := mq.DeclareQueue{Queue: queue, Options: mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit, Expires: sharedExpiry}}
	var declared mq.Declared
	operations := []operation{
		{declare, func(response []byte) error {
			declared, rejection = declare.Result(response)
			return nil
		}},
		try(mq.Bind{Exchange: exchange, Queue: queue, Pattern: filter}, &rejection),
		try(mq.Subscribe{Queue: queue, Consumer: c.consumer}, &rejection),
		try(mq.DeclareQueue{Queue: c.memberQueue(text), Options: mq.QueueOptions{DeadLetters: queue}}, &rejection),
	}
	c.do(operations...)
	c.watch(queue, text) // also after a failure, so that the end of the connection unsubscribes
	if err := c.wait(); err != nil {
		return err
	}
	if rejection != nil {
		c.stopFeed(c.feeds[queue])
	} else if declared.Created && c.gateway.Upgraded() {
		c.do(must(mq.SetValue{Name: queue, Value: []byte("counted")}))
	}
	return rejection
}

// leaveGroup ends a membership. The last member deletes the shared subscription with its
// messages (MQTT 5 §4.8.2).
func (s *session) leaveGroup(text string) {
	queue := nameFor("share", text)
	var counted mq.FoundValues
	s.do(must(mq.DeleteQueue{Queue: s.memberQueue(text)}, mq.ErrUnknownQueue))
	s.do(query(mq.FindValues{Filter: queue}, &counted))
	if s.wait() == nil && len(counted.Values) > 0 {
		s.do(must(mq.DeleteQueue{Queue: queue, IfUnused: true}, mq.ErrInUse, mq.ErrUnknownQueue))
	}
}

// claim moves a message of a shared subscription to the session's queue. A message with QoS 2 must
// stay with the member that it was sent to ([MQTT-4.8.2-4], [MQTT-4.8.2-5]).
func (c *connection) claim(f *feed, l mq.Lease, m message) {
	c.do(must(m.command("", c.queue)), must(mq.Acknowledge{Queue: f.queue, Consumer: c.consumer, Leases: []mq.Lease{l}}))
	c.wake(c.feeds[c.queue])
}
