package schedulesearch

import (
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// generator chooses each step after the previous one has run, so that most steps have an effect.
type generator struct {
	*world
	r     *rand.Rand
	group []node.ID

	// These probabilities differ between runs, because no single mix reaches every state.
	regroups, follows, isolates, heals, resumes, interrupts, stalls float64 // which messages arrive
	crashes, restarts, corrupts                                     float64
	waits, ticks, elects, reconfigures, replaces, retries           float64
	skip                                                            uint32
}

const (
	// unlimited is a budget that only an endless exchange of messages exhausts.
	unlimited = 300
	// leaderTimeout is long enough for any server to stop protecting its leader.
	leaderTimeout = 150 * time.Millisecond
)

// randomRun runs a random schedule and its endings, until they are complete or a check fails.
func randomRun(seed uint64, randomCluster func(*rand.Rand) cluster) *world {
	r := rand.New(rand.NewPCG(seed, 2))
	w := newWorld(randomCluster(r))
	g := generator{
		world:      w,
		r:          r,
		regroups:   pick(r, 0.1, 0.2, 0.4),
		resumes:    pick(r, 0.05, 0.15, 0.3),
		interrupts: pick(r, 0.1, 0.3, 0.6),
		crashes:    pick(r, 0, 0.1, 0.4),
		corrupts:   pick(r, 0, 0, 0.1),
		waits:      pick(r, 0, 0.1, 0.5),
		elects:     pick(r, 0.1, 0.2, 0.4),
		isolates:   pick(r, 0, 0.3, 0.7),
		ticks:      pick(r, 0, 0.1, 0.4),
		follows:    pick(r, 0, 0.3, 0.7),
		replaces:   pick(r, 0, 0.5, 1),
		retries:    pick(r, 0, 0.5, 1),
		restarts:   pick(r, 0, 0.05, 0.25),
		stalls:     pick(r, 0, 0.1, 0.5),
		heals:      pick(r, 0, 0, 0.15),
		skip:       pick[uint32](r, 0, 5, 15),
	}
	if w.Cluster.Machines > len(w.Cluster.members()) {
		g.reconfigures = pick(r, 0.1, 0.3, 0.5)
	}
	// A safety bug needs a long schedule. A stall is noticed only at the end, so it needs many short ones.
	for steps := pick(r, 8, 15, 30, 60); w.err == nil && steps > 0; steps-- {
		w.take(g.next())
	}
	down := g.chooseDown()
	for _, ending := range []action{pick(r, idle, poll), serve} {
		if w.err == nil {
			w.take(step{ID: uint32(len(w.Steps) + 1), Action: ending, Server: 1, Group: w.ids(), Down: down})
		}
	}
	return w
}

// chooseDown returns the servers that stay down after the schedule, in half of the runs.
func (g *generator) chooseDown() (down []node.ID) {
	if coin(g.r) {
		return nil
	}
	for _, i := range g.r.Perm(len(g.machines)) {
		if more := append(slices.Clip(down), node.ID(i+1)); g.tolerates(more) {
			down = more
		}
	}
	return down
}

func (g *generator) chance(p float64) bool { return g.r.Float64() < p }

func (g *generator) next() step {
	switch {
	case g.group == nil || g.chance(g.regroups):
		g.regroup(pick(g.r, g.machines...), nil)
	case g.chance(g.follows):
		g.regroup(g.machine(g.current.Server), append(slices.Clip(g.group), g.current.Server))
	}
	s := step{ID: uint32(len(g.Steps) + 1), Group: g.group, Budget: unlimited, Skip: g.skip}
	s.Continues = g.current.Budget == 0 && coin(g.r)
	if g.chance(g.ticks) {
		s.Ticks = 1 + g.r.IntN(4)
	}
	if g.chance(g.interrupts) {
		if coin(g.r) {
			s.Notes = 1 + g.r.IntN(6)
		} else {
			s.Budget = g.r.IntN(1 << g.r.IntN(6))
		}
		s.Crash = g.chance(g.crashes)
	}
	if g.chance(g.retries) {
		s.Retries, s.Polls = 1+g.r.Uint64N(g.clients.requested+1), coin(g.r)
	}
	if g.chance(g.stalls) {
		s.Slow = pick(g.r, g.group...)
	}
	leaders := slices.DeleteFunc(slices.Clone(g.group), func(id node.ID) bool { return !g.machine(id).leads() })
	switch {
	case len(g.held) > 0 && g.chance(g.resumes):
		g.chooseResume(&s)
	case g.chance(g.corrupts):
		s.Action, s.Server = corrupt, pick(g.r, g.group...)
		if g.Cluster.canRepair() && coin(g.r) {
			s.Action = wipe
		}
	case g.chance(g.restarts):
		s.Action, s.Server = pick(g.r, crash, crash, kill), pick(g.r, g.group...)
	case len(leaders) == 0 || g.chance(0.05):
		g.chooseTimeout(&s, pick(g.r, g.group...))
	case g.chance(g.elects):
		g.chooseCandidate(&s)
	default:
		g.chooseLeaderAction(&s, pick(g.r, leaders...))
	}
	// A timeout is isolated less often, because most runs need leaders.
	isolates := g.isolates
	if s.Action == timeout {
		isolates *= isolates
	}
	if s.Action != resume && g.chance(isolates) {
		s.Group, s.Ticks = []node.ID{s.Server}, 0
	} else if g.chance(g.heals) {
		s.Group = g.ids()
	}
	return s
}

// regroup chooses a bare majority of the members that a server knows, and some other machines. It
// includes the preferred machines where it can.
func (g *generator) regroup(by *machine, preferred []node.ID) {
	var first, rest []node.ID
	for _, i := range g.r.Perm(len(by.members)) {
		switch id := by.members[i]; {
		case id == by.ID() && slices.Contains(preferred, id):
			first = slices.Insert(first, 0, id)
		case slices.Contains(preferred, id):
			first = append(first, id)
		default:
			rest = append(rest, id)
		}
	}
	g.group = append(first, rest...)[:len(by.members)/2+1]
	for _, m := range g.machines {
		mustJoin := m == by && preferred != nil
		joins := mustJoin || coin(g.r)
		if joins && !slices.Contains(by.members, m.ID()) {
			g.group = append(g.group, m.ID())
		}
	}
	slices.Sort(g.group)
}

// chooseCandidate starts an election among the members that a follower knows, preferably without any leader.
func (g *generator) chooseCandidate(s *step) {
	var followers []node.ID
	for _, m := range g.machines {
		if !m.leads() && slices.Contains(m.members, m.ID()) {
			followers = append(followers, m.ID())
		}
	}
	candidate := pick(g.r, g.group...)
	if len(followers) > 0 {
		candidate = pick(g.r, followers...)
	}
	g.regroup(g.machine(candidate), followers)
	s.Group = g.group
	g.chooseTimeout(s, candidate)
}

// chooseResume continues an earlier step from one of its held messages, within that step's group.
func (g *generator) chooseResume(s *step) {
	e := pick(g.r, g.held...)
	s.Action, s.Server, s.Origin = resume, e.to, e.origin
	s.Group = g.Steps[e.origin-1].Group
	if g.chance(0.2) {
		s.Origin = 0
	}
	if !slices.Contains(s.Group, e.to) {
		s.Group = append(slices.Clone(s.Group), e.to)
	}
}

func (g *generator) chooseTimeout(s *step, id node.ID) {
	s.Action, s.Server = timeout, id
	if timers := g.machine(id).Timers; len(timers) > 0 {
		s.Timer = pick(g.r, timers...).ID
	}
	if g.chance(g.waits) {
		s.Wait = leaderTimeout
	}
}

func (g *generator) chooseLeaderAction(s *step, leader node.ID) {
	s.Server = leader
	switch n := g.r.IntN(20); {
	case g.chance(g.reconfigures):
		s.Action, s.Change = change, g.chooseChange(leader)
	case n < 8:
		g.chooseTimeout(s, leader)
	case n < 17:
		s.Action = write
		if g.chance(0.2) {
			s.Client = rsm.ClientID(g.r.IntN(int(g.clients.last) + 1))
		}
	case n < 19:
		s.Action = read
	default:
		s.Action, s.Target = transfer, pick(g.r, g.machines...).ID()
	}
}

// chooseChange returns a new membership change, or a retry or delayed duplicate of a recent one.
func (g *generator) chooseChange(leader node.ID) *rsm.ChangeMembership {
	requested := g.clients.requested
	if requested > 0 && g.chance(0.25) {
		id := requested - g.r.Uint64N(min(requested, 3))
		return &rsm.ChangeMembership{ID: id, Servers: g.clients.changes[id]}
	}
	members := slices.Clone(g.machine(leader).members)
	toggles := pick(g.r, 1, 1, 2, 4)
	if g.chance(g.replaces) {
		members, toggles = nil, pick(g.r, 1, 2, 3, 3)
	}
	for range toggles {
		id := pick(g.r, g.machines...).ID()
		if i := slices.Index(members, id); i >= 0 {
			members = slices.Delete(members, i, i+1)
		} else {
			members = append(members, id)
		}
	}
	slices.Sort(members)
	return &rsm.ChangeMembership{ID: requested + 1, Servers: members}
}
