package mqtt

import (
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/front"
)

// sharedExpiry is how long a shared subscription collects messages when none of its clients
// is connected.
const sharedExpiry = time.Hour

// shared splits the filter of a shared subscription, $share/GROUP/FILTER.
func shared(text string) (group, filter string, ok bool) {
	rest, ok := strings.CutPrefix(text, "$share/")
	if !ok {
		return "", text, false
	}
	group, filter, _ = strings.Cut(rest, "/")
	return group, filter, true
}

func validFilter(text string) bool {
	group, filter, isShared := shared(text)
	if isShared && (group == "" || strings.ContainsAny(group, "+#")) || filter == "" || len(filter) > maxTopic {
		return false
	}
	levels := strings.Split(filter, "/")
	for i, level := range levels {
		if len(level) > 1 && strings.ContainsAny(level, "+#") || level == "#" && i < len(levels)-1 {
			return false
		}
	}
	return utf8.ValidString(text) && !strings.Contains(text, "\x00")
}

// queueOf returns the queue that gets the messages of a subscription.
func (c *connection) queueOf(text string) string {
	if _, _, isShared := shared(text); isShared {
		return nameFor("share", text)
	}
	return c.queue
}

func (c *connection) subscribe(p *packets.Subscribe) {
	identifier := 0
	if p.Properties.SubscriptionIdentifier != nil {
		identifier = *p.Properties.SubscriptionIdentifier
	}
	answer := &packets.Suback{PacketID: p.PacketID, Properties: &packets.Properties{}}
	var withRetained []string
	for _, s := range p.Subscriptions {
		_, _, isShared := shared(s.Topic)
		if s.QoS > 2 || s.RetainHandling > 2 || isShared && s.NoLocal {
			c.end(packets.DisconnectProtocolError)
			return
		}
		if !validFilter(s.Topic) {
			answer.Reasons = append(answer.Reasons, packets.SubackTopicFilterinvalid)
			continue
		}
		if err := c.bind(s.Topic); err != nil {
			answer.Reasons = append(answer.Reasons, packets.SubackUnspecifiederror)
			continue
		}
		_, known := c.session.Subscriptions[s.Topic]
		if !isShared && (s.RetainHandling == packets.RetainSendOnSubscribe || s.RetainHandling == packets.RetainSendOnSubscribeIfNew && !known) {
			withRetained = append(withRetained, s.Topic)
		}
		c.session.Subscriptions[s.Topic] = subscription{
			QoS: s.QoS, NoLocal: s.NoLocal, RetainAsPublished: s.RetainAsPublished, Identifier: identifier,
		}
		answer.Reasons = append(answer.Reasons, s.QoS)
	}
	c.saveSession(func([]byte, error) { c.inbox.add(func() { c.send(answer) }) })
	for _, filter := range withRetained {
		if err := c.sendRetained(filter); err != nil {
			c.gateway.Log.Warn("MQTT: can't find retained messages", "filter", filter, "error", err)
		}
	}
}

// bind lets the messages of a subscription flow to its queue.
func (c *connection) bind(text string) error {
	queue := c.queueOf(text)
	_, filter, isShared := shared(text)
	if isShared {
		options := mq.QueueOptions{DeliveryLimit: mq.NoDeliveryLimit, Expires: sharedExpiry}
		if _, err := front.Ask(c.gateway.Queue, mq.DeclareQueue{Queue: queue, Options: options}); err != nil {
			return err
		}
	}
	if _, err := front.Ask(c.gateway.Queue, mq.Bind{Exchange: exchange, Queue: queue, Pattern: filter}); err != nil {
		return err
	}
	if isShared {
		return c.join(queue, text)
	}
	return nil
}

func (c *connection) unsubscribe(p *packets.Unsubscribe) {
	answer := &packets.Unsuback{PacketID: p.PacketID, Properties: &packets.Properties{}}
	for _, text := range p.Topics {
		if _, known := c.session.Subscriptions[text]; !known {
			answer.Reasons = append(answer.Reasons, packets.UnsubackNoSubscriptionFound)
			continue
		}
		delete(c.session.Subscriptions, text)
		if _, filter, isShared := shared(text); isShared {
			c.leave(c.queueOf(text)) // others may still use it
		} else if err := front.Tell(c.gateway.Queue, mq.Unbind{Exchange: exchange, Queue: c.queue, Pattern: filter}); err != nil && !errors.Is(err, mq.ErrUnknownBinding) {
			c.end(packets.DisconnectUnspecifiedError)
			return
		}
		answer.Reasons = append(answer.Reasons, packets.UnsubackSuccess)
	}
	c.saveSession(func([]byte, error) { c.inbox.add(func() { c.send(answer) }) })
}
