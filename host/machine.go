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

// machine runs a handler and implements node.Env for it.
//
// There is no dedicated goroutine for handler calls. Instead, whichever goroutine produces an event
// calls the handler if it is idle. A message is therefore handled, and its reply written, on the
// goroutine that read it. This avoids most goroutine switches, which cost more than the protocols
// themselves.
type machine struct {
	id         node.ID
	handler    node.Handler
	gatekeeper gatekeeper // the handler, if it implements gatekeeper
	inbox      *inbox
	disk       *disk
	network    *network
	log        *slog.Logger
	random     *rand.Rand
	booted     time.Time
	wake       chan struct{} // wakes the run loop

	calling sync.Mutex // held during handler calls; protects the fields below
	events  []event
	timers  []timer
	alarm   *time.Timer   // wakes the run loop at the next timer deadline
	alarmAt time.Duration // when alarm is set to fire, or never if it is not set
	ended   bool          // the handler will not be called again
	exited  bool          // the handler has called Exit
	reason  error         // the argument passed to Exit
}

// follower is implemented by handlers that must not mistake a slow leader for a failed one.
// Heartbeats can be delayed by a large message ahead of them, or by a long handler call on the
// leader. They can also be delayed by a long handler call on the follower, because that call may be
// running on the goroutine that reads them.
type follower interface {
	// Alive is called periodically while a large message from peer is arriving, or while peer's
	// handler is busy.
	Alive(peer node.ID)
	// LeaderTimer returns the timer that detects leader failure. Its deadline is extended by the
	// duration of any long call to this handler.
	LeaderTimer() node.Timer
}

// longCall is the duration above which a batch of handler calls is considered long.
const longCall = 50 * time.Millisecond

// timer is the state of one of the handler's timers.
type timer struct {
	armed      bool
	waiting    bool // the timer has expired, and its event is in the inbox
	deadline   time.Duration
	generation uint64 // incremented whenever the timer is set, so that stale events can be ignored
}

// never is later than any deadline.
const never time.Duration = 1<<63 - 1

// run starts the handler, and then calls it whenever a timer expires or another goroutine leaves
// events unhandled. It returns once the handler has exited or been stopped. The caller must hold
// m.calling, which run releases.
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
			m.alarmAt = never // the alarm may have fired, so force it to be reset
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

// maxRounds limits how many times in a row a goroutine drains the handler's event inbox before it
// leaves the remaining events to the run loop. That goroutine has other duties, such as reading
// from a connection.
const maxRounds = 4

// work handles the events in the inbox. If another goroutine is already calling the handler, work
// leaves the events to that goroutine.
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

// handle calls the handler for each event that is currently in the inbox.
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

// settle runs after a batch of handler calls. It flushes outgoing messages, starts requested syncs
// and resets the alarm.
func (m *machine) settle() {
	m.network.flush()
	if m.disk != nil {
		m.disk.begin() // send the messages first, so that the peers can start their own syncs sooner
	}
	if m.exited {
		m.ended = true
		m.wakeRun()
		return
	}
	// reset the alarm even if the deadline is later, because that is cheaper than a spurious
	// wake-up
	if next := m.expire(); next != m.alarmAt {
		m.alarmAt = next
		m.alarm.Reset(next - m.Now())
	}
}

// expire adds an event to the inbox for each timer that is due, and returns the next deadline.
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
