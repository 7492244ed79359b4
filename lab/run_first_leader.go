package lab

import (
	"slices"
	"time"

	"quorumlab/internal/consensus/applyorder"
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/sim"
)

// headStart makes a chosen server win the first election, by suspending the other servers' timers
// until there is a leader. Those servers still vote, so this works with any protocol in which a
// timeout triggers an election.
type headStart struct {
	world   *sim.World
	chosen  node.ID
	wait    time.Duration // estimated duration of an election
	held    []*heldTimers // indexed by server ID - 1
	elected bool
	over    bool
}

// newHeadStart returns a headStart for the plan's first leader, or nil if the plan does not specify
// one.
func newHeadStart(w *sim.World, p *plan) *headStart {
	if p.firstLeader == 0 {
		return nil
	}
	h := &headStart{world: w, chosen: p.firstLeader, wait: p.electionTime(), held: make([]*heldTimers, p.Servers+p.Spares)}
	w.At(max(p.Settle, 2*h.wait), h.end) // give up eventually, in case the chosen server is down or isolated
	return h
}

// server wraps a server factory so that the servers' timers are suspended during the head start.
func (h *headStart) server(factory node.Factory) node.Factory {
	if h == nil {
		return factory
	}
	return func(env node.Env) node.Handler {
		if h.over {
			return factory(env)
		}
		held := &heldTimers{Env: env, start: h}
		h.held[env.ID()-1] = held
		return factory(held)
	}
}

// client wraps a client factory so that clients can reach only the chosen server until there is a
// leader. Otherwise, a request could cause another Paxos server to start the first election.
func (h *headStart) client(factory node.Factory, settings Settings) node.Factory {
	if h == nil || !options.RequestsElect(settings) {
		return factory
	}
	return func(env node.Env) node.Handler { return factory(heldRequests{env, h}) }
}

// isDecided reports whether a leader has been elected or the head start has expired.
func (h *headStart) isDecided() bool {
	if !h.elected && !h.over && h.world.Leader() != 0 {
		h.elected = true
		h.world.At(h.world.Now()+h.wait, h.end) // release any servers that the leader cannot reach
	}
	return h.elected || h.over
}

// end finishes the head start and starts all suspended timers.
func (h *headStart) end() {
	h.over = true
	for _, held := range h.held {
		held.release()
	}
}

// endIfDecided starts the timers of the servers that have not yet heard from the first leader.
func (h *headStart) endIfDecided() {
	if h != nil && h.isDecided() {
		h.end()
	}
}

// heldTimers is a server environment that suspends all timers with a positive delay. The timers
// start when the server first acts after the election, because a distant server would otherwise
// time out before hearing from the leader. The chosen server's timers are never suspended, and it
// uses this environment only so that its election is detected immediately.
type heldTimers struct {
	node.Env
	applyorder.Slot
	start  *headStart
	timers []heldTimer
}

type heldTimer struct {
	name  node.Timer
	after time.Duration
}

func (h *heldTimers) Send(to node.ID, m node.Message) {
	if h.start.isDecided() {
		h.release()
	}
	h.Env.Send(to, m)
}

func (h *heldTimers) SetTimer(name node.Timer, after time.Duration) {
	h.forget(name)
	if h.start.isDecided() {
		h.release()
	}
	if h.start.isDecided() || after <= 0 || h.ID() == h.start.chosen {
		h.Env.SetTimer(name, after)
		return
	}
	h.Env.StopTimer(name)
	h.timers = append(h.timers, heldTimer{name, after})
}

func (h *heldTimers) StopTimer(name node.Timer) {
	h.forget(name)
	h.Env.StopTimer(name)
}

func (h *heldTimers) forget(name node.Timer) {
	h.timers = slices.DeleteFunc(h.timers, func(t heldTimer) bool { return t.name == name })
}

func (h *heldTimers) release() {
	if h == nil {
		return
	}
	for _, t := range h.timers {
		h.Env.SetTimer(t.name, t.after)
	}
	h.timers = nil
}

// heldRequests is a client environment that drops requests to all servers except the chosen server
// during a head start.
type heldRequests struct {
	node.Env
	start *headStart
}

func (h heldRequests) Send(to node.ID, m node.Message) {
	if start := h.start; start.isDecided() || to == start.chosen || int(to) > len(start.held) {
		h.Env.Send(to, m)
	}
}
