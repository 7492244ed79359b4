package synod

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
)

// world is a set of machines in which the test decides which messages are delivered, and when.
type world struct {
	t        *testing.T
	config   Config
	machines map[node.ID]*machine
	pending  []envelope // sent but not delivered
	checker  *Invariants
	trace    strings.Builder // the trace so far
}

// machine is the fake environment of one proposer, acceptor or learner.
type machine struct {
	world   *world
	id      node.ID
	handler node.Handler
	disk    fakedisk.Disk
	timer   bool // whether the timer is set
}

type envelope struct {
	from, to node.ID
	message  node.Message
}

// newWorld creates proposers 1 and 2, with the values red and blue, acceptors 3, 4 and 5, and
// learner 6. It starts every machine except the proposers.
func newWorld(t *testing.T) *world {
	s := &world{
		t:        t,
		machines: make(map[node.ID]*machine),
		config: Config{
			Proposers: []node.ID{1, 2},
			Acceptors: []node.ID{3, 4, 5},
			Learners:  []node.ID{6},
			Patience:  time.Second,
		},
	}
	s.checker = NewInvariants(s.config, "red", "blue")
	for id := node.ID(1); id <= 6; id++ {
		s.machines[id] = &machine{world: s, id: id}
	}
	for id := node.ID(3); id <= 6; id++ {
		s.start(id)
	}
	return s
}

// start boots or restarts a machine.
func (s *world) start(id node.ID) {
	p := s.machines[id]
	switch {
	case id == 1:
		p.handler = NewProposer(p, s.config, "red")
	case id == 2:
		p.handler = NewProposer(p, s.config, "blue")
	case id < 6:
		p.handler = NewAcceptor(p, s.config)
	default:
		p.handler = NewLearner(p, s.config)
	}
	p.call(p.handler.Start)
}

// call runs a handler method, completes its syncs and checks the invariants.
func (p *machine) call(method func()) {
	method()
	for p.disk.Syncs() > 0 {
		p.handler.Synced(p.disk.EndSync(nil), nil)
	}
	require.NoError(p.world.t, p.world.checker.Check(p.id, p.handler))
}

// say adds a line to the trace.
func (s *world) say(format string, arguments ...any) {
	fmt.Fprintf(&s.trace, format+"\n", arguments...)
}

// deliver delivers the pending messages from any machine in from to any machine in to, and adds
// them to the trace.
func (s *world) deliver(from, to []node.ID) {
	var line, names string
	tell := func() {
		if line != "" {
			s.say("  %s", strings.Replace(line, "*", strings.TrimSpace(names), 1))
		}
	}
	pending := s.pending
	s.pending = nil
	for _, l := range pending {
		if !slices.Contains(from, l.from) || !slices.Contains(to, l.to) {
			s.pending = append(s.pending, l)
			continue
		}
		next, who := fmt.Sprintf("* → %s  %v", name(l.to), l.message), l.from
		if len(from) == 1 {
			next, who = fmt.Sprintf("%s → *  %v", name(l.from), l.message), l.to
		}
		if next != line {
			tell()
			line, names = next, ""
		}
		names += name(who) + " "
		p := s.machines[l.to]
		p.call(func() { p.handler.Receive(l.from, l.message) })
	}
	tell()
}

// expire fires a timer, which must be set.
func (s *world) expire(id node.ID) {
	p := s.machines[id]
	require.True(s.t, p.timer)
	p.timer = false
	p.call(func() { p.handler.Timeout(AttemptTimer) })
}

// name returns a machine's role and number.
func name(id node.ID) string { return string("?PPAAAL"[id]) + fmt.Sprint(id) }

func (p *machine) ID() node.ID                        { return p.id }
func (p *machine) Now() time.Duration                 { return 0 }
func (p *machine) Rand() *rand.Rand                   { return rand.New(rand.NewPCG(1, 1)) }
func (p *machine) SetTimer(node.Timer, time.Duration) { p.timer = true }
func (p *machine) StopTimer(node.Timer)               { p.timer = false }
func (p *machine) Disk() node.Disk                    { return &p.disk }
func (p *machine) Note(any)                           {}
func (p *machine) Exit(reason error)                  { require.NoError(p.world.t, reason) }
func (p *machine) Send(to node.ID, m node.Message) {
	require.NoError(p.world.t, p.world.checker.Sent(p.id, m))
	p.world.pending = append(p.world.pending, envelope{p.id, to, m})
}
