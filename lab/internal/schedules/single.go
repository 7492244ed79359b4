package schedules

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// MessageLog observes a run, and describes what has happened to its messages as faults of single messages.
type MessageLog struct {
	typeOf   func(node.Message) string
	messages []*message // by their number, from 1 on
	routes   map[route][]*message
	crashed  map[node.ID]time.Duration // when, for machines that are down
	restarts sim.Schedule
}

// NewMessageLog returns an empty log. The function names the type of a message, or returns nothing.
func NewMessageLog(typeOf func(node.Message) string) *MessageLog {
	return &MessageLog{typeOf: typeOf, routes: make(map[route][]*message), crashed: make(map[node.ID]time.Duration)}
}

// route selects the messages of one type on a link. Without a type, it selects all.
type route struct {
	from, to node.ID
	types    string
}

type message struct {
	route
	index     int // on its route
	sent      time.Duration
	lost      bool            // by chance, and not by a partition or a crash
	dropped   time.Duration   // when it, or a copy, was first dropped for any reason; or -1
	delays    []time.Duration // of each delivery
	copyFirst bool            // the first delivery was that of a copy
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
		l.crashed[e.Machine] = e.At + 1 // after the message that has caused it
	case sim.Started:
		if at, down := l.crashed[e.Machine]; down {
			l.restarts = append(l.restarts, sim.Crash{Span: sim.Between(at, max(e.At, at+1)), Target: sim.Machine(e.Machine)})
			delete(l.crashed, e.Machine)
		}
	}
}

// Restarts returns a fault for each crash up to a time after which the machine has started again.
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

// Faults returns a fault for each message that was lost, repeated or late, if it was sent before a time.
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

// leeway is how much earlier or later a message may be sent in a smaller run, and still be selected.
const leeway = 10 * time.Millisecond

// selecting returns a fault that selects a message, and ends by a time.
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
