package mqtt

import (
	"strings"
	"time"

	"quorumlab/mq"
)

// A shared subscription is implemented as a queue. To keep that queue alive, each member session
// declares an empty queue that uses it as a dead-letter queue, because a queue cannot expire or be
// deleted while another queue refers to it.
//
// Release 0.2 did not declare these member queues, so the members of its shared subscriptions are
// unknown. Only a newer subscription is deleted as soon as its last member leaves, and is marked by
// a value with the same name as its queue.

// sharedExpiry is how long a shared subscription from release 0.2 survives once no session is known
// to use it.
const sharedExpiry = time.Hour

const sharePrefix = "$share/"

func isShared(text string) bool { return strings.HasPrefix(text, sharePrefix) }

// splitShared splits a shared subscription filter of the form $share/GROUP/FILTER.
func splitShared(text string) (group, filter string) {
	group, filter, _ = strings.Cut(text[len(sharePrefix):], "/")
	return group, filter
}

func (s *session) memberQueue(text string) string { return nameFor("member", s.client+"\x00"+text) }

// joinGroup adds the client to a shared subscription, creating the subscription if necessary.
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
	c.watch(queue, text) // register the queue even if a command fails, so that closing the connection unsubscribes from it
	if err := c.wait(); err != nil {
		return err
	}
	if rejection != nil {
		c.stopFeed(c.feeds[queue])
	} else if declared.Created {
		c.do(must(mq.SetValue{Name: queue, Value: []byte("counted")}))
	}
	return rejection
}

// leaveGroup removes the session from a shared subscription. When the last member leaves, the
// subscription and its messages are deleted (MQTT 5 §4.8.2).
func (s *session) leaveGroup(text string) {
	queue := nameFor("share", text)
	var counted mq.FoundValues
	s.do(must(mq.DeleteQueue{Queue: s.memberQueue(text)}, mq.ErrUnknownQueue))
	s.do(query(mq.FindValues{Filter: queue}, &counted))
	if s.wait() == nil && len(counted.Values) > 0 {
		s.do(must(mq.DeleteQueue{Queue: queue, IfUnused: true}, mq.ErrInUse, mq.ErrUnknownQueue))
	}
}

// claim moves a message from a shared subscription to the session's queue. This is needed because a
// QoS 2 message must stay with the member to which it was first sent ([MQTT-4.8.2-4],
// [MQTT-4.8.2-5]).
func (c *connection) claim(f *feed, l mq.Lease, m message) {
	c.do(must(m.command("", c.queue)), must(mq.Acknowledge{Queue: f.queue, Consumer: c.consumer, Leases: []mq.Lease{l}}))
	c.wake(c.feeds[c.queue])
}
