package channel

import (
	"slices"

	"quorumlab/mq"
)

// deliver leases ready messages to the consumers that have credit, and reports whether it delivered
// any.
func (m *Machine) deliver() (delivered bool) {
	var done []string // names of the queues already handled
	for _, e := range m.endpoints {
		if name := e.consumer.Queue; m.canReceive(e) && !slices.Contains(done, name) {
			done = append(done, name)
			delivered = m.deliverFrom(name) || delivered
		}
	}
	return delivered
}

// canReceive reports whether e's consumer has credit and has been heard from recently.
func (m *Machine) canReceive(e *endpoint) bool {
	return e.consumer.Max > 0 && m.queue.Now()-e.lastHeard <= missedHeartbeats*m.heartbeat
}

// deliverFrom distributes a queue's ready messages among its consumers in round-robin order.
func (m *Machine) deliverFrom(queue string) (delivered bool) {
	for {
		next, consumers := m.nextConsumer(queue)
		if next == nil {
			return delivered
		}
		ready := m.ready(queue)
		if ready == 0 {
			return delivered
		}
		response, count := m.receive(next, max(1, ready/consumers))
		if count == 0 {
			return delivered // the Receive returned nothing; the consumer's next heartbeat will report any error
		}
		next.emit(0, response)
		delivered = true
	}
}

// ready returns the number of messages in a queue that are ready for delivery.
func (m *Machine) ready(queue string) int {
	query := mq.Statistics{Queue: queue}
	encoded, known := m.statsQueries[queue]
	if !known {
		encoded = mq.Encode(query)
		m.statsQueries[queue] = encoded
	}
	statistics, _ := query.Result(m.queue.Read(encoded))
	return int(statistics.Ready)
}

// nextConsumer returns the queue's least recently served consumer that can receive messages, and
// the total number of consumers that can.
func (m *Machine) nextConsumer(queue string) (next *endpoint, consumers int) {
	for _, e := range m.endpoints {
		if e.consumer.Queue != queue || !m.canReceive(e) {
			continue
		}
		consumers++
		if next == nil || e.turn < next.turn {
			next = e
		}
	}
	return next, consumers
}

// receive leases up to limit messages to e's consumer and deducts them from its credit.
func (m *Machine) receive(e *endpoint, limit int) (response []byte, count int) {
	c := e.consumer
	c.Max = min(c.Max, limit)
	response = m.applyInner(encode(c))
	received, _ := c.Result(response)
	if len(received.Deliveries) == 0 {
		return response, 0
	}
	e.consumer.Max -= len(received.Deliveries)
	m.turns++
	e.turn = m.turns
	if m.replica.Leads() {
		m.replica.Leased(c.Queue, received)
	}
	return response, len(received.Deliveries)
}
