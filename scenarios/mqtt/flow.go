package mqtt

import (
	"math"
	"slices"
	"time"

	"quorumlab/node"
)

// Sender is the sending end of a hop to one receiver. It is part of a handler, which passes
// answers to it and calls Resend regularly.
type Sender struct {
	env     node.Env
	to      node.ID
	timeout time.Duration // how long to wait for an answer
	packet  uint16        // the last packet identifier
	used    map[uint16]bool
	flights []flight
	waiting []Publish // messages waiting for a free packet identifier
}

// flight is a message without its last answer.
type flight struct {
	Publish
	received bool          // PUBREC has arrived
	sent     time.Duration // when it was last sent
}

// NewSender makes the sending end.
func NewSender(env node.Env, to node.ID, timeout time.Duration) *Sender {
	return &Sender{env: env, to: to, timeout: timeout, used: make(map[uint16]bool)}
}

// Publish sends a message.
func (s *Sender) Publish(payload string, qos QoS) {
	s.send(Publish{QoS: qos, Payload: payload})
}

// send sends a message for the first time. QoS 1 and 2 need a packet identifier that is not zero
// and not in use (MQTT 5.0 §2.2.1). If all are in use, the message waits.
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

// Receive takes an answer from the receiver.
func (s *Sender) Receive(m node.Message) {
	switch m := m.(type) {
	case Puback:
		s.complete(m.Packet)
	case Pubrec:
		if i := s.find(m.Packet); i >= 0 {
			s.flights[i].received, s.flights[i].sent = true, s.env.Now()
		}
		s.env.Send(s.to, Pubrel(m)) // even if the sender has forgotten it: the receiver still waits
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

// Resend repeats packets that have had no answer for too long.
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

// InFlight returns the number of messages without their last answer.
func (s *Sender) InFlight() int { return len(s.flights) + len(s.waiting) }

// Receiver is the receiving end of a hop from one sender.
type Receiver struct {
	env             node.Env
	from            node.ID
	deliver         func(p Publish)
	awaitingRelease []uint16 // QoS 2 packet numbers before PUBREL
}

// NewReceiver makes the receiving end. It delivers each new message.
func NewReceiver(env node.Env, from node.ID, deliver func(p Publish)) *Receiver {
	return &Receiver{env: env, from: from, deliver: deliver}
}

// Receive takes a packet from the sender.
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
