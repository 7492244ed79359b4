package mq

import "time"

// Notify sets a function that is called when a queue may have gained messages for a
// consumer: published ones, or ones that have come back. It is also called when the queue
// has been deleted, which the next Receive reveals, and when another consumer gets its
// messages (SingleActive). It is called during Apply, so it must not use the state machine.
// It is not part of the state.
func (m *Machine) Notify(onReady func(queue string)) { m.onReady = onReady }

// notify reports that a consumer should ask for messages.
func (m *Machine) notify(q *queue) {
	if m.onReady != nil {
		m.onReady(q.name)
	}
}

// Due returns the time of the state machine at which something expires next, such as a
// lease or a message. It happens with the first command at or after that time, so a client
// has to send one. The time may be earlier than necessary. If nothing can expire, ok is
// false.
func (m *Machine) Due() (at time.Duration, ok bool) { return m.due, m.due != never }
