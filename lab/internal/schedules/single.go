package schedules

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// MessageLog records the messages of a run, so that each loss, delay or duplication can be
// expressed as an explicit single-message fault.
type MessageLog struct {
	typeOf   func(node.Message) string
	messages []*message // indexed by message ID minus 1
	routes   map[route][]*message
	crashed  map[node.ID]time.Duration // crash time of each machine that is currently down
	restarts sim.Schedule
}

// NewMessageLog returns an empty log. The typeOf function returns the name of a message's type, or
// "" if it is unknown.
func NewMessageLog(typeOf func(node.Message) string) *MessageLog {
	return &MessageLog{typeOf: typeOf, routes: make(map[route][]*message), crashed: make(map[node.ID]time.Duration)}
}

// route identifies the messages of one type on a network link. An empty type matches all messages
// on the link.
type route struct {
	from, to node.ID
	types    string
}

type message struct {
	route
	index     int // position among the messages on its route
	sent      time.Duration
	lost      bool            // dropped at random, rather than by a partition or crash
	dropped   time.Duration   // when the message or a duplicate was first dropped, or -1
	delays    []time.Duration // latency of each delivery
	copyFirst bool            // a duplicate was delivered first
}

// Observe implements sim.Observer.
func (l *MessageLog) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Sent:
		l.add(&message{route: route{e.Machine, e.Peer, l.typeOf(e.Message)}, sent: e.At, dropped: -1})
	case sim.Delivered:
		m := l.messages[e.MessageID-1]
		if len(m.delays) == 0 {
			m.copyFirst = e.Duplicate
		}
		m.delays = append(m.delays, max(e.At-m.sent, 1))
	case sim.Dropped:
		m := l.messages[e.MessageID-1]
		m.lost = m.lost || e.Reason != sim.Cut && e.Reason != sim.MachineDown
		if m.dropped < 0 {
			m.dropped = e.At
		}
	case sim.Crashed:
		l.crashed[e.Machine] = e.At + 1 // just after the message that triggered the crash
	case sim.Started:
		if at, down := l.crashed[e.Machine]; down {
			l.restarts = append(l.restarts, sim.Crash{Span: sim.Between(at, max(e.At, at+1)), Target: sim.Machine(e.Machine)})
			delete(l.crashed, e.Machine)
		}
	}
}

// Restarts returns a crash fault for each crash that began by the given time and was followed by a
// restart.
func (l *MessageLog) Restarts(until time.Duration) sim.Schedule {
	return slices.DeleteFunc(slices.Clone(l.restarts), BeginsAfter(until))
}

func (l *MessageLog) add(m *message) {
	l.messages = append(l.messages, m)
	m.index = len(l.routes[m.route])
	l.routes[m.route] = append(l.routes[m.route], m)
	if link := (route{from: m.from, to: m.to}); link != m.route {
		l.routes[link] = append(l.routes[link], m)
	}
}

// Faults returns a single-message fault for each message sent before until that was lost,
// duplicated or delayed.
func (l *MessageLog) Faults(until time.Duration, isLate func(delay time.Duration) bool) (faults sim.Schedule) {
	for _, m := range l.messages {
		if m.from == m.to || m.sent >= until {
			continue
		}
		add := func(is sim.Fate, after time.Duration) {
			f := l.selecting(m, until)
			f.Is = is
			f.After = sim.Duration(after)
			faults = append(faults, f)
		}
		if len(m.delays) == 0 {
			if m.lost || m.dropped < 0 || m.dropped > m.sent && isLate(m.dropped-m.sent) {
				add(sim.Lost, 0)
			}
			continue
		}
		if m.copyFirst || isLate(m.delays[0]) {
			add(sim.Late, m.delays[0])
		}
		for _, delay := range m.delays[1:] {
			add(sim.Repeated, delay)
		}
	}
	return faults
}

// leeway is how much a message's send time may shift in a shrunk run while still matching its
// fault.
const leeway = 10 * time.Millisecond

// selecting returns a fault that matches only the message m, and that ends no later than until.
func (l *MessageLog) selecting(m *message, until time.Duration) sim.OneMessage {
	earlier := l.routes[m.route][:m.index]
	start := max(m.sent-leeway, 0)
	if len(earlier) > 0 {
		start = max(start, (earlier[len(earlier)-1].sent+m.sent)/2)
	}
	start = start.Truncate(time.Millisecond)
	end := min((m.sent + leeway).Truncate(time.Millisecond), until)
	f := sim.OneMessage{Span: sim.Between(start, end), Types: m.types, From: sim.Machine(m.from), To: sim.Machine(m.to)}
	for i := len(earlier) - 1; i >= 0 && earlier[i].sent >= start; i-- {
		f.Nth = len(earlier) - i + 1
	}
	return f
}
