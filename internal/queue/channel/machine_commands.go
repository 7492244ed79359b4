package channel

import "quorumlab/mq"

// unknownTime is a placeholder for a command's arrival time, used until the queue has processed the
// frame's timestamp.
const unknownTime = -1

// accept buffers the commands in a client's frame by sequence number until they can be applied, and
// advances the queue's clock to the frame's timestamp.
func (m *Machine) accept(e *endpoint, f frame) {
	for i, c := range f.commands {
		number := f.first + uint64(i)
		if number < e.accepted {
			continue
		}
		index := int(number - e.applied)
		for len(e.waiting) <= index {
			e.waiting = append(e.waiting, arrival{})
		}
		e.waiting[index] = arrival{c, unknownTime}
	}
	for e.accepted-e.applied < uint64(len(e.waiting)) && e.waiting[e.accepted-e.applied].action != missing {
		e.accepted++
	}
	if e.applied == e.accepted || e.waiting[0].action > applyBlocking {
		m.applyInner(tick)
	} else {
		m.applyNext(e)
	}
	e.lastHeard = m.queue.Now()
	for i := range f.commands {
		if number := f.first + uint64(i); number >= e.applied && e.waiting[number-e.applied].at == unknownTime {
			e.waiting[number-e.applied].at = e.lastHeard
		}
	}
}

// drain applies waiting commands and delivers messages until no more progress is possible. It loops
// because a delivery may free up space for a blocked publisher.
func (m *Machine) drain() {
	for more := true; more; {
		for _, e := range m.endpoints {
			for e.applied < e.accepted && m.applyNext(e) {
			}
		}
		more = m.deliver()
	}
	m.pushRecords()
}

// applyNext applies the oldest waiting command on a channel and emits its response. It returns
// false if the command is blocked by a full queue.
func (m *Machine) applyNext(e *endpoint) bool {
	next := e.waiting[0]
	var response []byte
	switch next.action {
	case grant:
		e.addCredit(next.encoded)
	case follow:
		if c, ok := decode(next.encoded).(mq.Fetch); ok {
			e.cursors.extend(c)
		}
	case unfollow:
		e.cursors = nil
	case heartbeat:
		response = m.handleHeartbeat(e)
	default:
		response = m.applyInner(next.encoded)
	}
	if next.action == applyBlocking && len(response) > 0 && mq.Code(response[0]) == mq.ErrQueueFull {
		e.blocked = e.accepted
		return false
	}
	if len(e.waiting) == 1 {
		e.waiting = e.waiting[:0] // reuse the backing array for the next command
	} else {
		e.waiting = e.waiting[1:]
	}
	e.applied++
	e.emit(e.applied, response)
	if e.applied <= e.blocked && next.at != unknownTime && m.replica.Leads() {
		m.replica.Blocked(decode(next.encoded), m.queue.Now()-next.at)
	}
	return true
}

func (e *endpoint) addCredit(encoded []byte) {
	if granted, ok := decode(encoded).(mq.Receive); ok {
		granted.Max += e.consumer.Max
		e.consumer = granted
	}
}

// handleHeartbeat performs a Receive on behalf of a consumer that has credit, which shows the
// consumer that its queue is empty or has been deleted. This lets the checkers verify that no
// message was withheld.
func (m *Machine) handleHeartbeat(e *endpoint) []byte {
	// repeat, because a delivery may uncover an expired message, which is dead-lettered and may be
	// deliverable from another queue
	for m.deliver() {
	}
	if e.consumer.Max == 0 {
		return nil
	}
	response, _ := m.receive(e, e.consumer.Max)
	return response
}
