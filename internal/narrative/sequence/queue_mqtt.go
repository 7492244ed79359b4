package sequence

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/queue/mqtt"
)

// selectHandshake selects the first MQTT handshake of the highest QoS level that a publisher
// completes without a retransmission. A generic episode would show only a part of the handshake.
func (e *Episode) selectHandshake(from time.Duration) bool {
	var packets []*message
	for _, m := range e.SentIn(e.FirstCallAt(from), e.FinalCall()) {
		if handshake := e.handshakeOf(m); len(handshake) > len(packets) {
			packets = handshake
		}
	}
	if packets == nil || e.Violation != nil {
		return false
	}
	publish := packets[0]
	e.outline = newOutline("MQTT", func(c *Column) {
		a := c.Requests[0]
		a.Label, a.Response = e.Label(a.message), causal.IsServer(a.From)
		c.Kind, c.Top = ReplicationColumn, []Line{{Bold: a.Label.Name}, {Plain: a.Label.Fields}}
	})
	e.outline.lanes = []Lane{
		{Machine: publish.From, Name: "Publisher " + e.Hosts.Of(publish.From)},
		{Machine: publish.To, Name: "Broker " + e.Hosts.Of(publish.To)},
	}
	e.outline.notation = []string{"deliveries to subscribers are omitted"}
	e.start, e.end = positionOf(publish.Cause), positionOf(packets[len(packets)-1].Received)
	for _, m := range packets {
		e.outlineMessage(m)
	}
	e.outlineFaults(true)
	e.arrangeOutline()
	e.Subject = fmt.Sprintf("MQTT: a publish with QoS %d", publish.Body.(mqtt.Publish).QoS)
	return true
}

// handshakeOf returns the packets of the handshake that a client starts with m. It returns nil if m
// is not a publish, or if any packet is lost.
func (r *run) handshakeOf(m *message) []*message {
	publish, ok := m.Body.(mqtt.Publish)
	if !ok || causal.IsServer(m.From) || !m.Delivered() {
		return nil
	}
	id, packets := publish.Packet, []*message{m}
	replies := map[mqtt.QoS][]any{
		1: {mqtt.Puback{Packet: id}},
		2: {mqtt.Pubrec{Packet: id}, mqtt.Pubrel{Packet: id}, mqtt.Pubcomp{Packet: id}},
	}
	for _, body := range replies[publish.QoS] {
		sent := r.SentIn(m.Received, m.Received)
		i := slices.IndexFunc(sent, func(reply *message) bool { return reply.Body == body && reply.To == m.From && reply.Delivered() })
		if i < 0 {
			return nil
		}
		m = sent[i]
		packets = append(packets, m)
	}
	return packets
}
