package experiment

import (
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// service records the commands that a cluster has committed.
type service struct {
	commands int           // applied by the most advanced server that has applied most
	last     time.Duration // time of the last one
	gap      time.Duration // longest time between two, since start
}

// start starts to measure gaps.
func (s *service) start(now time.Duration) { s.last, s.gap = now, 0 }

// longestGap returns the longest time without a new command, up to now.
func (s *service) longestGap(now time.Duration) time.Duration { return max(s.gap, now-s.last) }

// firstApplyRecorder is a state machine that records when it is the first of its cluster to apply a command.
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

// openLoopClient is a client that makes a server the leader. Then it sends new commands to all servers,
// without waiting for answers. The leader accepts them.
type openLoopClient struct {
	silentMachine
	env      node.Env
	servers  []node.ID
	first    node.ID
	every    time.Duration
	pause    sim.Span // without requests
	requests int
}

// Start implements node.Handler.
func (c *openLoopClient) Start() {
	c.env.Send(c.first, raft.TimeoutNow{}) // Paxos ignores this message, and needs none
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

// termLog counts terms.
type termLog struct {
	highest uint64 // of any server
	changes int    // of highest
	led     uint64 // the highest term that was led
	elected int    // changes of led
}

// observe records the term of a server.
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
