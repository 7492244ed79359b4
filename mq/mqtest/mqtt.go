package mqtest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/mqstory"
	"quorumlab/mq"
	"quorumlab/mq/front"
	"quorumlab/mq/mqtt"
)

// MQTT starts a broker for MQTT 3.1, 3.1.1 and 5 that is shut down when the test ends. Clients need
// no credentials. See docs/server/mqtt.md for the supported features.
func MQTT(t testing.TB) *Broker {
	t.Helper()
	return start(t, mqttProtocol{})
}

type mqttProtocol struct{}

// These names must match the ones that package mqtt uses to store messages; see
// docs/server/mqtt.md.
const (
	mqttExchange = "mqtt"
	mqttHeader   = "x-mqtt-publish"
	mqttSession  = "mqtt-session/"
)

func (mqttProtocol) String() string            { return "MQTT" }
func (mqttProtocol) url(address string) string { return "mqtt://" + address }
func (mqttProtocol) decoder() mqstory.Decoder  { return mqstory.MQTT() }
func (mqttProtocol) newServer(q *queue, _ string) server {
	return &mqtt.Server{Queue: q, Log: silent}
}

func (m mqttProtocol) publish(q *queue, topic string, p Properties, body string) (missing string, err error) {
	if err := p.allowOnly("Headers", "ContentType", "CorrelationID", "ReplyTo"); err != nil {
		return "", err
	}
	properties := &packets.Properties{ContentType: p.ContentType, ResponseTopic: p.ReplyTo}
	if p.CorrelationID != "" {
		properties.CorrelationData = []byte(p.CorrelationID)
	}
	for _, name := range p.headerNames() {
		properties.User = append(properties.User, packets.User{Key: name, Value: p.Headers[name]})
	}
	var packet bytes.Buffer
	_, _ = (&packets.Publish{Topic: topic, QoS: 2, Properties: properties}).WriteTo(&packet)
	var stored propertyWriter
	stored.headers(table.Field{Name: mqttHeader, Value: table.Text(packet.String())})
	_, err = front.Ask(q.Memory, mq.Publish{
		Exchange:   mqttExchange,
		Key:        topic,
		Mandatory:  true,
		Properties: stored.bytes(),
		Messages:   [][]byte{[]byte(body)},
	})
	if errors.Is(err, mq.ErrUnknownExchange) || errors.Is(err, mq.ErrUnroutable) {
		return cmp.Or(m.contentsOf(q, topic, false).missing, "the subscription was created just after the last attempt to publish"), nil
	}
	return "", err
}

// contentsOf combines the queues of all sessions and shared subscriptions that match a topic or
// topic filter.
func (mqttProtocol) contentsOf(q *queue, topic string, _ bool) (c contents) {
	q.inspect(func(m *mq.Machine) {
		all, filters, subscribed := m.List(), []string{}, map[string]bool{}
		for _, x := range all.Exchanges {
			for _, b := range x.Bindings {
				filters = append(filters, b.Pattern)
				subscribed[b.Queue] = subscribed[b.Queue] || mq.MQTT.Matches(b.Pattern, topic) || mq.MQTT.Matches(topic, b.Pattern)
			}
		}
		c.missing = fmt.Sprintf("no client has subscribed to %q (existing subscriptions: %q)", topic, filters)
		for _, listed := range all.Queues {
			if subscribed[listed.Name] {
				c.missing, c.consumers = "", c.consumers+int(listed.Subscriptions)
			}
			// search every queue, because a shared subscription's message may have moved to a
			// session's queue
			m.Peek(listed.Name, func(p mq.Peeked) bool {
				key, properties := decodePacket(p)
				if key != "" && mq.MQTT.Matches(topic, key) {
					c.properties = append(c.properties, properties)
					c.messages = append(c.messages, Message{Body: string(p.Body), Key: key, Deliveries: int(p.Attempt), Unacknowledged: p.Leased})
				}
				return true
			})
		}
	})
	c.waiting = len(c.messages)
	return c
}

// decodePacket returns the topic and properties of a queued message. The topic is empty if the
// message was not published through MQTT.
func decodePacket(message mq.Peeked) (topic string, p Properties) {
	header, _ := table.Find(mq.HeadersOf(message.Properties), mqttHeader)
	text, _ := header.Text()
	packet, err := packets.ReadPacket(strings.NewReader(text))
	if err != nil || packet.Type != packets.PUBLISH {
		return "", p
	}
	publish := packet.Content.(*packets.Publish)
	p.ContentType = publish.Properties.ContentType
	p.CorrelationID = string(publish.Properties.CorrelationData)
	p.ReplyTo = publish.Properties.ResponseTopic
	for _, user := range publish.Properties.User {
		p.setHeader(user.Key, user.Value)
	}
	return publish.Topic, p
}

// redeliver queues a copy of the message for the subscriber, because MQTT never redelivers a
// message on the same connection.
func (mqttProtocol) redeliver(q *queue, e mqstory.Event) bool {
	name, p, ok := q.leased(mqttSession+e.Place, e.Body)
	if ok {
		q.Memory.Do(mq.Publish{Key: name, Properties: p.Properties, Messages: [][]byte{p.Body}}, ignore)
	}
	return ok
}
