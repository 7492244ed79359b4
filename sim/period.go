package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Period is a time in which no fault begins or ends.
type Period struct {
	From, Until time.Duration
	// Healthy is the largest group of servers that work undisturbed. No fault affects them, the clients that are up, or
	// the links among all these. Every other server is down, paused, or unable to send to the group.
	Healthy []node.ID
	// Disturbed means that there is no such group, although servers run.
	Disturbed bool
	// Slowed is the group that would be Healthy without the faults that only make it slow, such as some loss or a
	// slow disk. It is nil unless the period is Disturbed.
	Slowed []node.ID
	// ClientDown means that some clients are down or paused, but not all.
	ClientDown bool
	// ClocksCaughtUp is when the last running server whose clock was set back reaches its earlier reading again.
	// That may be after the period. It is zero if no clock is behind during the period.
	ClocksCaughtUp time.Duration
}

// minPeriod is too short to show whether a service recovers. Ignoring such periods saves time in runs
// with many faults.
const minPeriod = time.Second

// Periods returns the periods so far that lasted at least a second, and then the current one.
func (w *World) Periods() []Period { return append(slices.Clone(w.periods), w.currentPeriod()) }

// endPeriod is called before a fault begins or ends.
func (w *World) endPeriod() {
	w.tallyRestarted()
	if w.Now()-w.periodBegan >= minPeriod {
		w.periods = append(w.periods, w.currentPeriod())
	}
	w.periodBegan = w.Now()
}

func (w *World) currentPeriod() Period {
	p := Period{From: w.periodBegan, Until: w.Now()}
	running := slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return m.condition.down || m.condition.paused })
	for _, m := range running {
		if at := w.Now() + time.Duration(m.highest-m.clockNow()); at > p.From {
			p.ClocksCaughtUp = max(p.ClocksCaughtUp, at)
		}
	}
	clients := slices.DeleteFunc(slices.Clone(w.clients), func(m *machine) bool { return m.condition.down || m.condition.paused })
	if len(clients) == 0 {
		clients = w.clients // without any client, the group can't show that it serves
	}
	p.ClientDown = len(clients) < len(w.clients)
	p.Healthy, p.Disturbed = underFaults{w, w.active}.healthyGroup(running, clients)
	if p.Disturbed && slices.ContainsFunc(w.active, isMild) {
		severe := slices.DeleteFunc(slices.Clone(w.active), isMild)
		p.Slowed, _ = underFaults{w, severe}.healthyGroup(running, clients)
	}
	return p
}

// underFaults is a world as if only some of its faults were active.
type underFaults struct {
	*World
	active []*activeFault
}

func (u underFaults) healthyGroup(running, clients []*machine) (healthy []node.ID, disturbed bool) {
	group := u.largestGroup(running)
	if u.conditionsVary() || !u.undisturbed(group, running, clients) {
		return nil, true
	}
	for _, m := range group {
		healthy = append(healthy, m.id)
	}
	return healthy, false
}

// isHealthy reports whether none of the faults affects a machine.
func (u underFaults) isHealthy(m *machine) bool {
	if m.condition.healthy() {
		return true
	}
	c := machineCondition{down: m.condition.down, paused: m.condition.paused, clock: steadyClock}
	for _, a := range u.active {
		if a.effect.machine != nil {
			a.effect.machine(m, &c)
		}
	}
	return c.healthy()
}

// conditionsVary reports whether an active fault changes what it does, so that one look says too little.
func (u underFaults) conditionsVary() bool {
	unhealed := slices.ContainsFunc(u.servers, func(m *machine) bool { return !m.healed })
	return slices.ContainsFunc(u.active, func(a *activeFault) bool {
		switch a.fault.(type) {
		case Flapping, ClockStrobe, ConstrainedElection:
			return true
		}
		return unhealed && a.fault.traits().Triggered
	})
}

// largestGroup returns a server with all that it is connected with. It chooses the one with the most.
func (u underFaults) largestGroup(servers []*machine) (largest []*machine) {
	for _, m := range servers {
		group := slices.DeleteFunc(slices.Clone(servers), func(peer *machine) bool { return !u.connected(m, peer) })
		if len(group) > len(largest) {
			largest = group
		}
		if len(largest) > len(servers)/2 {
			break
		}
	}
	return largest
}

// undisturbed reports whether a group of the running servers is as [Period.Healthy] describes it.
func (u underFaults) undisturbed(group, running, clients []*machine) bool {
	for _, peer := range slices.Concat(group, clients) {
		if !u.isHealthy(peer) || slices.ContainsFunc(group, func(m *machine) bool { return !u.connected(m, peer) }) {
			return false
		}
	}
	for _, other := range running {
		reaches := func(m *machine) bool { return !u.faultsOn(other, m).blocks() }
		if !slices.Contains(group, other) && slices.ContainsFunc(group, reaches) {
			return false
		}
	}
	return true
}

// connected reports whether no fault affects the links between two machines.
func (u underFaults) connected(a, b *machine) bool {
	return a == b || u.faultsOn(a, b) == linkCondition{} && u.faultsOn(b, a) == linkCondition{}
}

// faultsOn returns what the active faults do to a link.
func (u underFaults) faultsOn(from, to *machine) linkCondition {
	u.scratchLink = linkCondition{}
	if from.links[to.index].mayFail() {
		for _, a := range u.active {
			if a.effect.link != nil {
				a.effect.link(from, to, &u.scratchLink)
			}
		}
	}
	return u.scratchLink
}
