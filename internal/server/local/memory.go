// Package local contains the components of package broker that do not need a network, disk or
// consensus protocol. This lets mqtest and the wire protocols use them without compiling those
// dependencies.
package local

import (
	"sync"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
)

// Memory is an unreplicated in-memory queue. Create it with [NewMemory].
type Memory struct {
	callbacks Callbacks
	watches   Watches
	started   time.Time

	mu      sync.Mutex
	machine *mq.Machine
	alarm   *time.Timer // fires at the next deadline, such as a lease expiry
}

// NewMemory returns an empty queue.
func NewMemory() *Memory {
	m := &Memory{machine: mq.New(), started: time.Now()}
	m.machine.Notify(func(queue string) { m.watches.Notify(queue, &m.callbacks) })
	m.alarm = time.AfterFunc(time.Hour, m.tick)
	m.alarm.Stop()
	return m
}

// Do applies a command and passes the response to done. The error is always nil.
func (m *Memory) Do(c mq.Command, done func(answer []byte, err error)) {
	command := mq.Encode(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	answer := m.apply(command)
	m.callbacks.Add(func() { done(answer, nil) })
}

// Watch calls ready whenever new messages may be available in the queue, until stop is called.
func (m *Memory) Watch(queue string, ready func()) (stop func()) {
	return m.watches.Add(queue, ready)
}

func (m *Memory) apply(command []byte) (answer []byte) {
	answer = m.machine.Apply(m.machine.Stamp(command, 1, time.Since(m.started)))
	if due, ok := m.machine.Due(); ok {
		m.alarm.Reset(due - m.machine.Now())
	}
	return answer
}

// TimePasses is a no-op command. Like any other command, it advances the state machine's clock.
var TimePasses = mq.DescribeProducer{}

// tick advances the state machine's clock to the current time, which processes any expired
// deadlines.
func (m *Memory) tick() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apply(mq.Encode(TimePasses))
}

// Inspect calls read with the state machine, which read must not modify or retain. The error is
// always nil.
func (m *Memory) Inspect(read func(*mq.Machine, Status)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	read(m.machine, Status{ID: 1, Leader: 1, Members: []node.ID{1}, Running: []node.ID{1}})
	return nil
}

// Advance moves the queue's clock forward by d. Deadlines within that interval are processed in
// order, each at its scheduled time, so a message can expire in one queue and then again in its
// dead-letter queue.
func (m *Memory) Advance(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for d > 0 {
		m.apply(mq.Encode(TimePasses))
		step := d
		if due, ok := m.machine.Due(); ok {
			step = min(d, max(due-m.machine.Now(), 1))
		}
		m.started, d = m.started.Add(-step), d-step
	}
	m.apply(mq.Encode(TimePasses))
}

// Reached always returns true, because an in-memory queue has no peers and so supports every
// feature level.
func (m *Memory) Reached(upgrade.Level) bool { return true }
