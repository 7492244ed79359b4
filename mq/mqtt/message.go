package mqtt

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// These headers store the MQTT metadata of a queued message. They are also visible to AMQP clients.
const (
	headerPacket   = "x-mqtt-publish"  // the PUBLISH packet without its payload
	headerSender   = "x-mqtt-client"   // client ID of the publisher
	headerRetained = "x-mqtt-retained" // marks a retained message sent to a new subscription
	headerOptions  = "x-mqtt-options"  // delivery options, in JSON, of a copy made for one subscription
)

// message is a published MQTT message.
type message struct {
	packets.Publish
	sender   string
	retained bool
	isWill   bool
	options  *options // if nil, derived from the client's subscriptions
}

// command returns the command that publishes the message to the given exchange.
func (m message) command(exchange, key string) mq.Publish {
	c := mq.Publish{Exchange: exchange, Key: key, Messages: [][]byte{m.Payload}, Properties: m.properties()}
	if expiry := m.Properties.MessageExpiry; expiry != nil {
		c.TTL = min(max(1, seconds(*expiry)), maxTTL) // at least 1, because a zero TTL would mean no expiry
	}
	return c
}

// maxTTL is the maximum TTL that the queue accepts.
const maxTTL = 10 * 365 * 24 * time.Hour

// properties encodes everything except the payload as an AMQP property list that contains only
// headers.
func (m message) properties() []byte {
	head := m.Publish
	head.Payload = nil
	head.PacketID = 0
	head.Duplicate = false
	var packet bytes.Buffer
	_, _ = head.WriteTo(&packet) // a packet that was decoded can always be encoded again
	binary := table.Text(packet.String())
	binary.Type = 'x' // AMQP type tag for a byte array
	fields := []table.Field{
		{Name: headerPacket, Value: binary},
		{Name: headerSender, Value: table.Text(m.sender)},
	}
	if m.retained {
		fields = append(fields, table.Field{Name: headerRetained, Value: table.Bool(true)})
	}
	if m.options != nil {
		fields = append(fields, table.Field{Name: headerOptions, Value: table.Text(string(encode(m.options)))})
	}
	const onlyHeaders = 1 << 13
	return table.Append([]byte{onlyHeaders >> 8, onlyHeaders & 0xff}, fields...)
}

// messageOf decodes a queued message. For a message published by an AMQP client, only the routing
// key and body are used.
func messageOf(key string, properties, body []byte) message {
	m := message{Publish: packets.Publish{Topic: key, QoS: 1, Properties: &packets.Properties{}}}
	headers := mq.HeadersOf(properties)
	if v, ok := table.Find(headers, headerPacket); ok {
		if p, err := packets.ReadPacket(bytes.NewReader([]byte(v.String()))); err == nil && p.Type == packets.PUBLISH {
			m.Publish = *p.Content.(*packets.Publish)
		}
	}
	m.Payload = body
	if v, ok := table.Find(headers, headerSender); ok {
		m.sender = v.String()
	}
	if v, ok := table.Find(headers, headerOptions); ok && json.Unmarshal([]byte(v.String()), &m.options) != nil {
		m.options = nil
	}
	_, m.retained = table.Find(headers, headerRetained)
	return m
}

// otherKeys returns the additional routing keys that an AMQP client listed in a message's CC and
// BCC headers.
func otherKeys(properties []byte) (keys []string) {
	if !bytes.Contains(properties, []byte(mq.HeaderCC)) { // cheap check that avoids decoding the headers in the common case
		return nil
	}
	headers := mq.HeadersOf(properties)
	for _, name := range []string{mq.HeaderCC, mq.HeaderBCC} {
		header, _ := table.Find(headers, name)
		values, _ := header.Array()
		for _, v := range values {
			if key, ok := v.Text(); ok {
				keys = append(keys, key)
			}
		}
	}
	return keys
}
