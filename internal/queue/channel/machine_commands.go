package channel

import "quorumlab/mq"

// unknownTime is the time of an arrival before the queue has seen its timestamp.
const unknownTime = -1

// accept adds the commands of a frame to those that wait. It also brings the queue's time up to date.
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

// drain applies commands and delivers messages until nothing is left to do. A delivery may make room for
// a blocked publisher.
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

// applyNext answers the oldest command of a channel, unless that has to wait for room in a queue.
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
		e.waiting = e.waiting[:0] // the next command takes its memory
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

// handleHeartbeat shows a consumer with credit that its queue is empty, or gone. So the checks can
// tell that no message was withheld.
func (m *Machine) handleHeartbeat(e *endpoint) []byte {
	for m.deliver() { // a delivery may let the next message expire, and become a dead letter
	}
	if e.consumer.Max == 0 {
		return nil
	}
	response, _ := m.receive(e, e.consumer.Max)
	return response
}
