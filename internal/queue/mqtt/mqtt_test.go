package mqtt_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/mqtt"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

const (
	broker, publisher, subscriber = 1, 1001, 1002
	resendInterval                = 50 * time.Millisecond
)

// source publishes one message.
type source struct {
	env node.Env
	qos mqtt.QoS
	hop *mqtt.Sender
}

func (s *source) Start() {
	s.hop.Publish("hello", s.qos)
	s.env.SetTimer(0, resendInterval)
}
func (s *source) Receive(_ node.ID, m node.Message) { s.hop.Receive(m) }
func (s *source) Timeout(node.Timer)                { s.hop.Resend(); s.env.SetTimer(0, resendInterval) }
func (*source) Synced(node.Sync, error)             {}

// sink is a subscriber.
type sink struct{ hop *mqtt.Receiver }

func (sink) Start()                              {}
func (s sink) Receive(_ node.ID, m node.Message) { s.hop.Receive(m) }
func (sink) Timeout(node.Timer)                  {}
func (sink) Synced(node.Sync, error)             {}

// deliver publishes a message at the given QoS level under faults. It returns the packets exchanged between
// the broker and the subscriber, and the number of times that the subscriber received the message.
func deliver(t *testing.T, qos mqtt.QoS, faults sim.Schedule) (sent []string, got int) {
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	w.AddServer(func(env node.Env) node.Handler {
		return mqtt.NewBroker(env, publisher, []node.ID{subscriber}, 2, resendInterval)
	})
	s := &source{qos: qos}
	w.AddClient(func(env node.Env) node.Handler {
		s.env, s.hop = env, mqtt.NewSender(env, broker, resendInterval)
		return s
	})
	w.AddClient(func(env node.Env) node.Handler {
		return sink{mqtt.NewReceiver(env, broker, func(mqtt.Publish) { got++ })}
	})
	w.Observe(observer(func(e *sim.Event) {
		if e.Machine == subscriber || e.Peer == subscriber {
			sent = append(sent, fmt.Sprintf("%T", e.Message)[len("mqtt."):])
		}
	}), sim.Sent)
	w.Inject(faults)
	require.NoError(t, w.Run(time.Second))
	require.Zero(t, s.hop.InFlight())
	return sent, got
}

type observer func(e *sim.Event)

func (o observer) Observe(e *sim.Event) { o(e) }

// TestMQTTLoss drops each packet between the broker and the subscriber once.
func TestMQTTLoss(t *testing.T) {
	for _, c := range []struct {
		qos  mqtt.QoS
		lost string
		sent []string
		got  int
	}{
		{0, "", []string{"Publish"}, 1},
		{1, "", []string{"Publish", "Puback"}, 1},
		{2, "", []string{"Publish", "Pubrec", "Pubrel", "Pubcomp"}, 1},
		{0, "Publish", []string{"Publish"}, 0},
		{1, "Publish", []string{"Publish", "Publish", "Puback"}, 1},
		{1, "Puback", []string{"Publish", "Puback", "Publish", "Puback"}, 2},
		{2, "Publish", []string{"Publish", "Publish", "Pubrec", "Pubrel", "Pubcomp"}, 1},
		{2, "Pubrec", []string{"Publish", "Pubrec", "Publish", "Pubrec", "Pubrel", "Pubcomp"}, 1},
		{2, "Pubrel", []string{"Publish", "Pubrec", "Pubrel", "Pubrel", "Pubcomp"}, 1},
		{2, "Pubcomp", []string{"Publish", "Pubrec", "Pubrel", "Pubcomp", "Pubrel", "Pubcomp"}, 1},
	} {
		var faults sim.Schedule
		if c.lost != "" {
			link := sim.Filter{Span: sim.Between(0, 10*time.Millisecond), Types: c.lost, From: "S1", To: "C2", Drop: 1}
			back := link
			back.From, back.To = link.To, link.From
			faults = sim.Schedule{link, back}
		}
		sent, got := deliver(t, c.qos, faults)
		assert.Equal(t, c.sent, sent, "QoS %d without %s", c.qos, c.lost)
		assert.Equal(t, c.got, got, "QoS %d without %s", c.qos, c.lost)
	}
}

// outbox records the messages that a sender sends.
type outbox struct {
	node.Env
	sent []mqtt.Publish
}

func (*outbox) Now() time.Duration { return 0 }
func (o *outbox) Send(_ node.ID, m node.Message) {
	if p, ok := m.(mqtt.Publish); ok {
		o.sent = append(o.sent, p)
	}
}

// A packet identifier is nonzero and unique among the messages in flight. If no identifier is free, a
// message waits (MQTT 5.0 §2.2.1).
func TestMQTTPacketIdentifiers(t *testing.T) {
	testflags.OnlySlow(t)
	const all = 65_535
	env := &outbox{}
	s := mqtt.NewSender(env, broker, resendInterval)
	s.Publish("slow", 1)
	for range all + 10 {
		s.Publish("quick", 1)
		last := env.sent[len(env.sent)-1].Packet
		require.NotZero(t, last)
		require.NotEqual(t, env.sent[0].Packet, last)
		s.Receive(mqtt.Puback{Packet: last})
	}

	env = &outbox{}
	s = mqtt.NewSender(env, broker, resendInterval)
	for range all + 1 {
		s.Publish("slow", 2)
	}
	require.Len(t, env.sent, all)
	require.Equal(t, all+1, s.InFlight())
	s.Receive(mqtt.Pubcomp{Packet: 7})
	require.Len(t, env.sent, all+1)
	require.EqualValues(t, 7, env.sent[all].Packet)
}
