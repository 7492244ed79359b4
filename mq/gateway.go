package mq

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"
)

// GatewayID identifies a gateway: a program that consumes for others, such as a server
// that speaks AMQP with real clients. Zero means none.
//
// Leases of a gateway's consumers can be long, because they end together with the gateway.
// Its subscriptions and the queues that its consumers own end with it, too.
type GatewayID uint32

// Consumer returns the ID of a gateway's consumer, which has its own number.
func (g GatewayID) Consumer(number uint32) ConsumerID {
	return ConsumerID(g)<<32 | ConsumerID(number)
}

func (c ConsumerID) gateway() GatewayID { return GatewayID(c >> 32) }

// MaxGatewayTimeout is the longest time that may pass between two KeepAlive commands.
const MaxGatewayTimeout = 10 * time.Minute

// gateway is a gateway that is alive.
type gateway struct {
	id       GatewayID
	deadline time.Duration // for the next KeepAlive
}

// KeepAlive reports that a gateway is alive.
//
// Errors: ErrUnknownGateway, ErrBadOption.
type KeepAlive struct {
	change
	Gateway GatewayID // zero starts a new one
	// Timeout is the time within which the next KeepAlive must follow. Otherwise the
	// gateway ends. Zero ends it now.
	Timeout time.Duration
}

// KeptAlive is the answer to KeepAlive.
type KeptAlive struct {
	Gateway GatewayID
}

func (c KeepAlive) kind() kind { return kindKeepAlive }

func (c KeepAlive) appendTo(b []byte) []byte {
	return appendDuration(binary.AppendUvarint(b, uint64(c.Gateway)), c.Timeout)
}

func decodeKeepAlive(r *reader) KeepAlive {
	return KeepAlive{Gateway: GatewayID(r.number32()), Timeout: r.duration()}
}

// Result decodes the answer.
func (c KeepAlive) Result(response []byte) (KeptAlive, error) {
	r, err := readResponse(response)
	if err != nil {
		return KeptAlive{}, err
	}
	return KeptAlive{Gateway: GatewayID(r.number32())}, r.finish()
}

func (m *Machine) applyKeepAlive(c KeepAlive) ([]byte, *Error) {
	if err := checkDuration("Timeout", c.Timeout, MaxGatewayTimeout); err != nil {
		return nil, err
	}
	if c.Gateway == 0 {
		if c.Timeout == 0 {
			return nil, errorf(ErrBadOption, "Timeout: a new gateway needs one")
		}
		m.lastGateway++
		c.Gateway = m.lastGateway
		m.gateways = append(m.gateways, gateway{id: c.Gateway})
	}
	i, alive := m.findGateway(c.Gateway)
	if !alive {
		return nil, errorf(ErrUnknownGateway, "%d", c.Gateway)
	}
	if c.Timeout == 0 {
		m.endGateway(i)
	} else {
		m.gateways[i].deadline = m.clock.now + c.Timeout
		m.dueAt(m.gateways[i].deadline)
	}
	return binary.AppendUvarint([]byte{0}, uint64(c.Gateway)), nil
}

func (m *Machine) findGateway(id GatewayID) (int, bool) {
	return slices.BinarySearchFunc(m.gateways, id, func(g gateway, id GatewayID) int { return cmp.Compare(g.id, id) })
}

// checkGateway refuses commands of a gateway that has ended, because nothing would end
// their effects. IDs of consumers without a gateway may have any value.
func (m *Machine) checkGateway(c ConsumerID) *Error {
	if id := c.gateway(); id > 0 && id <= m.lastGateway {
		if _, alive := m.findGateway(id); !alive {
			return errorf(ErrUnknownGateway, "%d of consumer %d", id, c)
		}
	}
	return nil
}

// expireGateways ends the gateways that have been silent for too long.
func (m *Machine) expireGateways() {
	for i := 0; i < len(m.gateways); {
		if m.gateways[i].deadline > m.clock.now {
			i++
			continue
		}
		m.endGateway(i)
	}
}

// endGateway ends everything that belongs to the consumers of a gateway: their leases,
// then their subscriptions, then their queues.
func (m *Machine) endGateway(i int) {
	id := m.gateways[i].id
	m.gateways = slices.Delete(m.gateways, i, i+1)
	for _, q := range m.queues.sorted {
		q.releaseAll(m, id)
	}
	for _, q := range m.queues.list() {
		before := len(q.subscriptions)
		q.subscriptions = slices.DeleteFunc(q.subscriptions, func(s subscription) bool { return s.consumer.gateway() == id })
		switch {
		case q.options.Owner.gateway() == id && q.sources == 0:
			m.deleteQueue(q)
		case len(q.subscriptions) < before:
			q.unsubscribed(m)
		}
	}
}

// releaseAll ends the leases of a gateway's consumers, in the order of the messages.
func (q *queue) releaseAll(m *Machine, id GatewayID) {
	var held []uint64
	for _, msg := range q.held {
		if msg.consumer.gateway() == id {
			held = append(held, msg.pos)
		}
	}
	slices.Sort(held)
	for _, pos := range held {
		q.LeasesExpired++
		q.release(m, q.segments.at(pos))
	}
	q.trim(m)
}
