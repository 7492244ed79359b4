package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"quorumlab/node"
)

// A machine implements node.Env for its handler. The current handler call keeps running after it
// calls Exit, so the methods that send a message, write to disk, set a timer or record a note first
// check that the process is still up.

func (m *machine) ID() node.ID { return m.id }

func (m *machine) Now() time.Duration { return time.Duration(m.clockNow()) }

func (m *machine) Rand() *rand.Rand { return m.random }

func (m *machine) Send(to node.ID, message node.Message) {
	w := m.world
	peer := w.machine(to)
	if peer == nil { // panic here, where the faulty handler is on the stack
		panic(fmt.Sprintf("%s sent a message to machine %d, which does not exist", Name(m.id), to))
	}
	switch l := m.links[peer.index]; {
	case !m.up:
	case w.config.Strict || m.cost > 0:
		m.sendLater(l, message)
	default:
		w.send(l, message, 0)
	}
}

// sendLater queues a message until the CPU time of the current handler call has elapsed, or sends
// it immediately if the call costs nothing. In strict mode, it first hashes the message.
func (m *machine) sendLater(l *link, message node.Message) {
	seal := uint32(0)
	if m.world.config.Strict {
		seal = m.world.seal(message)
	}
	if m.cost > 0 {
		m.outbox = append(m.outbox, outgoing{l, message, seal})
		return
	}
	m.world.send(l, message, seal)
}

func (m *machine) Disk() node.Disk { return &m.disk }

func (m *machine) Note(note any) {
	if !m.up {
		return
	}
	w := m.world
	if w.record(Noted, m.id, 0, 0) {
		w.publish(Event{Kind: Noted, Machine: m.id, Note: note})
	}
	if mark, ok := note.(node.Mark); ok {
		w.mark(m, mark)
	}
}

func (m *machine) Exit(reason error) {
	if !m.up {
		return
	}
	m.up = false
	w := m.world
	w.stats.Exits++
	if w.record(Exited, m.id, 0, 0) {
		w.publish(Event{Kind: Exited, Machine: m.id, Err: reason})
	}
}
