package schedulesearch

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/simulation/fakemachine"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// machine runs one server, and checks it after each call.
type machine struct {
	fakemachine.Machine
	world     *world
	server    server
	status    node.Status // as of the last call in which the server did not exit
	members   []node.ID   // the last members that the server reported
	hasNoted  bool        // whether the last call produced a note
	corrupted bool
	recovery

	// The current process has not responded to these requests.
	pending      []rsm.ClientID
	pendingAdmin []uint64 // IDs of membership changes, and zero for a transfer
}

// restart applies the faults, which must stop the process, and starts the server again.
func (m *machine) restart(faults ...func()) {
	if len(m.awaited) > 0 {
		return // the server has not recovered from a wiped disk
	}
	for _, fault := range faults {
		fault()
	}
	m.boot()
}

func (m *machine) boot() {
	if m.world.log != nil {
		m.world.log("    S%d starts", m.ID())
	}
	m.server = m.world.Cluster.newServer(m)
	m.Handler, m.Exited, m.pending, m.pendingAdmin = m.server, nil, nil, nil
	m.call(m.server.Start)
}

func (m *machine) fire(t node.Timer) {
	if m.world.log != nil {
		m.world.log("    S%d: the %s fires", m.ID(), m.TimerName(t))
	}
	m.call(func() { m.Fire(t) })
}

// call calls the handler and checks the result. It then fires any timer that has no delay.
func (m *machine) call(handler func()) {
	w := m.world
	if w.err != nil || m.Exited != nil {
		return
	}
	syncs := m.Storage.Started()
	m.hasNoted = false
	w.fail(fakemachine.Recover(handler))
	if m.Exited != nil && !m.corrupted { // a corrupt server may refuse to run
		w.fail(fmt.Errorf("server %d %w", m.ID(), m.Exited))
	}
	if w.err != nil || m.Exited != nil {
		return
	}
	w.fail(w.invariants(m.ID(), m.server))
	m.status = m.server.Status()
	if len(m.status.Members) > 0 {
		m.members = m.status.Members
	}
	term, _ := m.server.Leads()
	w.highestTerm = max(w.highestTerm, term)
	w.fail(w.clients.checkMembers(m.ID(), m.status))
	if m.status.Role == node.FollowerRole {
		m.pending = nil
	}
	for range m.Storage.Started() - syncs {
		w.queue = append(w.queue, envelope{to: m.ID()})
	}
	if m.hasNoted && m.leads() {
		m.repeatRequests()
	}
	if i := slices.IndexFunc(m.Timers, func(t fakemachine.Timer) bool { return t.NoDelay }); i >= 0 {
		m.fire(m.Timers[i].ID)
	}
}

// repeatRequests sends a leader the requests that must be harmless at any time.
func (m *machine) repeatRequests() {
	w := m.world
	s := w.current
	w.current.Retries, w.current.Polls = 0, false // the requests may cause notes too
	for id := s.Retries; id > 0 && id <= w.clients.requested; id++ {
		if servers, ok := w.clients.changes[id]; ok {
			w.requestChange(m, rsm.ChangeMembership{ID: id, Servers: servers})
		}
	}
	if s.Polls {
		w.request(m, true, 0)
	}
	w.current.Retries, w.current.Polls = s.Retries, s.Polls
}

// corruptSnapshot flips a bit in the snapshot, if there is one. Corruption in the log is left to the
// protocols' recovery tests, because it can be undetectable.
func (m *machine) corruptSnapshot() {
	names, _ := m.Storage.List()
	for _, name := range names {
		if !strings.HasSuffix(name, "-snapshot") {
			continue
		}
		if _, err := wal.ReadFile(&m.Storage, name); err == nil { // a second flip would repair the file
			m.Storage.Damage(name, 0)
			m.corrupted = true
		}
	}
}

// Note implements node.Env.
func (m *machine) Note(any) {
	m.hasNoted = true
	s := &m.world.current
	s.Notes--
	if s.Notes == 0 {
		s.Budget = 0
	}
}

// Send implements node.Env.
func (m *machine) Send(to node.ID, message node.Message) {
	w := m.world
	if to != client {
		w.queue = append(w.queue, envelope{from: m.ID(), to: to, message: message})
		return
	}
	if w.log != nil {
		w.log("    S%d -> client %v", m.ID(), message)
	}
	switch reply := message.(type) {
	case rsm.Reply:
		m.pending = slices.DeleteFunc(m.pending, func(id rsm.ClientID) bool { return id == reply.Client })
	case rsm.AdminReply:
		m.pendingAdmin = slices.DeleteFunc(m.pendingAdmin, func(id uint64) bool { return id == reply.ID })
	}
	w.fail(w.clients.receive(m.ID(), message))
}

func (m *machine) leads() bool {
	_, leads := m.server.Leads()
	return leads && m.Exited == nil
}

// isDamaged reports whether the server is running and in repair.
func (m *machine) isDamaged() bool { return m.Exited == nil && m.server.Damaged() }
