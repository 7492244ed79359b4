package mqtt

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
	"quorumlab/mq/table"
)

// The headers of a message in the queue. AMQP clients see them, too.
const (
	headerPacket   = "x-mqtt-publish"  // the packet without its payload
	headerSender   = "x-mqtt-client"   // the client that has published it
	headerRetained = "x-mqtt-retained" // it was published before the subscription
	headerOptions  = "x-mqtt-options"  // of a copy for one subscription, in JSON
)

// message is a published message.
type message struct {
	packets.Publish
	sender   string
	retained bool
	options  *options // nil if the client's subscriptions decide
}

// command returns the command that stores the message.
func (m message) command(exchange, key string) mq.Publish {
	c := mq.Publish{Exchange: exchange, Key: key, Messages: [][]byte{m.Payload}, Properties: m.properties()}
	if expiry := m.Properties.MessageExpiry; expiry != nil {
		c.TTL = min(max(1, seconds(*expiry)), maxTTL) // zero means no limit
	}
	return c
}

// maxTTL is the longest that the queue accepts.
const maxTTL = 10 * 365 * 24 * time.Hour

// properties encodes everything except the payload, as properties of AMQP that contain only
// headers.
func (m message) properties() []byte {
	head := m.Publish
	head.Payload = nil
	head.PacketID = 0
	head.Duplicate = false
	var packet bytes.Buffer
	_, _ = head.WriteTo(&packet) // what was read can be written
	binary := table.Text(packet.String())
	binary.Type = 'x' // bytes instead of text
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

// messageOf decodes a message. One of an AMQP client has only a key and a body.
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

// otherKeys returns the routing keys that an AMQP client has given a message in the headers CC and BCC.
func otherKeys(properties []byte) (keys []string) {
	if !bytes.Contains(properties, []byte(mq.HeaderCC)) { // usually nothing has to be decoded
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
