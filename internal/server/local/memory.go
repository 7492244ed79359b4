// Package local has the parts of package broker that need no network, disk or consensus protocol. So
// mqtest and the wire protocols can use them without compiling all that.
package local

import (
	"sync"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/node"
)

// Memory is a queue in memory, without replication. Create it with [NewMemory].
type Memory struct {
	callbacks Callbacks
	watches   Watches
	started   time.Time

	mu      sync.Mutex
	machine *mq.Machine
	alarm   *time.Timer // applies what is due, such as the ends of leases
}

// NewMemory returns an empty queue.
func NewMemory() *Memory {
	m := &Memory{machine: mq.New(), started: time.Now()}
	m.machine.Notify(func(queue string) { m.watches.Notify(queue, &m.callbacks) })
	m.alarm = time.AfterFunc(time.Hour, m.tick)
	m.alarm.Stop()
	return m
}

// Do applies a command and passes its answer to done. The error is always nil.
func (m *Memory) Do(c mq.Command, done func(answer []byte, err error)) {
	command := mq.Encode(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	answer := m.apply(command)
	m.callbacks.Add(func() { done(answer, nil) })
}

// Watch calls ready whenever the queue may have gained messages for a consumer, until stop
// is called.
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

// TimePasses is a command without effect. But like every command, it lets time pass.
var TimePasses = mq.DescribeProducer{}

// tick lets the time of the state machine advance to the next moment at which something
// expires.
func (m *Memory) tick() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apply(mq.Encode(TimePasses))
}

// Inspect calls read, which must not change or keep the machine. The error is always nil.
func (m *Memory) Inspect(read func(*mq.Machine, Status)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	read(m.machine, Status{ID: 1, Leader: 1, Members: []node.ID{1}, Running: []node.ID{1}})
	return nil
}

// Advance sets the queue's clock forward. What is due meanwhile happens at its own time, so a message
// can expire in one queue and then in the next.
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

// Upgraded returns true, because no server of an older release shares the queue.
func (m *Memory) Upgraded() bool { return true }

// Reached returns true, like Upgraded.
func (m *Memory) Reached(upgrade.Level) bool { return true }
