package mqtt

import (
	"slices"

	"github.com/eclipse/paho.golang/packets"
)

// will is the message to publish if a connection ends without a normal DISCONNECT. It is stored in
// the session's state, so that any server can publish it.
type will struct {
	Properties []byte `json:"properties"`
	Payload    []byte `json:"payload"`
	Delay      uint32 `json:"delay,omitempty"` // will delay interval, in seconds
}

// willOf returns the will specified in a CONNECT packet, or nil if there is none.
func willOf(p *packets.Connect, client string) *will {
	if !p.WillFlag {
		return nil
	}
	m := message{sender: client, Publish: packets.Publish{Topic: p.WillTopic, QoS: p.WillQOS, Retain: p.WillRetain, Properties: p.WillProperties}}
	return &will{Properties: m.properties(), Payload: p.WillMessage, Delay: valueOr(p.WillProperties.WillDelayInterval, 0)}
}

// publishWill publishes the will and removes it from the session's state in a single step.
func (s *session) publishWill() {
	m := messageOf("", s.Will.Properties, s.Will.Payload)
	m.isWill = true
	s.Will = nil
	var result outcome
	operations := s.publication(m, 0, &result)
	// The checkpoint comes first, because a rejection ends the step. If a full queue rejected the will
	// and the session kept it, another server could send it to the other subscribers again.
	s.do(slices.Insert(operations, 0, s.checkpoint())...)
	s.then(func(error) {
		if result.err != nil {
			s.gateway.Log.Warn("MQTT: a queue rejected a will message", "client", s.client, "error", result.err)
		}
	})
}
