package mqtt

import (
	"math"
	"slices"
	"time"

	"quorumlab/node"
)

// Sender is the sending side of a hop to one receiver. The handler that owns it must pass the
// receiver's packets to [Sender.Receive] and call [Sender.Resend] periodically.
type Sender struct {
	env     node.Env
	to      node.ID
	timeout time.Duration // how long to wait for an acknowledgement before resending
	packet  uint16        // most recently assigned packet identifier
	used    map[uint16]bool
	flights []flight
	waiting []Publish // messages waiting for a free packet identifier
}

// flight is a message that is waiting for its final acknowledgement.
type flight struct {
	Publish
	received bool          // whether PUBREC has arrived
	sent     time.Duration // when the latest PUBLISH or PUBREL was sent
}

// NewSender returns a Sender that sends to the given node and resends unacknowledged packets after
// timeout.
func NewSender(env node.Env, to node.ID, timeout time.Duration) *Sender {
	return &Sender{env: env, to: to, timeout: timeout, used: make(map[uint16]bool)}
}

// Publish sends a message at the given QoS level.
func (s *Sender) Publish(payload string, qos QoS) {
	s.send(Publish{QoS: qos, Payload: payload})
}

// send sends a message for the first time. QoS 1 and 2 require an unused, non-zero packet
// identifier (MQTT 5.0 §2.2.1). If all identifiers are in use, the message is queued until one is
// free.
func (s *Sender) send(p Publish) {
	if p.QoS > 0 {
		if len(s.flights) == math.MaxUint16 {
			s.waiting = append(s.waiting, p)
			return
		}
		s.packet++
		for s.packet == 0 || s.used[s.packet] {
			s.packet++
		}
		p.Packet, s.used[s.packet] = s.packet, true
		s.flights = append(s.flights, flight{Publish: p, sent: s.env.Now()})
	}
	s.env.Send(s.to, p)
}

// Receive handles a PUBACK, PUBREC or PUBCOMP packet from the receiver.
func (s *Sender) Receive(m node.Message) {
	switch m := m.(type) {
	case Puback:
		s.complete(m.Packet)
	case Pubrec:
		if i := s.find(m.Packet); i >= 0 {
			s.flights[i].received, s.flights[i].sent = true, s.env.Now()
		}
		s.env.Send(s.to, Pubrel(m)) // reply even for an unknown packet, because the receiver is still waiting
	case Pubcomp:
		s.complete(m.Packet)
	}
}

func (s *Sender) find(packet uint16) int {
	return slices.IndexFunc(s.flights, func(f flight) bool { return f.Packet == packet })
}

func (s *Sender) complete(packet uint16) {
	if i := s.find(packet); i >= 0 {
		s.flights = slices.Delete(s.flights, i, i+1)
		delete(s.used, packet)
		if len(s.waiting) > 0 {
			next := s.waiting[0]
			s.waiting = s.waiting[1:]
			s.send(next)
		}
	}
}

// Resend retransmits the packets that have not been acknowledged within the timeout.
func (s *Sender) Resend() {
	for i := range s.flights {
		f := &s.flights[i]
		if s.env.Now()-f.sent < s.timeout {
			continue
		}
		f.sent = s.env.Now()
		if f.received {
			s.env.Send(s.to, Pubrel{f.Packet})
			continue
		}
		f.Dup = true
		s.env.Send(s.to, f.Publish)
	}
}

// InFlight returns the number of messages that have not been fully acknowledged, including those
// that are still waiting to be sent.
func (s *Sender) InFlight() int { return len(s.flights) + len(s.waiting) }

// Receiver is the receiving side of a hop from one sender.
type Receiver struct {
	env             node.Env
	from            node.ID
	deliver         func(p Publish)
	awaitingRelease []uint16 // identifiers of QoS 2 messages that are awaiting PUBREL
}

// NewReceiver returns a Receiver that calls deliver for each message from the given node.
// Duplicates are suppressed only at QoS 2.
func NewReceiver(env node.Env, from node.ID, deliver func(p Publish)) *Receiver {
	return &Receiver{env: env, from: from, deliver: deliver}
}

// Receive handles a PUBLISH or PUBREL packet from the sender.
func (r *Receiver) Receive(m node.Message) {
	switch m := m.(type) {
	case Publish:
		switch m.QoS {
		case 0:
			r.deliver(m)
		case 1:
			r.deliver(m)
			r.env.Send(r.from, Puback{m.Packet})
		case 2:
			if !slices.Contains(r.awaitingRelease, m.Packet) {
				r.awaitingRelease = append(r.awaitingRelease, m.Packet)
				r.deliver(m)
			}
			r.env.Send(r.from, Pubrec{m.Packet})
		}
	case Pubrel:
		r.awaitingRelease = slices.DeleteFunc(r.awaitingRelease, func(packet uint16) bool { return packet == m.Packet })
		r.env.Send(r.from, Pubcomp(m))
	}
}
