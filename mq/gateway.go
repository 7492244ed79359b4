package mq

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"
)

// GatewayID identifies a gateway, which is a program that consumes messages on behalf of other
// clients, such as an AMQP server. The zero value means no gateway.
//
// A gateway's consumers can safely take long leases, because the leases are released when the
// gateway expires. Their subscriptions and the queues that they own are removed at the same time.
type GatewayID uint32

// Consumer returns the ID of the gateway's consumer with the given number. The gateway chooses a
// distinct number for each of its consumers.
func (g GatewayID) Consumer(number uint32) ConsumerID {
	return ConsumerID(g)<<32 | ConsumerID(number)
}

func (c ConsumerID) gateway() GatewayID { return GatewayID(c >> 32) }

// MaxGatewayTimeout is the maximum value of KeepAlive.Timeout.
const MaxGatewayTimeout = 10 * time.Minute

// gateway is the state of a live gateway.
type gateway struct {
	id       GatewayID
	deadline time.Duration // when the gateway expires unless it sends another KeepAlive
}

// KeepAlive registers a new gateway, or renews or shuts down an existing gateway.
//
// Errors: ErrUnknownGateway, ErrBadOption.
type KeepAlive struct {
	change
	Gateway GatewayID // zero registers a new gateway
	// Timeout is how long the gateway stays alive without another KeepAlive. A zero Timeout shuts
	// the gateway down immediately.
	Timeout time.Duration
}

// KeptAlive is the result of [KeepAlive].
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

// Result decodes the response to the command.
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

// checkGateway returns an error if c belongs to a gateway that has expired, because nothing would
// ever clean up the leases or queues that c created. Consumers without a gateway may use any ID, so
// gateway IDs that have not been issued are accepted.
func (m *Machine) checkGateway(c ConsumerID) *Error {
	if id := c.gateway(); id > 0 && id <= m.lastGateway {
		if _, alive := m.findGateway(id); !alive {
			return errorf(ErrUnknownGateway, "%d of consumer %d", id, c)
		}
	}
	return nil
}

// expireGateways removes the gateways that have missed their KeepAlive deadline.
func (m *Machine) expireGateways() {
	for i := 0; i < len(m.gateways); {
		if m.gateways[i].deadline > m.clock.now {
			i++
			continue
		}
		m.endGateway(i)
	}
}

// endGateway removes the gateway at index i. It releases the leases of the gateway's consumers,
// then removes their subscriptions and deletes the queues that they own.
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

// releaseAll releases all leases held by a gateway's consumers, in queue order.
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
