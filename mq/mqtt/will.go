package mqtt

import (
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// will is what a client leaves behind if its connection breaks.
//
// It is also in a queue of its own, leased to this connection. If the server dies, the lease
// ends. The queue delivers a message only once, so it then gives up the will, which reaches
// the subscribers as a dead letter.
type will struct {
	message
	queue string
	delay uint32 // seconds
	renew *time.Timer
}

// openWill prepares the will of a new connection.
func (c *connection) openWill(p *packets.Connect) error {
	w := &will{queue: nameFor("will", c.client)}
	if !p.WillFlag {
		c.gateway.Queue.Do(mq.DeleteQueue{Queue: w.queue}, ignore) // there may be an old one that is delayed
		return nil
	}
	if delay := p.WillProperties.WillDelayInterval; delay != nil {
		w.delay = *delay
	}
	properties := *p.WillProperties
	properties.WillDelayInterval = nil
	w.message = message{sender: c.client, Publish: packets.Publish{
		Topic: p.WillTopic, Payload: p.WillMessage, QoS: p.WillQOS, Retain: p.WillRetain, Properties: &properties,
	}}

	if err := w.keep(c); err != nil {
		return err
	}
	w.renew = time.AfterFunc(mq.MaxLease/2, func() {
		if err := w.keep(c); err != nil {
			c.gateway.Log.Warn("MQTT: can't keep a will", "client", c.client, "error", err)
		}
		w.renew.Reset(mq.MaxLease / 2)
	})
	c.will = w
	return nil
}

// keep puts the will into its queue and leases it. It has to be repeated before the lease
// ends, and no lease can be extended beyond mq.MaxLease.
func (w *will) keep(c *connection) error {
	q := c.gateway.Queue
	q.Do(mq.DeleteQueue{Queue: w.queue}, ignore)
	options := mq.QueueOptions{DeliveryLimit: 1, DeadLetterExchange: exchange, DeadLetterKey: w.Topic, Owner: c.consumer}
	if _, err := front.Ask(q, mq.DeclareQueue{Queue: w.queue, Options: options}); err != nil {
		return err
	}
	if _, err := front.Ask(q, mq.Publish{Key: w.queue, Messages: [][]byte{w.Payload}, Properties: w.properties()}); err != nil {
		return err
	}
	_, err := front.Ask(q, mq.Receive{Queue: w.queue, Consumer: c.consumer, Max: 1, Lease: mq.MaxLease})
	return err
}

// closeWill publishes the will, perhaps after a delay, or discards it.
func (c *connection) closeWill(publish bool) {
	w, g := c.will, c.gateway
	if w == nil {
		return
	}
	w.renew.Stop()
	end := func() {
		if _, err := front.Ask(g.Queue, mq.DeleteQueue{Queue: w.queue}); err == nil && publish { // else the client has come back
			g.publish(w.message, mq.Number{}, func(byte) {})
		}
	}
	if delay := min(w.delay, c.expiry); publish && delay > 0 {
		time.AfterFunc(time.Duration(delay)*time.Second, end)
		return
	}
	end()
}
