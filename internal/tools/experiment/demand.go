package experiment

import (
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// service tracks a cluster's progress in committing commands.
type service struct {
	commands int           // number of commands applied by the most up-to-date server
	last     time.Duration // time at which the latest command was first applied
	gap      time.Duration // longest interval between commands since the call to start
}

// start resets the gap measurement.
func (s *service) start(now time.Duration) { s.last, s.gap = now, 0 }

// longestGap returns the longest interval in which no new command was applied, including the
// interval that ends now.
func (s *service) longestGap(now time.Duration) time.Duration { return max(s.gap, now-s.last) }

// firstApplyRecorder is a state machine that updates the cluster's progress whenever its server is
// the first to apply a command.
type firstApplyRecorder struct {
	emptyMachine
	service *service
	now     func() time.Duration
	applied int
}

// Apply implements rsm.StateMachine.
func (r *firstApplyRecorder) Apply([]byte) []byte {
	r.applied++
	if s := r.service; r.applied > s.commands {
		s.commands = r.applied
		s.gap = max(s.gap, r.now()-s.last)
		s.last = r.now()
	}
	return nil
}

// openLoopClient makes a server the leader and then broadcasts commands at a fixed rate, without
// waiting for responses. Whichever server is currently the leader accepts them.
type openLoopClient struct {
	silentMachine
	env      node.Env
	servers  []node.ID
	first    node.ID
	every    time.Duration
	pause    sim.Span // interval in which no requests are sent
	requests int
}

// Start implements node.Handler.
func (c *openLoopClient) Start() {
	c.env.Send(c.first, raft.TimeoutNow{}) // ignored by Paxos, where the first request triggers an election
	c.sendRequest(c.first)
	c.env.SetTimer(0, c.every)
}

// Timeout implements node.Handler.
func (c *openLoopClient) Timeout(node.Timer) {
	if start, end := c.pause.Window(); c.env.Now() < start || c.env.Now() >= end {
		c.sendRequest(c.servers...)
	}
	c.env.SetTimer(0, c.every)
}

func (c *openLoopClient) sendRequest(servers ...node.ID) {
	c.requests++
	request := node.Message(rsm.Request{Client: rsm.ClientID(c.requests), Sequence: 1, Command: []byte{1}})
	for _, id := range servers {
		c.env.Send(id, request)
	}
}

// termLog counts term changes and elections across a cluster.
type termLog struct {
	highest uint64 // highest term seen on any server
	changes int    // number of times that highest increased
	led     uint64 // highest term that had a leader
	elected int    // number of leaders elected
}

// observe updates the counts from a server's current term and role.
func (l *termLog) observe(h node.Handler) {
	leader, ok := h.(node.Leader)
	if !ok {
		return
	}
	term, leads := leader.Leads()
	if term > l.highest {
		l.highest = term
		l.changes++
	}
	if leads && term > l.led {
		l.led = term
		l.elected++
	}
}
