package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// probe is a handler whose methods call functions that a test supplies. A method does nothing if
// its function is nil.
type probe struct {
	env     node.Env
	start   func()
	receive func(from node.ID, m node.Message)
	timeout func(t node.Timer)
	synced  func(s node.Sync, err error)
}

func (p *probe) Start() {
	if p.start != nil {
		p.start()
	}
}

func (p *probe) Receive(from node.ID, m node.Message) {
	if p.receive != nil {
		p.receive(from, m)
	}
}

func (p *probe) Timeout(t node.Timer) {
	if p.timeout != nil {
		p.timeout(t)
	}
}

func (p *probe) Synced(s node.Sync, err error) {
	if p.synced != nil {
		p.synced(s, err)
	}
}

// probing returns a factory that creates probes and passes each one to setup.
func probing(setup func(p *probe)) node.Factory {
	return func(env node.Env) node.Handler {
		p := &probe{env: env}
		setup(p)
		return p
	}
}

// idle is a factory for handlers that do nothing.
var idle = probing(func(*probe) {})

// callAt calls the function do on a machine at the given time, as if it were a handler method.
// The machine's worker must be idle at that time. The call takes no CPU time.
func callAt(w *World, at time.Duration, id node.ID, do func(env node.Env)) {
	w.At(at, func() { call(w, id, do) })
}

func call(w *World, id node.ID, do func(env node.Env)) {
	m := w.machine(id)
	if !m.up || m.busy {
		panic(Name(id) + " is in no state to be called")
	}
	w.calling = m
	do(m)
	w.finishCall(m)
}

// observed records the trace of a world.
func observed(w *World) *recording {
	r := &recording{}
	w.Observe(r)
	return r
}

// of returns the events of the given kinds.
func (r *recording) of(kinds ...Kind) []Event {
	var found []Event
	for _, e := range r.events {
		if slices.Contains(kinds, e.Kind) {
			found = append(found, e)
		}
	}
	return found
}

// times returns the times of all events of the given kind.
func (r *recording) times(kind Kind) []time.Duration {
	var found []time.Duration
	for _, e := range r.of(kind) {
		found = append(found, e.At)
	}
	return found
}

// text is a message whose size is its length.
type text string

func (t text) Size() int { return len(t) }

const (
	ms = time.Millisecond
	us = time.Microsecond
)

// link returns the link between two machines, in its current condition.
func (w *World) link(from, to *machine) *link {
	l := from.linkTo(to)
	w.update(l)
	return l
}

// gossip is a handler that sends messages, sets timers, writes to disk and exits at random, until
// a given time. It serves as the workload for tests of whole runs.
type gossip struct {
	env   node.Env
	peers int
	until time.Duration
}

type rumour struct {
	Number int
	Path   []node.ID
}

func (r rumour) Size() int { return 8 + 4*len(r.Path) }

func (g *gossip) Start() {
	if content, err := g.env.Disk().Read("rumours"); err == nil {
		g.env.Note(fmt.Sprintf("%d bytes left", len(content)))
	}
	g.Timeout(0)
}

func (g *gossip) Receive(from node.ID, m node.Message) {
	r := m.(rumour)
	path := append(r.Path[:len(r.Path):len(r.Path)], g.env.ID())
	if len(path) < 5 {
		g.env.Send(g.anybody(), rumour{r.Number, path})
	}
	if err := g.env.Disk().Append("rumours", make([]byte, 40*len(path))); err != nil {
		panic(err)
	}
	g.env.SetTimer(1, 500*us) // reset by every message
}

func (g *gossip) Timeout(t node.Timer) {
	switch {
	case g.env.Now() > g.until:
		return
	case t == 0:
		g.env.Send(g.anybody(), rumour{Number: g.env.Rand().IntN(100)})
		g.env.SetTimer(0, g.env.Rand().N(4*ms))
	default:
		g.env.Disk().Sync()
	}
}

func (g *gossip) Synced(s node.Sync, err error) {
	g.env.Note(s)
	if g.env.Rand().IntN(20) == 0 {
		g.env.Exit(fmt.Errorf("tired after sync %d", s))
	}
}

func (g *gossip) anybody() node.ID { return node.ID(1 + g.env.Rand().IntN(g.peers)) }

// newGossip returns a world of five servers and two clients that gossip for 300 ms, with
// unreliable machines and an unreliable network. After that, the world becomes idle.
func newGossip(seed uint64, shuffle bool) *World {
	w := New(Config{
		Seed:        seed,
		Network:     Network{Latency: LogNormal(ms, 0.5), Loss: 0.01, Duplication: 0.02, Reordering: 0.05},
		Disk:        DiskTiming{Sync: Exponential(2 * ms)},
		CPU:         CPU{PerMessage: Uniform(10*us, 100*us), PerByte: us},
		ShuffleTies: shuffle,
	})
	const servers = 5
	factory := func(env node.Env) node.Handler { return &gossip{env, servers, 300 * ms} }
	for range servers {
		w.AddServer(factory)
	}
	w.AddClient(factory)
	w.AddClient(factory)
	w.Inject(Schedule{
		Crash{Between(50*ms, 80*ms), AnyOne},
		Crash{Between(70*ms, 120*ms), Minority},
		Partition{Span: Between(100*ms, 200*ms), Side: Minority},
		Disturbance{Span: Between(150*ms, 250*ms), Loss: 0.2},
		Crash{Between(220*ms, 230*ms), All},
	})
	for at := 20 * ms; at < 300*ms; at += 20 * ms { // restart processes that have exited
		w.At(at, func() {
			for id := range w.servers {
				w.Restart(node.ID(id + 1))
			}
		})
	}
	return w
}

// flow sends numbered messages from S1 to S2 every 10 ms and returns the trace. There
// are no other messages, so the n-th message is also the n-th on its link.
func flow(t *testing.T, network Network, messages int, faults ...Fault) *recording {
	t.Helper()
	w := New(Config{Seed: 42, Network: network})
	w.AddServer(probing(func(p *probe) {
		sent := 0
		p.start = func() { p.env.SetTimer(0, 10*ms) }
		p.timeout = func(node.Timer) {
			sent++
			p.env.Send(2, sent)
			if sent < messages {
				p.env.SetTimer(0, 10*ms)
			}
		}
	}))
	w.AddServer(idle)
	w.Inject(faults)
	trace := observed(w)
	require.NoError(t, w.Run(time.Hour))
	require.Len(t, trace.of(Sent), messages)
	return trace
}

// delays returns the latencies of original and duplicate messages, keyed by message ID.
func (r *recording) delays() (originals, duplicates map[uint64]time.Duration) {
	sent := map[uint64]time.Duration{}
	originals, duplicates = map[uint64]time.Duration{}, map[uint64]time.Duration{}
	for _, e := range r.of(Sent, Delivered) {
		switch {
		case e.Kind == Sent:
			sent[e.MessageID] = e.At
		case e.Duplicate:
			duplicates[e.MessageID] = e.At - sent[e.MessageID]
		default:
			originals[e.MessageID] = e.At - sent[e.MessageID]
		}
	}
	return originals, duplicates
}

// outOfOrder counts the messages that arrived after a message that was sent later.
func (r *recording) outOfOrder() int {
	count, latest := 0, 0
	for _, e := range r.of(Delivered) {
		if number := e.Message.(int); number < latest {
			count++
		} else {
			latest = number
		}
	}
	return count
}

// requireSubset checks that every entry in part is also in whole.
func requireSubset(t *testing.T, part, whole map[uint64]time.Duration) {
	t.Helper()
	for id, delay := range part {
		require.Equal(t, whole[id], delay, "message %d", id)
	}
}

// reach sends a message between every pair of machines at the given time, and returns the links
// that delivered their message, such as "S1→C1". The latency is 1 ms.
func reach(t *testing.T, servers, clients int, at time.Duration, faults ...Fault) []string {
	t.Helper()
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}})
	for range servers {
		w.AddServer(idle)
	}
	for range clients {
		w.AddClient(idle)
	}
	w.Inject(faults)
	trace := observed(w)
	for _, from := range w.machines {
		w.At(at, func() {
			if !from.up {
				return
			}
			call(w, from.id, func(env node.Env) {
				for _, to := range w.machines {
					if to != from {
						env.Send(to.id, "hello")
					}
				}
			})
		})
	}
	require.NoError(t, w.Run(time.Minute))
	var links []string
	for _, e := range trace.of(Delivered) {
		links = append(links, Name(e.Peer)+"→"+Name(e.Machine))
	}
	slices.Sort(links)
	return links
}
