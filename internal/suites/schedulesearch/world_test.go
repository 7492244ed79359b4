package schedulesearch

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/simulation/fakemachine"
	"quorumlab/node"
	"quorumlab/rsm"
)

// schedule determines a run completely.
type schedule struct {
	Cluster cluster
	Steps   []step
}

// step starts one activity, and then delivers the resulting messages within a group of servers.
type step struct {
	ID     uint32 // identifies the step in shrunk schedules too, and selects the messages to skip
	Action action
	Server node.ID

	Wait   time.Duration         `json:",omitempty"` // time that passes before the action
	Timer  node.Timer            `json:",omitempty"` // for timeout
	Change *rsm.ChangeMembership `json:",omitempty"` // for change
	Target node.ID               `json:",omitempty"` // for transfer
	Origin uint32                `json:",omitempty"` // for resume: the ID of the step whose held messages to deliver, or zero for all
	Client rsm.ClientID          `json:",omitempty"` // for write: the client that retries, or zero for a new client
	Down   []node.ID             `json:",omitempty"` // for an ending: servers that stay down, if the cluster tolerates that

	Group  []node.ID // the servers that receive messages
	Budget int       // number of deliveries and syncs after which the step is interrupted
	Skip   uint32    `json:",omitempty"` // percentage of messages that are held even within the group
	Slow   node.ID   `json:",omitempty"` // a server whose syncs do not complete in this step
	Crash  bool      `json:",omitempty"` // whether Server crashes and restarts at the end

	Ticks     int    `json:",omitempty"` // number of timers that then fire within the group, earliest first
	Notes     int    `json:",omitempty"` // number of the servers' notes after which the step is interrupted
	Continues bool   `json:",omitempty"` // whether the step also delivers the messages that the previous step held
	Retries   uint64 `json:",omitempty"` // after each of its notes, a leader receives the changes from this ID on again
	Polls     bool   `json:",omitempty"` // after each of its notes, a leader receives a read
}

type action string

const (
	timeout  action = "timeout"
	write    action = "write"
	read     action = "read"
	change   action = "change"
	transfer action = "transfer"
	resume   action = "resume"
	corrupt  action = "corrupt" // crash the server, and corrupt its snapshot
	crash    action = "crash"
	kill     action = "kill" // restart the server without losing its unsynced writes
	wipe     action = "wipe" // erase the server's disk; see wipe_test.go

	// These actions end a schedule; see ending_test.go.
	serve action = "serve"
	idle  action = "idle"
	poll  action = "poll"
)

// envelope is a message in flight, or a pending sync of server to if message is nil.
type envelope struct {
	from, to node.ID
	message  node.Message
	origin   uint32 // the step that held the message
}

const client node.ID = 1001

// world runs a schedule. It stops at the first violation.
type world struct {
	schedule
	machines    []*machine
	clock       time.Duration
	current     step      // the step in progress, with its remaining budget
	skips       *rand.PCG // selects the messages that the current step skips
	queue       []envelope
	held        []envelope
	highestTerm uint64
	invariants  func(node.ID, server) error
	clients     clients
	coverage
	log func(format string, arguments ...any) // if not nil, receives each event
	err error
}

func newWorld(c cluster) *world {
	w := &world{schedule: schedule{Cluster: c}, invariants: c.newInvariants(), clients: newClients()}
	for id := node.ID(1); int(id) <= c.Machines; id++ {
		m := &machine{Machine: fakemachine.New(id, &w.clock, rand.NewPCG(1, uint64(id))), world: w, members: c.members()}
		w.machines = append(w.machines, m)
		m.boot()
	}
	return w
}

func (w *world) machine(id node.ID) *machine { return w.machines[id-1] }

func (w *world) ids() (all []node.ID) {
	for _, m := range w.machines {
		all = append(all, m.ID())
	}
	return all
}

// take runs one more step. In a shrunk schedule, a step may have no effect.
func (w *world) take(s step) {
	w.Steps = append(w.Steps, s)
	if w.log != nil {
		w.log("step %d: %s at S%d, reaching machines %v", len(w.Steps), s.Action, s.Server, s.Group)
	}
	w.clock += s.Wait
	w.current, w.skips = s, rand.NewPCG(uint64(s.ID), 1)
	for _, m := range w.machines {
		for _, id := range s.Group {
			m.hearFrom(w.machine(id))
		}
	}
	w.begin(s)
	if s.Continues && len(w.Steps) > 1 {
		w.release(func(e envelope) bool { return e.origin == w.Steps[len(w.Steps)-2].ID })
	}
	w.exchange()
	for i := 0; i < s.Ticks && w.current.Budget > 0; i++ {
		w.tick(math.MaxInt64)
	}
	if s.Crash {
		m := w.machine(s.Server)
		m.restart(m.Crash)
	}
	if w.log != nil {
		w.logServers()
	}
}

func (w *world) logServers() {
	for _, m := range w.machines {
		s := m.status
		w.log("  S%d: %s, %s, last %d, committed %d, members %v", m.ID(), s.RoleName, s.TermName, s.Last, s.Committed, s.Members)
	}
}

func (w *world) begin(s step) {
	m := w.machine(s.Server)
	switch s.Action {
	case timeout:
		if slices.ContainsFunc(m.Timers, func(t fakemachine.Timer) bool { return t.ID == s.Timer }) {
			m.fire(s.Timer)
		}
	case write, read:
		w.request(m, s.Action == read, s.Client)
	case change:
		w.requestChange(m, *s.Change)
	case transfer:
		m.pendingAdmin = append(m.pendingAdmin, 0)
		w.deliver(envelope{from: client, to: s.Server, message: rsm.TransferLeadership{To: s.Target}})
	case resume:
		w.release(func(e envelope) bool { return (e.origin == s.Origin || s.Origin == 0) && e.to == s.Server })
	case crash:
		m.restart(m.Crash)
	case kill:
		m.restart(m.Kill)
	case corrupt:
		m.restart(m.Crash, m.corruptSnapshot)
	case wipe:
		m.wipe()
	case serve, idle, poll:
		w.end(s)
	}
}

// request sends a new read or write, or repeats the earlier write of the client retries.
func (w *world) request(m *machine, readOnly bool, retries rsm.ClientID) {
	r := w.clients.request(readOnly)
	if _, isRead := w.clients.reads[retries]; retries != 0 && retries < r.Client && !isRead {
		r.Client = retries
	}
	m.pending = append(m.pending, r.Client)
	w.deliver(envelope{from: client, to: m.ID(), message: r})
}

func (w *world) requestChange(m *machine, c rsm.ChangeMembership) {
	w.clients.changes[c.ID], w.clients.requested = c.Servers, max(w.clients.requested, c.ID)
	isObsolete := slices.ContainsFunc(m.pendingAdmin, func(id uint64) bool { return id > c.ID })
	if !isObsolete { // a server may ignore a duplicate while it handles a later change
		m.pendingAdmin = append(m.pendingAdmin, c.ID)
	}
	w.deliver(envelope{from: client, to: m.ID(), message: c})
}

// release queues some of the held messages. They also stay held, because the network may duplicate them.
func (w *world) release(selects func(envelope) bool) {
	for _, e := range w.held {
		if selects(e) {
			w.queue = append(w.queue, e)
		}
	}
}

// tick fires the earliest timer within the group, and delivers the resulting messages. It reports
// whether any timer was due by the deadline.
func (w *world) tick(deadline time.Duration) bool {
	var next *machine
	var earliest fakemachine.Timer
	for _, id := range w.current.Group {
		m := w.machine(id)
		if m.Exited != nil {
			continue
		}
		for _, t := range m.Timers {
			if next == nil || t.Deadline < earliest.Deadline {
				next, earliest = m, t
			}
		}
	}
	if next == nil || earliest.Deadline > deadline {
		return false
	}
	next.fire(earliest.ID)
	w.exchange()
	return true
}

// exchange delivers messages and completes syncs in order, and holds all other messages.
func (w *world) exchange() {
	s := &w.current
	for _, id := range s.Group { // resume the syncs that earlier steps interrupted
		w.queue = append(w.queue, envelope{to: id})
	}
	for i := 0; i < len(w.queue); i++ {
		e := w.queue[i]
		reaches := s.Budget > 0 && slices.Contains(s.Group, e.to)
		switch m := w.machine(e.to); {
		case e.message == nil:
			if reaches && e.to != s.Slow && m.Storage.Syncs() > 0 {
				s.Budget--
				m.call(m.EndSync)
			}
		case reaches && uint32(w.skips.Uint64()%100) >= s.Skip:
			s.Budget--
			w.deliver(e)
		case e.origin == 0:
			e.origin = s.ID
			w.held = append(w.held, e)
		}
	}
	w.queue = w.queue[:0]
}

func (w *world) deliver(e envelope) {
	m := w.machine(e.to)
	m.call(func() {
		if w.log != nil {
			w.log("    %s -> S%d %v", nameOf(e.from), e.to, e.message)
		}
		m.server.Receive(e.from, e.message)
	})
}

func nameOf(id node.ID) string {
	if id == client {
		return "client"
	}
	return fmt.Sprintf("S%d", id)
}

func (w *world) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}
