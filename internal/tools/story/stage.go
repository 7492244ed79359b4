package story

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// stage is a scripted simulation for a case study. It records notable events in a timeline.
type stage struct {
	World          *sim.World
	outcome        Outcome
	scriptedClient *scriptedClient
	events         []sim.Event // trace for the space-time diagram in Outcome.Account
}

// never is a timeout too long to expire in any case study.
const never = 1000 * time.Hour

// newStage returns a simulation with a constant network latency of 1 ms.
func newStage(seed uint64) *stage {
	s := &stage{World: sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})}
	s.World.Observe(sim.ObserverFunc(s.note), sim.Noted, sim.Crashed, sim.FaultBegan, sim.FaultEnded)
	s.World.Observe(sim.ObserverFunc(func(e *sim.Event) { s.events = append(s.events, *e) }), sim.Sent, sim.Delivered, sim.Dropped, sim.Noted, sim.Crashed)
	return s
}

// note adds an entry to the case study's timeline if e is a note from a server, a crash, or the
// start or end of a fault.
func (s *stage) note(e *sim.Event) {
	switch e.Kind {
	case sim.Noted:
		if what, ok := describeNote(e); ok {
			s.addScene("%s", what)
		}
	case sim.Crashed:
		s.addScene("%s crashes", sim.Name(e.Machine))
	case sim.FaultBegan:
		s.addScene("fault begins: %v", e.Note)
	case sim.FaultEnded:
		s.addScene("fault ends: %v", e.Note)
	}
}

// describeNote returns the timeline text for a server's note. It returns false for coverage points,
// which are not shown.
func describeNote(e *sim.Event) (what string, ok bool) {
	name := sim.Name(e.Machine)
	switch n := e.Note.(type) {
	case node.Mark:
		return "", false
	case raft.SteppedDown:
		if n.Term == n.For {
			return fmt.Sprintf("%s stepped down from %v to follower in term %d", name, n.Role, n.Term), true
		}
	case paxos.Preempted:
		if n.By < n.Ballot {
			return fmt.Sprintf("%s abandoned ballot %v, because the leader of ballot %v is still active", name, n.Ballot, n.By), true
		}
	}
	return fmt.Sprintf("%s %v", name, e.Note), true
}

// addScene appends an entry to the case study's timeline at the current virtual time.
func (s *stage) addScene(format string, arguments ...any) {
	s.outcome.Scenes = append(s.outcome.Scenes, Scene{s.World.Now(), fmt.Sprintf(format, arguments...)})
}

// addScript adds a client that sends each of the messages at its scheduled time.
func (s *stage) addScript(script ...scriptedMessage) {
	s.scriptedClient = &scriptedClient{stage: s, script: script}
	s.World.AddClient(func(env node.Env) node.Handler { s.scriptedClient.env = env; return s.scriptedClient })
}

// scriptedMessage is a message to send to a server at a fixed time.
type scriptedMessage struct {
	at          time.Duration
	to          node.ID
	message     node.Message
	description string // text to show in the timeline
}

// startElection returns a message that makes a server start an election immediately, as if its
// election timeout had expired.
func startElection(at time.Duration, to node.ID, term raft.Term) scriptedMessage {
	return scriptedMessage{at, to, raft.TimeoutNow{Term: term}, sim.Name(to) + "'s election timeout expires"}
}

// change returns a membership change request for the given server.
func change(at time.Duration, to node.ID, id uint64, members ...node.ID) scriptedMessage {
	var names []string
	for _, m := range members {
		names = append(names, sim.Name(m))
	}
	return scriptedMessage{at, to, rsm.ChangeMembership{ID: id, Servers: members}, fmt.Sprintf("%s is asked to change the membership to %s", sim.Name(to), strings.Join(names, " "))}
}

// scriptedClient sends a fixed sequence of messages, each at its scheduled time.
type scriptedClient struct {
	stage   *stage
	env     node.Env
	script  []scriptedMessage
	replies []rsm.AdminReply
}

// Start implements node.Handler.
func (c *scriptedClient) Start() { c.env.SetTimer(0, c.script[0].at) }

// Timeout implements node.Handler by sending the next message in the script.
func (c *scriptedClient) Timeout(node.Timer) {
	next := c.script[0]
	c.stage.addScene("%s", next.description)
	c.env.Send(next.to, next.message)
	c.script = c.script[1:]
	if len(c.script) > 0 {
		c.env.SetTimer(0, c.script[0].at-next.at)
	}
}

// Receive implements node.Handler.
func (c *scriptedClient) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(rsm.AdminReply); ok {
		c.replies = append(c.replies, reply)
		what := reply.Status.String()
		if reply.Reason != "" {
			what += ", because " + reply.Reason
		}
		c.stage.addScene("%s responds: %s", sim.Name(from), what)
	}
}

// Synced implements node.Handler.
func (*scriptedClient) Synced(node.Sync, error) {}

// checkInvariants arranges for the Raft safety invariants to be checked after every event.
func (s *stage) checkInvariants() {
	invariants := raft.NewInvariants()
	s.World.Watch(func(id node.ID, h node.Handler) error {
		if server, ok := h.(*raft.Server); ok {
			return invariants.Check(id, server)
		}
		return nil
	})
}

// finish runs the simulation until the given time and stores a space-time diagram of all messages
// in the outcome.
func (s *stage) finish(until time.Duration) error {
	err := s.World.Run(until)
	s.outcome.Account = lab.SpaceTime(s.events)
	return err
}
