package trace

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/worlds/fakemachine"
	"quorumlab/node"
)

// machine is a machine of a World, and the environment of its handler.
type machine struct {
	fakemachine.Machine
	world   *World
	create  node.Factory
	stored  uint64  // the end of its log when everything was last synced
	stopped *Server // its state before the command stop

	// What the handler has done in the current event.
	notes []any
	sent  []Message
}

func newMachine(w *World, id node.ID, create node.Factory) *machine {
	return &machine{Machine: fakemachine.New(id, new(time.Duration), rand.NewPCG(1, uint64(id))), world: w, create: create}
}

// Note implements node.Env.
func (m *machine) Note(event any) { m.notes = append(m.notes, event) }

// Send implements node.Env.
func (m *machine) Send(to node.ID, message node.Message) {
	if m.Exited != nil {
		return
	}
	if m.world.cluster.tally != nil {
		m.world.cluster.tally.Sent(m.ID(), message)
	}
	if m.world.cluster.Sent != nil {
		if err := m.world.cluster.Sent(m.ID(), message); err != nil {
			m.world.fail(err)
		}
	}
	m.sent = append(m.sent, Message{From: m.ID(), To: to, Message: message})
}

// downtime is how long a server is down before it restarts, and again until the next event.
// By then it no longer protects a leader that it heard before the crash.
const downtime = time.Hour

// boot starts the handler with what the disk holds.
func (m *machine) boot() {
	*m.Clock += downtime
	m.Handler, m.stopped = m.create(m), nil
	if lister, ok := m.Handler.(node.MessageLister); ok {
		m.world.types = lister.MessageTypes()
	}
	if reporter, ok := m.Handler.(node.LegendReporter); ok {
		m.world.legend = reporter.Legend()
	}
	m.event(false, func() { m.Handler.Start() })
	m.world.remind(m)
	*m.Clock += downtime
}

// maxCalls limits the calls of one event. A handler that needs more would never return
// to its inbox.
const maxCalls = 10_000

// event calls a method of the handler. It also completes all syncs, and lets the timers
// without a delay fire, also held ones if the event is a client's message. Then it reports
// what the handler has done.
func (m *machine) event(fromClient bool, method func()) {
	m.call(method)
	for calls := 0; m.Handler != nil; calls++ {
		due := slices.IndexFunc(m.Timers, func(a fakemachine.Timer) bool {
			return a.NoDelay && (fromClient || !slices.Contains(m.world.protocol.Held, a.ID))
		})
		switch {
		case calls == maxCalls:
			m.world.fail(fmt.Errorf("server %d makes no end of syncs and timers without a delay", m.ID()))
			m.Kill()
		case m.Storage.Syncs() > 0:
			m.call(m.EndSync)
			continue
		case due >= 0:
			m.call(func() { m.Fire(m.Timers[due].ID) })
			continue
		}
		break
	}
	m.noteStored()
	m.report()
}

// noteStored notes how much of the log is on the disk.
func (m *machine) noteStored() {
	if s, ok := m.Handler.(interface {
		node.StatusReporter
		node.InsightReporter
	}); ok && s.Insight().Synced {
		m.stored = s.Status().Last
	}
}

// call makes one call and checks the result. A handler that panics can't continue.
func (m *machine) call(method func()) {
	err := fakemachine.Recover(func() {
		method()
		if m.Exited == nil {
			m.world.check(m)
		}
	})
	if err != nil {
		m.world.fail(fmt.Errorf("server %d: %w", m.ID(), err))
	}
	if err != nil || m.Exited != nil {
		m.Kill()
	}
}

// report prints the notes and the messages to clients, and puts the others under way.
func (m *machine) report() {
	w := m.world
	for _, note := range m.notes {
		w.printLine("  S%d %s", m.ID(), noteText(note))
	}
	if m.Exited != nil {
		w.printLine("  S%d %v", m.ID(), m.Exited)
	}
	for _, message := range m.sent {
		w.send(message)
	}
	m.notes = nil
	m.sent = nil
	m.Exited = nil
}

// status returns the status of the handler, or the zero value if it has none or is down.
func (m *machine) status() node.Status {
	if reporter, ok := m.Handler.(node.StatusReporter); ok {
		return reporter.Status()
	}
	return node.Status{}
}
