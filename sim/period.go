package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Period is a time interval during which no fault begins or ends.
type Period struct {
	From, Until time.Duration
	// Healthy is the largest group of servers that are unaffected by faults. No fault affects these
	// servers, the running clients, or the links among them, and every other server is down, paused
	// or unable to send to the group.
	Healthy []node.ID
	// Disturbed reports that no group of servers qualifies as Healthy. If all servers are down or
	// paused, it can be false even though Healthy is empty.
	Disturbed bool
	// Slowed lists the servers that would qualify as Healthy if mild faults, such as moderate
	// message loss or a slow disk, were ignored. It is nil unless Disturbed is true.
	Slowed []node.ID
	// BrokenLink reports that a fault other than a mild one affects a link between two running
	// servers.
	BrokenLink bool
	// ClientDown reports that some, but not all, clients are down or paused.
	ClientDown bool
	// ClocksCaughtUp is the time by which every running server whose clock was set back will have
	// reached its earlier reading again. This time may be after the end of the period. It is zero
	// if no clock is behind during the period.
	ClocksCaughtUp time.Duration
}

// minPeriod is the minimum length of a recorded period. A shorter period cannot show whether a
// service recovers, and skipping it saves time in runs with many faults.
const minPeriod = time.Second

// Periods returns all completed periods that lasted at least one second, followed by the current
// period.
func (w *World) Periods() []Period { return append(slices.Clone(w.periods), w.currentPeriod()) }

// endPeriod closes the current period. It must be called before a fault begins or ends.
func (w *World) endPeriod() {
	w.tallyRestarted()
	w.tallyPaused()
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
	all := w.representativeClients()
	clients := slices.DeleteFunc(slices.Clone(all), func(m *machine) bool { return m.condition.down || m.condition.paused })
	if len(clients) == 0 {
		clients = all // with no running client, the servers can't demonstrate that they are available
	}
	p.ClientDown = len(clients) < len(all)
	p.Healthy, p.Disturbed = underFaults{w, w.active}.healthyGroup(running, clients)
	if !p.Disturbed && len(p.Healthy) == len(running) {
		return p
	}
	severe := underFaults{w, slices.DeleteFunc(slices.Clone(w.active), isMild)}
	if p.Disturbed && len(severe.active) < len(w.active) {
		p.Slowed, _ = severe.healthyGroup(running, clients)
	}
	p.BrokenLink = severe.breaksLink(running)
	return p
}

// underFaults is a view of a world in which only the given faults are active.
type underFaults struct {
	World  *World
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

// isHealthy reports whether m is unaffected by the faults in this view.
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

// conditionsVary reports whether any active fault changes its effect over time, in which case the
// current conditions don't represent the whole period.
func (u underFaults) conditionsVary() bool {
	unhealed := slices.ContainsFunc(u.World.servers, func(m *machine) bool { return !m.healed })
	return slices.ContainsFunc(u.active, func(a *activeFault) bool {
		switch a.fault.(type) {
		case Flapping, ClockStrobe, ConstrainedElection:
			return true
		}
		return unhealed && a.fault.traits().Triggered
	})
}

// breaksLink reports whether a fault affects a link between two of the servers.
func (u underFaults) breaksLink(servers []*machine) bool {
	flaps := slices.ContainsFunc(u.active, func(a *activeFault) bool {
		_, is := a.fault.(Flapping)
		return is
	})
	for i, a := range servers {
		for _, b := range servers[:i] {
			// A flapping link may happen to work at this instant.
			mayFlap := flaps && !(a.healed && b.healed)
			if !u.connected(a, b) || mayFlap {
				return true
			}
		}
	}
	return false
}

// largestGroup returns the first group of connected servers that contains a majority of the given
// servers, or else the largest group. Each candidate group consists of one server and all servers
// whose links with it are free of faults.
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

// undisturbed reports whether a group of running servers qualifies as [Period.Healthy]. No fault
// may affect the group, the clients, or their links with the group's servers. In addition, no other
// running server may be able to send to the group.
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
	if a == b {
		return true
	}
	return u.faultsOn(a, b) == linkCondition{} && u.faultsOn(b, a) == linkCondition{}
}

// faultsOn returns the combined effect of the active faults on a link.
func (u underFaults) faultsOn(from, to *machine) linkCondition {
	u.World.scratchLink = linkCondition{}
	if from.linkTo(to).mayFail() {
		for _, a := range u.active {
			if a.effect.link != nil {
				a.effect.link(from, to, &u.World.scratchLink)
			}
		}
	}
	return u.World.scratchLink
}

// isMild reports whether a fault merely degrades its machines or links, for example through
// moderate message loss, short delays, duplicates or clock skew. A fault that exceeds the
// thresholds below is effectively a network partition or a crash.
func isMild(a *activeFault) bool {
	const (
		maxLoss      = 0.5
		minBandwidth = 1000
		maxFactor    = 1000
	)
	switch f := a.fault.(type) {
	case Disturbance:
		return either(f.Loss, f.Corruption) <= maxLoss
	case Filter:
		return f.Drop <= maxLoss && isShort(f.Delay)
	case SlowNetwork:
		return isShort(f.Latency)
	case SlowCPU:
		return isShort(f.PerMessage)
	case SlowDisk:
		return isShort(f.PerSync) && f.Factor <= maxFactor
	case Bandwidth:
		return f.BytesPerSecond >= minBandwidth
	case ClockDrift:
		return f.Rate >= -0.5 && f.Rate <= 1
	case Echo, Stragglers, OneMessage, ClockSkew:
		return true
	}
	return false
}

func isShort(delay Distribution) bool {
	median, _ := delay.Typical()
	return median <= time.Second
}
