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

func (r *Machine) alive(id mq.GatewayID) bool {
	return slices.ContainsFunc(r.gateways, func(g gateway) bool { return g.id == id })
}

// gatewayEnded reports whether a consumer belonged to a gateway that has ended.
func (r *Machine) gatewayEnded(c mq.ConsumerID) bool {
	id := gatewayOf(c)
	return id > 0 && id <= r.gatewayIDs && !r.alive(id)
}

func (r *Machine) keepAlive(c mq.KeepAlive) any {
	if c.Timeout < 0 || c.Timeout > 10*time.Minute || c.Gateway == 0 && c.Timeout == 0 {
		return mq.ErrBadOption
	}
	id := c.Gateway
	if id == 0 {
		r.gatewayIDs++
		id = r.gatewayIDs
		r.gateways = append(r.gateways, gateway{id: id})
	}
	if !r.alive(id) {
		return mq.ErrUnknownGateway
	}
	if c.Timeout == 0 {
		r.endGateway(id)
	}
	for i := range r.gateways {
		if r.gateways[i].id == id {
			r.gateways[i].deadline = r.now + c.Timeout
		}
	}
	return mq.KeptAlive{Gateway: id}
}

func (r *Machine) endGateway(id mq.GatewayID) {
	r.gateways = slices.DeleteFunc(r.gateways, func(g gateway) bool { return g.id == id })
	slices.SortFunc(r.queues, func(a, b *queue) int { return strings.Compare(a.name, b.name) })
	for _, q := range r.queues {
		for _, m := range slices.Clone(q.messages) {
			if m.held && gatewayOf(m.consumer) == id {
				q.counters.LeasesExpired++
				r.release(q, m)
			}
		}
		r.trim(q)
	}
	for _, q := range slices.Clone(r.queues) {
		for _, s := range slices.Clone(q.subscriptions) {
			if gatewayOf(s.consumer) == id {
				r.unsubscribe(q, s.consumer)
			}
		}
		if gatewayOf(q.options.Owner) == id && !r.inUse(q) {
			r.removeQueue(q)
		}
	}
}

func (r *Machine) subscribe(q *queue, c mq.Subscribe) any {
	if !r.alive(gatewayOf(c.Consumer)) {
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

func (r *Machine) unsubscribe(q *queue, c mq.ConsumerID) {
	i := slices.IndexFunc(q.subscriptions, func(s subscription) bool { return s.consumer == c })
	if i < 0 {
		return
	}
	q.subscriptions = slices.Delete(q.subscriptions, i, i+1)
	r.use(q)
	if q.options.AutoDelete && len(q.subscriptions) == 0 && !r.inUse(q) {
		r.removeQueue(q)
	}
}

func (r *Machine) use(q *queue) {
	if q.options.Expires > 0 {
		q.used = r.now
	}
}

func (r *Machine) fenced(c mq.Fenced) any {
	if !slices.ContainsFunc(r.gateways, func(g gateway) bool { return g.id == c.Gateway }) {
		return mq.ErrUnknownGateway
	}
	var results []any
	for _, command := range c.Batch.Commands() {
		results = append(results, r.Apply(command))
		if _, refused := results[len(results)-1].(mq.Code); refused {
			break
		}
	}
	return results
}
