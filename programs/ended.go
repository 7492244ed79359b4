package programs

import (
	"math/rand/v2"

	"quorumlab/sim"
)

// When a program exits or is killed, its operating system closes its connections and refuses new
// ones. The simulator cannot model this directly, because a machine without a handler is down and
// cannot send messages. Instead, the peers probe the machine, and the run responds on its behalf to
// every message that reaches it. As in reality, a peer that is partitioned from the machine notices
// nothing.

// ended terminates the program on a machine that has crashed or exited. It then either simulates a
// power failure or closes the program's connections.
func (r *run) ended(e *sim.Event) {
	id, incarnation := e.Machine, r.current[e.Machine]
	if incarnation == 0 {
		return
	}
	var by sim.Interruption
	if h := r.incarnations[incarnation]; h != nil {
		by = h.interrupted
		if e.Kind == sim.Exited {
			r.exits[id] = h.String()
			r.countExit(h)
		}
		r.incarnations[incarnation], r.orphanedConns[id] = nil, &h.conns
		r.commands = append(r.commands, record{Kind: kill, Life: incarnation})
	}
	if by == "" && (e.Kind != sim.Crashed || rand.New(rand.NewPCG(uint64(incarnation), r.seed)).Float64() < r.kills) {
		by = sim.ByKill
	}
	if by != sim.ByKill {
		failure := record{Kind: powerFails, Life: incarnation}
		if by == sim.ByTotalLoss {
			failure.Number = 1
		}
		delete(r.orphanedConns, id)
		r.commands = append(r.commands, failure)
	}
	if orphanedConns := r.orphanedConns[id]; orphanedConns != nil {
		r.world.At(e.At, func() {
			for _, closed := range orphanedConns.all {
				if peer := r.incarnations[r.current[closed.peer]]; peer != nil {
					peer.env.Send(id, Probe{closed.id})
				}
			}
		})
	}
}

// replyForEnded responds on behalf of the operating system to a message that reached a machine
// whose program has ended.
func (r *run) replyForEnded(e *sim.Event) {
	from, to, message := e.Machine, e.Peer, e.Message
	orphanedConns := r.orphanedConns[to]
	if orphanedConns == nil || e.Reason != sim.MachineDown {
		return
	}
	r.world.At(e.At, func() {
		peer := r.incarnations[r.current[from]]
		if peer == nil {
			return
		}
		switch m := message.(type) {
		case Connect:
			peer.Receive(to, Reset{m.To ^ 1})
		case Data:
			peer.Receive(to, Reset{m.To ^ 1})
		case Probe:
			closed := orphanedConns.byID[m.To]
			if closed == nil || !closed.connected {
				peer.Receive(to, Reset{m.To ^ 1})
				return
			}
			for _, segment := range closed.unacked {
				peer.Receive(to, segment)
			}
			peer.Receive(to, Data{To: m.To ^ 1, Number: closed.sent, Last: true})
		}
	})
}
