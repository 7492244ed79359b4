package vr

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

const (
	tick       node.Timer = 0
	tickLength            = 25 * time.Millisecond
	// minTimeoutTicks is the minimum number of ticks without a message from the primary before a
	// server joins a view change. To start a view change itself, the server waits for a random
	// number of additional ticks.
	minTimeoutTicks = 5
	// maxEntries is the maximum number of entries retransmitted in one message.
	maxEntries = 256
)

// startsFile is the name of the file that stores the server's boot count.
const startsFile = "starts"

type status string

const (
	starting   status = "starting" // waiting for the new boot count to be synced
	normal     status = "normal"
	changing   status = "view change"
	recovering status = "recovering"
)

// Server is a Viewstamped Replication replica.
type Server struct {
	env      node.Env
	servers  []node.ID
	self     int // index of this server in servers
	executor *rsm.Executor

	status     status
	view       uint64
	lastNormal uint64 // latest view in which the status was normal
	log        []rsm.Request
	commit     int // number of committed entries, all of which have been applied
	starts     []int

	silent       int // ticks since hearing from the primary or, on the primary, from a majority
	timeoutTicks int
	suspects     bool   // whether the server suspects the primary and wants a view change
	proposed     uint64 // highest view that this server has proposed
	proposals    []*StartViewChange
	logs         []*DoViewChange
	responses    []*RecoveryResponse
	held         []int  // on the primary, the acknowledged log length of each server
	heard        []bool // on the primary, which servers have responded since the failure detector was reset
}

// New returns a server that applies committed commands to machine.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine) *Server {
	n := len(servers)
	return &Server{
		env: env, servers: servers, self: slices.Index(servers, env.ID()), executor: rsm.NewExecutor(env, machine),
		status: starting, starts: make([]int, n), proposals: make([]*StartViewChange, n), logs: make([]*DoViewChange, n),
		responses: make([]*RecoveryResponse, n), held: make([]int, n), heard: make([]bool, n),
	}
}

// Start implements node.Handler.
func (s *Server) Start() {
	disk := s.env.Disk()
	text, err := disk.Read(startsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.env.Exit(err)
		return
	}
	before, _ := strconv.Atoi(string(text)) // a missing file means zero
	s.starts[s.self] = before + 1
	if err := disk.Replace(startsFile, []byte(strconv.Itoa(before+1))); err != nil {
		s.env.Exit(err)
		return
	}
	disk.Sync()
}

// Synced implements node.Handler.
func (s *Server) Synced(_ node.Sync, err error) {
	if err != nil {
		s.env.Exit(err)
		return
	}
	s.status = recovering
	if s.starts[s.self] == 1 {
		s.status = normal
	}
	s.resetTimeout()
	s.Timeout(tick)
}

func (s *Server) majority() int             { return len(s.servers)/2 + 1 }
func (s *Server) primaryOf(view uint64) int { return int(view % uint64(len(s.servers))) }

// leads reports whether the server is the active primary.
func (s *Server) leads() bool {
	return s.status == normal && !s.suspects && s.primaryOf(s.view) == s.self
}

func (s *Server) send(to int, m node.Message) { s.env.Send(s.servers[to], m) }

func (s *Server) broadcast(m node.Message) {
	for i := range s.servers {
		if i != s.self {
			s.send(i, m)
		}
	}
}

// resetTimeout restarts the failure detector with a new random timeout. It is called whenever the
// server has evidence that the current view is working.
func (s *Server) resetTimeout() {
	s.silent = 0
	s.suspects = false
	s.timeoutTicks = minTimeoutTicks + s.env.Rand().IntN(2*minTimeoutTicks)
	clear(s.proposals)
	clear(s.heard)
}

// Timeout implements node.Handler. On each tick, it checks for a failed primary and retransmits any
// messages that may have been lost.
func (s *Server) Timeout(node.Timer) {
	s.env.SetTimer(tick, tickLength)
	if s.status == recovering {
		s.broadcast(Recovery{s.starts[s.self], s.proposed})
		return
	}
	if s.leads() && len(s.servers) == 1 {
		return
	}
	s.silent++
	if s.silent > s.timeoutTicks {
		s.silent = 0
		s.suspect(max(s.view+1, s.proposed))
	}
	switch {
	case s.suspects:
		s.propose()
	case s.status == changing:
		s.propose() // other servers may have missed the proposal
		s.sendLog()
	case s.leads():
		for i := range s.servers {
			if i != s.self {
				s.prepare(i, s.held[i], min(len(s.log), s.held[i]+maxEntries))
			}
		}
	}
}

// Receive implements node.Handler.
func (s *Server) Receive(sender node.ID, m node.Message) {
	if request, ok := m.(rsm.Request); ok {
		s.request(sender, request)
		return
	}
	from := slices.Index(s.servers, sender)
	switch m := m.(type) {
	case RecoveryResponse:
		s.recover(from, m)
		return
	}
	if s.status == starting || s.status == recovering {
		return
	}
	switch m := m.(type) {
	case Prepare:
		s.receivePrepare(from, m)
	case PrepareOK:
		s.receivePrepareOK(from, m)
	case GetState:
		if s.leads() {
			s.send(from, StartView{s.view, m.From, slices.Clip(s.log[m.From:]), s.commit})
		}
	case StartViewChange:
		s.receiveStartViewChange(from, m)
	case DoViewChange:
		s.collect(from, m)
	case StartView:
		s.startView(m)
	case Recovery:
		s.receiveRecovery(from, m)
	}
}

// request handles a client request.
func (s *Server) request(from node.ID, r rsm.Request) {
	switch {
	case s.status != normal || s.suspects:
		s.executor.Redirect(from, r, 0)
	case !s.leads():
		s.executor.Redirect(from, r, s.servers[s.primaryOf(s.view)])
	case s.executor.Admit(from, r):
		s.log = append(s.log, s.executor.Stamp(r, s.view))
		for i := range s.servers {
			if i != s.self {
				s.prepare(i, len(s.log)-1, len(s.log))
			}
		}
		s.advanceCommit()
	}
}

func (s *Server) prepare(to, from, until int) {
	s.send(to, Prepare{s.view, from, s.log[from:until:until], s.commit})
}

// receivePrepare handles new entries or a heartbeat from a primary.
func (s *Server) receivePrepare(from int, m Prepare) {
	if m.View < s.view {
		return
	}
	if m.View > s.view || s.status != normal {
		// Our log may diverge from the primary's after the last committed entry. Keep it until the
		// replacement arrives, because a view change may still need it.
		s.send(from, GetState{s.commit})
		return
	}
	s.resetTimeout()
	if have := len(s.log) - m.From; have >= 0 && have < len(m.Entries) {
		s.log = append(s.log, m.Entries[have:]...)
	}
	s.apply(min(m.Commit, len(s.log)))
	s.send(from, PrepareOK{s.view, len(s.log)})
}

// receivePrepareOK records a backup's acknowledgement and advances the commit index.
func (s *Server) receivePrepareOK(from int, m PrepareOK) {
	if m.View != s.view || !s.leads() {
		return
	}
	s.held[from], s.heard[from] = max(s.held[from], m.Held), true
	heard := 1
	for _, h := range s.heard {
		if h {
			heard++
		}
	}
	if heard >= s.majority() {
		s.resetTimeout()
	}
	s.advanceCommit()
}

// advanceCommit commits and applies the entries that a majority has stored.
func (s *Server) advanceCommit() {
	s.held[s.self] = len(s.log)
	held := slices.Sorted(slices.Values(s.held))
	s.apply(held[len(held)-s.majority()])
}

func (s *Server) apply(until int) {
	for s.commit < until {
		s.commit++
		s.executor.Apply(s.log[s.commit-1])
	}
}

// Leads implements node.Leader.
func (s *Server) Leads() (view uint64, leads bool) { return s.view, s.leads() }

// Status implements node.StatusReporter.
func (s *Server) Status() node.Status {
	r := node.Status{
		Role: node.FollowerRole, RoleName: string(s.status), Term: s.view + 1, TermName: fmt.Sprintf("view %d", s.view),
		First: 1, Last: uint64(len(s.log)), Committed: uint64(s.commit), Applied: uint64(s.commit), Members: s.servers,
	}
	switch {
	case s.leads():
		r.Role, r.RoleName = node.LeaderRole, "primary"
	case s.status == normal:
		r.RoleName = "backup"
	}
	return r
}

// LogEntry implements node.LogReporter.
func (s *Server) LogEntry(index uint64) node.LogEntry {
	r := s.log[index-1]
	return node.LogEntry{Text: fmt.Sprintf("%d.%d", r.Client, r.Sequence), Command: string(r.Command)}
}

// TimerName implements node.TimerNamer.
func (s *Server) TimerName(node.Timer) string { return "tick" }

// String describes the server's state for reports.
func (s *Server) String() string {
	return fmt.Sprintf("%s in view %d, %d entries, %d committed", s.Status().RoleName, s.view, len(s.log), s.commit)
}
