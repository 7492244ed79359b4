package mqtt

import (
	"fmt"
	"time"

	"quorumlab/node"
)

const resendTimer node.Timer = 0

// Broker forwards each published message to all subscribers, at the lower of the message's QoS
// level and the subscription's QoS level.
type Broker struct {
	env         node.Env
	timeout     time.Duration
	publisher   *Receiver
	from        node.ID
	subscribers []subscriber
}

type subscriber struct {
	id  node.ID
	qos QoS
	hop *Sender
}

// NewBroker returns a broker with a single publisher and the given subscribers, all at the same QoS
// level. Unacknowledged packets are resent after timeout.
func NewBroker(env node.Env, publisher node.ID, subscribers []node.ID, qos QoS, timeout time.Duration) *Broker {
	b := &Broker{env: env, timeout: timeout, from: publisher}
	b.publisher = NewReceiver(env, publisher, b.forward)
	for _, id := range subscribers {
		b.Subscribe(id, qos)
	}
	return b
}

// Subscribe adds a subscriber that receives messages at a QoS level of at most qos.
func (b *Broker) Subscribe(id node.ID, qos QoS) {
	b.subscribers = append(b.subscribers, subscriber{id, qos, NewSender(b.env, id, b.timeout)})
}

func (b *Broker) forward(p Publish) {
	for _, s := range b.subscribers {
		s.hop.Publish(p.Payload, min(p.QoS, s.qos))
	}
}

func (b *Broker) String() string {
	sending := 0
	for _, s := range b.subscribers {
		sending += s.hop.InFlight()
	}
	return fmt.Sprintf("subscribers %d, unacknowledged %d, awaiting PUBREL %d", len(b.subscribers), sending, len(b.publisher.awaitingRelease))
}

// Start implements node.Handler.
func (b *Broker) Start() { b.env.SetTimer(resendTimer, b.timeout) }

// Receive implements node.Handler.
func (b *Broker) Receive(from node.ID, m node.Message) {
	if from == b.from {
		b.publisher.Receive(m)
		return
	}
	for _, s := range b.subscribers {
		if s.id == from {
			s.hop.Receive(m)
		}
	}
}

// Timeout implements node.Handler.
func (b *Broker) Timeout(node.Timer) {
	for _, s := range b.subscribers {
		s.hop.Resend()
	}
	b.env.SetTimer(resendTimer, b.timeout)
}

// Synced implements node.Handler.
func (*Broker) Synced(node.Sync, error) {}
