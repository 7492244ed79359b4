package mqjudge

import (
	"maps"
	"slices"

	"quorumlab/mq"
)

// gateway records what the clients observed about the lifetime of a gateway: a protocol front end,
// such as an AMQP server, that stays registered with the service by sending KeepAlive commands.
type gateway struct {
	renewals []Asked // KeepAlive commands that were not rejected; the first opened the gateway
	alive    Asked   // last command sent that proves the gateway was alive
	ended    Asked   // first command to complete that proves the gateway had ended; End is 0 if there is none
}

func gatewayOf(c mq.ConsumerID) mq.GatewayID { return mq.GatewayID(c >> 32) }

// requiredGateway returns the gateway that must be alive for c to be accepted, or zero if there is
// none.
func requiredGateway(c mq.Command) mq.GatewayID {
	switch c := c.(type) {
	case mq.KeepAlive:
		return c.Gateway
	case mq.Fenced:
		return c.Gateway
	case mq.Subscribe:
		return gatewayOf(c.Consumer)
	case mq.Receive:
		return gatewayOf(c.Consumer)
	case mq.Acknowledge: // a gateway's leases expire with the gateway
		return gatewayOf(c.Consumer)
	case mq.Return:
		return gatewayOf(c.Consumer)
	case mq.Reject:
		return gatewayOf(c.Consumer)
	case mq.Extend:
		return gatewayOf(c.Consumer)
	}
	return 0
}

// opened returns the ID of the gateway that a command opened, if any.
func (a Asked) opened() (id mq.GatewayID, ok bool) {
	c, ok := a.Command.(mq.KeepAlive)
	if !ok || c.Gateway != 0 || !a.accepted() {
		return 0, false
	}
	kept, _ := c.Result(a.Answer)
	return kept.Gateway, true
}

// readGateways reconstructs the lifetime of each gateway whose ID was returned to a client.
func (ev *Evidence) readGateways() {
	ev.gateways = make(map[mq.GatewayID]*gateway)
	for a := range ev.shared() {
		if id, ok := a.opened(); ok && id != 0 && ev.gateways[id] == nil {
			ev.gateways[id] = &gateway{renewals: []Asked{a}, alive: a}
		}
		g := ev.gateways[requiredGateway(a.Command)]
		if g == nil || a.Call < g.renewals[0].End {
			continue
		}
		c, renews := a.Command.(mq.KeepAlive)
		if renews && a.mayApply() {
			g.renewals = append(g.renewals, a)
		}
		if a.accepted() {
			g.alive = a
		}
		ends := a.refusedWith(mq.ErrUnknownGateway) || renews && c.Timeout == 0 && a.accepted()
		if ends && (g.ended.End == 0 || a.End < g.ended.End) {
			g.ended = a
		}
	}
}

// endLeases accounts for the leases that are released when a gateway (a front end such as an AMQP
// server) expires. For each of its leases that no client ended, it adds an implied Return with an
// unknown outcome, starting when the gateway was last known to be alive.
func (ev *Evidence) endLeases() {
	settled := ev.settlements()
	for _, d := range ev.deliveries {
		ends := func(s settlement) bool { return s.lease == d.lease && s.known && s.err == nil && s.how != mq.Extending }
		g := ev.gateways[gatewayOf(d.consumer)]
		if g != nil && d.told > 0 && !slices.ContainsFunc(settled[queueMessage{d.queue, d.lease.Message}], ends) {
			ev.settled = append(ev.settled, settlement{
				interval: interval{call: g.alive.Call, called: g.alive.Called},
				machine:  d.machine, queue: d.queue, lease: d.lease, how: mq.Returning, implied: true,
			})
		}
	}
}

// gatewayLifetimes checks that gateway IDs are never reused, and that a gateway neither ends before
// its timeout nor becomes valid again after it has ended.
func (ck checker) gatewayLifetimes() {
	if len(ck.gateways) == 0 {
		return
	}
	for a := range ck.shared() {
		if id, ok := a.opened(); ok && (id == 0 || ck.gateways[id].renewals[0].Call != a.Call) {
			ck.reportViolation(gatewayRule, "C%d opened a gateway at %v and received ID %d, which is not a new ID", a.Machine, a.Called, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(ck.gateways)) {
		switch g := ck.gateways[id]; {
		case g.ended.End == 0:
		case g.ended.End < g.alive.Call:
			ck.reportViolation(gatewayRule, "gateway %d had ended by %v, but the %T that C%d sent through it at %v was accepted",
				id, g.ended.Ended, g.alive.Command, g.alive.Machine, g.alive.Called)
		case !ck.ClocksFail && !slices.ContainsFunc(g.renewals, g.mayHaveLapsed):
			ck.reportViolation(gatewayRule, "gateway %d had ended by %v, before its timeout expired", id, g.ended.Ended)
		}
	}
}

// mayHaveLapsed reports whether the gateway could legitimately have expired after the KeepAlive
// command a. This requires that no accepted renewal definitely followed a, and that a's timeout
// could have elapsed before a client found the gateway gone.
func (g *gateway) mayHaveLapsed(a Asked) bool {
	follows := func(next Asked) bool { return a.End != 0 && next.Call > a.End && next.accepted() }
	return a.Called+a.Command.(mq.KeepAlive).Timeout <= g.ended.Ended && !slices.ContainsFunc(g.renewals, follows)
}
