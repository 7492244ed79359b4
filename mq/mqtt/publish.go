package mqtt

import (
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
)

const (
	// maxTopic is the maximum length of a topic in bytes. It leaves enough space for retainedPrefix
	// within the queue's limit on name length.
	maxTopic = mq.MaxNameBytes - len(retainedPrefix)
	// maxProperties is the maximum size of a message's properties. It leaves space for the headers
	// that are added when the message is copied.
	maxProperties = mq.MaxPropertyBytes - 1<<10
	// maxReceived is the server's Receive Maximum.
	maxReceived = 10_000
	// maxAtomicPayload is the largest payload that can be both published and retained in a single
	// log entry. A larger message is retained first, and stays retained even if a full queue then
	// rejects it.
	maxAtomicPayload = mq.MaxMessageBytes / 4
)

// validText reports whether text is a valid MQTT string (MQTT 5 §1.5.4).
func validText(text string) bool { return utf8.ValidString(text) && !strings.Contains(text, "\x00") }

func validTopicName(topic string) bool {
	return topic != "" && validText(topic) && !strings.ContainsAny(topic, "+#")
}

// validTopic reports whether clients may publish to a topic.
func validTopic(topic string) bool { return validTopicName(topic) && len(topic) <= maxTopic }

// validProperties reports whether a message's properties are valid, so that subscribers will not
// reject the message.
func validProperties(p *packets.Properties) bool {
	for _, u := range p.User {
		if !validText(u.Key) || !validText(u.Value) {
			return false
		}
	}
	return validText(p.ContentType) && (p.ResponseTopic == "" || validTopicName(p.ResponseTopic)) && valueOr(p.PayloadFormat, 0) <= 1
}

// publish validates a PUBLISH packet and submits its message to the queue.
func (c *connection) publish(p *packets.Publish) {
	if alias := p.Properties.TopicAlias; alias != nil {
		if *alias == 0 || *alias > maxAliases {
			c.end(packets.DisconnectTopicAliasInvalid)
			return
		}
		if p.Topic == "" {
			p.Topic = c.aliases[*alias]
		}
		c.aliases[*alias] = p.Topic
		p.Properties.TopicAlias = nil
	}
	m := message{Publish: *p, sender: c.client}
	switch {
	case p.QoS > 2 || p.QoS == 0 && p.Duplicate || !validText(p.Topic):
		c.end(packets.DisconnectMalformedPacket)
	case p.Topic == "" || p.QoS > 0 && p.PacketID == 0 || p.Properties.SubscriptionIdentifier != nil || !validProperties(p.Properties):
		c.end(packets.DisconnectProtocolError)
	case !validTopic(p.Topic):
		c.end(packets.DisconnectTopicNameInvalid)
	case p.QoS == 2:
		c.publishOnce(m)
	default:
		result := new(outcome)
		c.do(c.publication(m, 0, result)...)
		if p.QoS == 1 {
			id := p.PacketID // capturing p in the closure would keep the payload in memory
			c.whenStored(func() { c.sendAck(1, id, *result) })
		}
	}
}

// outcome is the result of publishing a message to the queue.
type outcome struct {
	unrouted bool
	err      error
}

// publication returns the operations that publish a message and, if its retain flag is set, retain
// it. If the publish is rejected, the error is stored in result. The sequence number is zero unless
// the message has QoS 2.
func (s *session) publication(m message, sequence uint64, result *outcome) []operation {
	publish := m.command(exchange, m.Topic)
	if sequence > 0 {
		publish.Number = mq.Number{Producer: s.Producer, Sequence: sequence}
	}
	// A client learns that its QoS 1 or 2 message was rejected, and retries. Such a message must reach
	// all queues or none, or each retry would add a copy. Other messages are never retried.
	isFinal := m.QoS == 0 || m.isWill
	publish.SkipFull = isFinal && s.gateway.Reached(upgrade.Release016)
	var retain mq.SetValue
	var expires time.Time
	if m.Retain {
		retain, expires = s.gateway.retain(m)
	}
	if len(m.Payload) > mq.MaxMessageBytes || len(retain.Value) > mq.MaxMessageBytes || len(publish.Properties) > maxProperties {
		result.err = mq.ErrTooLarge
		return nil
	}
	operations := []operation{{publish, func(response []byte) error {
		published, err := mq.Publish{}.Result(response)
		*result = outcome{unrouted: published.Copies == 0 && !published.Duplicate, err: err}
		return nil
	}}}
	switch {
	case !m.Retain:
	case publish.SkipFull && len(m.Payload) <= maxAtomicPayload: // retain first, because a rejection ends the step
		operations = slices.Insert(operations, 0, s.gateway.storeRetained(retain, expires))
	case len(m.Payload) <= maxAtomicPayload:
		operations = append(operations, s.gateway.storeRetained(retain, expires))
	default: // retain first, or a subscription created in between would miss the message entirely
		s.do(s.gateway.storeRetained(retain, expires))
	}
	return operations
}

// sendAck sends the PUBACK or PUBREC for a message. MQTT 3 has no way to reject a message, so on
// failure the connection is closed instead, which makes the client keep the message.
func (c *connection) sendAck(qos byte, id uint16, result outcome) {
	var reason byte
	switch {
	case errors.Is(result.err, mq.ErrQueueFull), errors.Is(result.err, mq.ErrTooLarge):
		reason = packets.PubackQuotaExceeded
	case result.err != nil:
		reason = packets.PubackUnspecifiedError
	case result.unrouted:
		reason = packets.PubackNoMatchingSubscribers
	}
	switch {
	case result.err != nil && c.codec != (version5{}):
		c.gateway.Log.Warn("MQTT: closing a connection because the queue rejected its message", "client", c.client, "error", result.err)
		c.end(lost)
	case qos == 1:
		c.send(&packets.Puback{PacketID: id, ReasonCode: reason})
	default:
		c.send(&packets.Pubrec{PacketID: id, ReasonCode: reason})
	}
}
