package reference

import (
	"slices"
	"strings"
	"time"

	"quorumlab/mq"
)

type gateway struct {
	id       mq.GatewayID
	deadline time.Duration
}

type subscription struct {
	consumer  mq.ConsumerID
	exclusive bool
}

func gatewayOf(c mq.ConsumerID) mq.GatewayID { return mq.GatewayID(c >> 32) }

func (m *Machine) alive(id mq.GatewayID) bool {
	return slices.ContainsFunc(m.gateways, func(g gateway) bool { return g.id == id })
}

// gatewayEnded reports whether c belongs to a gateway that has expired or shut down.
func (m *Machine) gatewayEnded(c mq.ConsumerID) bool {
	id := gatewayOf(c)
	return id > 0 && id <= m.gatewayIDs && !m.alive(id)
}

func (m *Machine) keepAlive(c mq.KeepAlive) any {
	if c.Timeout < 0 || c.Timeout > 10*time.Minute || c.Gateway == 0 && c.Timeout == 0 {
		return mq.ErrBadOption
	}
	id := c.Gateway
	if id == 0 {
		m.gatewayIDs++
		id = m.gatewayIDs
		m.gateways = append(m.gateways, gateway{id: id})
	}
	if !m.alive(id) {
		return mq.ErrUnknownGateway
	}
	if c.Timeout == 0 {
		m.endGateway(id)
	}
	for i := range m.gateways {
		if m.gateways[i].id == id {
			m.gateways[i].deadline = m.now + c.Timeout
		}
	}
	return mq.KeptAlive{Gateway: id}
}

func (m *Machine) endGateway(id mq.GatewayID) {
	m.gateways = slices.DeleteFunc(m.gateways, func(g gateway) bool { return g.id == id })
	slices.SortFunc(m.queues, func(a, b *queue) int { return strings.Compare(a.name, b.name) })
	for _, q := range m.queues {
		for _, msg := range slices.Clone(q.messages) {
			if msg.held && gatewayOf(msg.consumer) == id {
				q.counters.LeasesExpired++
				m.release(q, msg)
			}
		}
		m.trim(q)
	}
	for _, q := range slices.Clone(m.queues) {
		for _, s := range slices.Clone(q.subscriptions) {
			if gatewayOf(s.consumer) == id {
				m.unsubscribe(q, s.consumer)
			}
		}
		if gatewayOf(q.options.Owner) == id && !m.inUse(q) {
			m.removeQueue(q)
		}
	}
}

func (m *Machine) subscribe(q *queue, c mq.Subscribe) any {
	if !m.alive(gatewayOf(c.Consumer)) {
		return mq.ErrUnknownGateway
	}
	s := subscription{c.Consumer, c.Exclusive}
	known := -1
	for i, other := range q.subscriptions {
		if other.consumer == c.Consumer {
			known = i
		} else if other.exclusive || c.Exclusive {
			return mq.ErrInUse
		}
	}
	if known >= 0 {
		q.subscriptions[known] = s
	} else {
		q.subscriptions = append(q.subscriptions, s)
	}
	return nil
}

func (m *Machine) unsubscribe(q *queue, c mq.ConsumerID) {
	i := slices.IndexFunc(q.subscriptions, func(s subscription) bool { return s.consumer == c })
	if i < 0 {
		return
	}
	q.subscriptions = slices.Delete(q.subscriptions, i, i+1)
	m.use(q)
	if q.options.AutoDelete && len(q.subscriptions) == 0 && !m.inUse(q) {
		m.removeQueue(q)
	}
}

func (m *Machine) use(q *queue) {
	if q.options.Expires > 0 {
		q.used = m.now
	}
}

func (m *Machine) fenced(c mq.Fenced) any {
	if !slices.ContainsFunc(m.gateways, func(g gateway) bool { return g.id == c.Gateway }) {
		return mq.ErrUnknownGateway
	}
	var results []any
	for _, command := range c.Batch.Commands() {
		if _, nested := command.(mq.Fenced); nested {
			return append(results, mq.ErrMalformed)
		}
		results = append(results, m.Apply(command))
		if _, rejected := results[len(results)-1].(mq.Code); rejected {
			break
		}
	}
	return results
}
