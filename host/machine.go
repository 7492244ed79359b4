package host

import (
	"cmp"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"quorumlab/node"
)

// machine runs a handler, and is its node.Env.
//
// It has no goroutine that makes all calls. A goroutine that has an event for an idle handler calls
// it. So a message is handled on the goroutine that has read it, and its answer is written
// there too. This saves most of the switches between goroutines, which cost more than the
// protocols themselves.
type machine struct {
	id         node.ID
	handler    node.Handler
	gatekeeper gatekeeper // the handler, or nil
	inbox      *inbox
	disk       *disk
	network    *network
	log        *slog.Logger
	random     *rand.Rand
	booted     time.Time
	wake       chan struct{} // has an element if run has something to do

	calling sync.Mutex // held during the calls of the handler; protects the fields below
	events  []event
	timers  []timer
	alarm   *time.Timer   // wakes run
	alarmAt time.Duration // never if the alarm is off
	ended   bool          // there are no more calls
	exited  bool          // because the handler wants that
	reason  error         // why
}

// follower is implemented by handlers that must not take a slow leader for a dead one. Heartbeats are
// late if a long message is before them, if the leader's handler is in a long call, or if this one is,
// because its goroutine may be the one that reads them.
type follower interface {
	// Alive is called while a long message of a peer arrives, or the peer's handler is busy.
	Alive(peer node.ID)
	// LeaderTimer returns the timer that stands still during long calls of this handler.
	LeaderTimer() node.Timer
}

// longCall is the time from which calls of the handler are long.
const longCall = 50 * time.Millisecond

// timer is one of the handler's timers.
type timer struct {
	armed      bool
	waiting    bool // it has expired, and its event is in the inbox
	deadline   time.Duration
	generation uint64 // number of times that it was set. The events of earlier settings are ignored
}

// never is later than any deadline.
const never time.Duration = 1<<63 - 1

// run calls the handler when a timer expires, and whenever the others leave events to it. It
// returns when the handler has exited or is stopped. The caller holds calling.
func (m *machine) run(stop <-chan struct{}) {
	m.alarm, m.alarmAt = time.NewTimer(never), never
	defer m.alarm.Stop()
	m.handler.Start()
	m.settle()
	m.calling.Unlock()
	for {
		m.work()
		stopped := false
		select {
		case <-stop:
			stopped = true
		case <-m.alarm.C:
		case <-m.wake:
		}
		m.calling.Lock()
		if stopped {
			m.ended = true
		} else {
			m.alarmAt = never // it may have rung
			m.settle()
			m.handle()
		}
		ended := m.ended
		m.calling.Unlock()
		if ended {
			return
		}
	}
}

// maxRounds is how often work takes events from the inbox before it leaves the rest to run.
// Its caller has other things to do, such as reading a connection.
const maxRounds = 4

// work handles the waiting events. If another goroutine is calling the handler, that one does
// it.
func (m *machine) work() {
	for round := 0; !m.inbox.empty() && m.calling.TryLock(); round++ {
		if round == maxRounds || m.ended {
			m.calling.Unlock()
			m.wakeRun()
			return
		}
		m.handle()
		m.calling.Unlock()
	}
}

func (m *machine) wakeRun() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// handle calls the handler with the events that are waiting now.
func (m *machine) handle() {
	if m.ended {
		return
	}
	began := m.Now()
	m.network.calls.Add(1)
	m.events = m.inbox.take(m.events)
	for i := range m.events {
		m.call(&m.events[i])
		if m.exited {
			break
		}
	}
	m.network.calls.Add(1)
	if took := m.Now() - began; took > longCall {
		if h, ok := m.handler.(follower); ok && int(h.LeaderTimer()) < len(m.timers) {
			m.timers[h.LeaderTimer()].deadline += took
		}
	}
	m.settle()
}

// settle does what has to follow after calls of the handler.
func (m *machine) settle() {
	m.network.flush()
	if m.disk != nil {
		m.disk.begin() // after the messages, because the peers still have to start their own syncs
	}
	if m.exited {
		m.ended = true
		m.wakeRun()
		return
	}
	if next := m.expire(); next != m.alarmAt { // also if it is later: ringing in vain costs more
		m.alarmAt = next
		m.alarm.Reset(next - m.Now())
	}
}

// expire puts the timers that are due into the inbox, and returns the next deadline.
func (m *machine) expire() (next time.Duration) {
	now := m.Now()
	next = never
	var due []node.Timer
	for name := range m.timers {
		t := &m.timers[name]
		switch {
		case !t.armed || t.waiting:
		case t.deadline <= now:
			due = append(due, node.Timer(name))
		default:
			next = min(next, t.deadline)
		}
	}
	slices.SortStableFunc(due, func(a, b node.Timer) int { return cmp.Compare(m.timers[a].deadline, m.timers[b].deadline) })
	for _, name := range due {
		m.enqueue(name)
	}
	return next
}

func (m *machine) enqueue(name node.Timer) {
	t := &m.timers[name]
	t.waiting = true
	m.inbox.put(event{kind: expired, timer: name, generation: t.generation})
}

func (m *machine) call(e *event) {
	switch e.kind {
	case received:
		if _, greets := e.message.(greeting); m.admits(e) && !greets {
			m.handler.Receive(e.from, e.message)
		}
	case synced:
		m.handler.Synced(e.sync, e.err)
	case disconnected:
		if h, ok := m.handler.(node.DisconnectHandler); ok && m.admits(e) {
			h.Disconnected(e.from)
		}
	case alive:
		if h, ok := m.handler.(follower); ok && m.admits(e) {
			h.Alive(e.from)
		}
	case invoked:
		e.do(m.handler)
	case expired:
		if t := &m.timers[e.timer]; t.armed && t.generation == e.generation {
			t.armed = false
			m.handler.Timeout(e.timer)
		}
	}
}

func (m *machine) ID() node.ID { return m.id }

func (m *machine) Now() time.Duration { return time.Since(m.booted) }

func (m *machine) Rand() *rand.Rand { return m.random }

func (m *machine) Disk() node.Disk { return m.disk }

func (m *machine) Send(to node.ID, message node.Message) {
	switch {
	case m.exited:
	case to == m.id:
		m.inbox.put(event{kind: received, from: to, message: message})
	default:
		m.network.send(to, message)
	}
}

func (m *machine) SetTimer(name node.Timer, after time.Duration) {
	for int(name) >= len(m.timers) {
		m.timers = append(m.timers, timer{})
	}
	t := &m.timers[name]
	now := m.Now()
	*t = timer{armed: true, generation: t.generation + 1, deadline: now + min(max(after, 0), never-now)}
	if after <= 0 {
		m.enqueue(name)
	}
}

func (m *machine) StopTimer(name node.Timer) {
	if int(name) < len(m.timers) {
		m.timers[name].armed = false
	}
}

func (m *machine) Note(event any) { m.log.Debug("note", "event", event) }

func (m *machine) Exit(reason error) {
	if !m.exited {
		m.exited, m.reason = true, reason
		if m.disk != nil {
			m.disk.exited = true
		}
	}
}
