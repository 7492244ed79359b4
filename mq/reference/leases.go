package reference

import (
	"slices"
	"time"

	"quorumlab/mq"
)

func (m *Machine) receive(q *queue, c mq.Receive, hasSpace bool) any {
	if c.Max < 1 || c.Max > mq.MaxBatch {
		return mq.ErrTooMany
	}
	if c.Lease < 0 || c.Lease > 12*time.Hour {
		return mq.ErrBadOption
	}
	if m.gatewayEnded(c.Consumer) {
		return mq.ErrUnknownGateway
	}
	m.use(q)
	lease := c.Lease
	if lease == 0 {
		lease = q.options.Lease
	}
	received := mq.Received{Now: m.now}
	remove := c.Remove || q.options.Contract == mq.AtMostOnce
	if !remove {
		received.Lease = lease
	}
	if q.options.SingleActive && len(q.subscriptions) > 0 && gatewayOf(q.subscriptions[0].consumer) != gatewayOf(c.Consumer) {
		return received
	}
	for hasSpace && len(received.Deliveries) < c.Max {
		msg := q.head()
		if msg == nil {
			break
		}
		msg.deliveries++
		q.counters.Delivered++
		if msg.deliveries > 1 {
			q.counters.Redelivered++
		}
		received.Deliveries = append(received.Deliveries, mq.Delivery{
			Lease:     mq.Lease{Message: msg.pos, Attempt: msg.deliveries},
			Published: msg.published, Key: msg.key, Body: []byte(msg.body), Death: msg.death,
			Exchange: msg.exchange, Deaths: msg.deaths,
		})
		if msg.properties != "" {
			received.Deliveries[len(received.Deliveries)-1].Properties = []byte(msg.properties)
		}
		if remove {
			q.remove(msg)
			if q.options.Contract != mq.AtMostOnce {
				q.counters.Acknowledged++
			}
		} else {
			msg.held = true
			msg.consumer = c.Consumer
			msg.since = m.now
			msg.deadline = m.now + lease
		}
		m.trim(q)
	}
	return received
}

func (m *Machine) settle(q *queue, by mq.ConsumerID, leases []mq.Lease, inTime func(*message) bool, do func(*message)) any {
	if len(leases) == 0 || len(leases) > mq.MaxBatch {
		return mq.ErrTooMany
	}
	var messages []*message
	for _, l := range leases {
		msg, rejection := q.holds(by, l)
		if rejection == nil && slices.Contains(messages, msg) {
			rejection = mq.ErrSettled
		}
		if rejection == nil && !inTime(msg) {
			rejection = mq.ErrBadOption
		}
		if rejection != nil {
			return rejection
		}
		messages = append(messages, msg)
	}
	for _, msg := range messages {
		do(msg)
	}
	return nil
}

func always(*message) bool { return true }

func (m *Machine) extend(q *queue, c mq.Extend) any {
	inTime := func(msg *message) bool { return m.now+c.Timeout <= msg.since+12*time.Hour }
	rejection := m.settle(q, c.Consumer, c.Leases, inTime, func(msg *message) { msg.deadline = m.now + c.Timeout })
	if rejection != nil {
		return rejection
	}
	m.expireQueue(q)
	return mq.Extended{Now: m.now}
}

func (q *queue) holds(by mq.ConsumerID, l mq.Lease) (*message, any) {
	if q.options.Contract == mq.AtMostOnce {
		return nil, mq.ErrNoLeases
	}
	if l.Attempt == 0 || l.Message >= q.next {
		return nil, mq.ErrUnknownLease
	}
	for _, msg := range q.messages {
		if msg.pos > l.Message {
			break
		}
		if msg.pos != l.Message {
			continue
		}
		switch {
		case l.Attempt > msg.deliveries:
			return nil, mq.ErrUnknownLease
		case !msg.held || l.Attempt != msg.deliveries:
			return nil, mq.ErrLeaseExpired
		case msg.consumer != by:
			return nil, mq.ErrNotHolder
		}
		return msg, nil
	}
	return nil, mq.ErrSettled
}
