package mq

import "time"

// Notify sets a callback that is invoked when a queue may have messages to deliver, because they
// were published or requeued. It is also invoked when a queue is deleted, which the next Receive
// will report, and when the active consumer of a SingleActive queue changes. The callback runs
// during Apply, so it must not use the state machine. It is not part of the replicated state.
func (m *Machine) Notify(onReady func(queue string)) { m.onReady = onReady }

// notify invokes the Notify callback, if any, so that q's consumers poll for messages.
func (m *Machine) notify(q *queue) {
	if m.onReady != nil {
		m.onReady(q.name)
	}
}

// Due returns the state machine time at which the next lease, message or other object expires.
// Expiry is processed by the first command at or after that time, so a client must send a command
// to trigger it. The result may be earlier than the actual expiry. If nothing can expire, ok is
// false.
func (m *Machine) Due() (at time.Duration, ok bool) { return m.due, m.due != never }
