package lab

import (
	"math/rand/v2"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// Guarantees is what an implementation promises. Runs stay within it: they neither do what
// the implementation can't survive nor expect what it doesn't offer.
//
// The zero value is what most replicated state machines promise: correct answers whatever
// fails, and service as soon as a majority of the servers works again. Servers keep their
// state on disk, so all of them may stop at once. The members stay the same, and disks keep
// what was synced.
type Guarantees struct {
	// SafetyOnly promises correct answers, but not that the service comes back.
	SafetyOnly bool
	// MaxDown is how many servers may be down at once: a number, [Minority] or [NoServer].
	// Zero is any number.
	MaxDown int
	// NoDisk says that a server loses its state when it stops, and gets it back from the
	// others. At most a minority may be down or recovering at once. The disk may hold what
	// tells a restart from a first start. Runs have no disk faults.
	NoDisk bool
	// NoLeader says that all servers are equal. Nothing asks them to hand over leadership,
	// faults aimed at the leader hit any server, and replicas may apply commands in different
	// orders.
	NoLeader bool
	// ChangesMembers promises to do what rsm.ChangeMembership asks for. Other clusters keep
	// their members and have no spare machines.
	ChangesMembers bool
	// RepairsDisks promises that a server whose disk was damaged notices it, and then is
	// repaired by the others or exits. Other servers have no such damage.
	RepairsDisks bool
	// MayForget says that servers may lose commands that they have answered. Replicas need
	// not agree. Such a service is there for comparison.
	MayForget bool
}

// Values of Guarantees.MaxDown.
const (
	Minority = -1 // f of 2f+1 servers, or of 2f+2
	NoServer = -2
)

// Promises returns what the protocol promises: its Guarantees and the older fields.
func (p Protocol) Promises() Guarantees {
	g := p.Guarantees
	g.ChangesMembers = g.ChangesMembers || p.Reconfigures
	g.RepairsDisks = g.RepairsDisks || p.Repairs
	g.MayForget = g.MayForget || p.Forgets
	return g
}

// MostDown returns how many servers of a cluster may be down at once.
func (g Guarantees) MostDown(servers int) int {
	maxDown := servers
	switch {
	case g.MaxDown == NoServer:
		return 0
	case g.MaxDown == Minority || g.NoDisk:
		maxDown = (servers - 1) / 2
	}
	if g.MaxDown > 0 {
		maxDown = min(maxDown, g.MaxDown)
	}
	return maxDown
}

// keepGuarantees draws the schedule, and leaves out what the protocol doesn't promise.
func (d *draft) keepGuarantees() {
	g := d.protocol.Promises()
	r := faultStream(d.seed)
	d.schedule = d.Faults(r, d.Servers)
	d.SafetyOnly = d.SafetyOnly || g.SafetyOnly
	if d.purpose == forScript { // it checks each of its faults itself
		d.removeLoad()
		return
	}
	if !d.mirrors { // otherwise the faults are already those of a run
		d.unusedFields = d.unusedBy(d.protocol)
		if !g.ChangesMembers {
			d.Changes = Changes{}
			d.Spares = 0
		}
		if g.NoLeader {
			d.Transfers = 0
		}
		d.schedule = g.limit(d.schedule, d.Servers, d.Spares, r)
	}
	d.Spares = max(d.Spares, d.schedule.Servers()-d.Servers)
}

// limit returns a schedule that stays within the guarantees.
func (g Guarantees) limit(schedule sim.Schedule, servers, spares int, r *rand.Rand) sim.Schedule {
	if schedule.Validate() != nil {
		return schedule // for the error
	}
	schedule = g.withoutUnknownRequests(schedule)
	if !g.RepairsDisks {
		schedule = slices.DeleteFunc(schedule, schedules.IsDamage)
	}
	if g.NoDisk {
		schedule = slices.DeleteFunc(schedule, schedules.IsDiskFault)
	}
	if maxDown := g.MostDown(servers); maxDown < servers {
		schedule = schedules.HealAll(schedules.LimitDown(schedule, maxDown, servers, r), max(servers+spares, schedule.Servers()))
	}
	return schedule
}

// withoutUnknownRequests returns a schedule without the requests that a protocol doesn't promise to
// understand.
func (g Guarantees) withoutUnknownRequests(schedule sim.Schedule) sim.Schedule {
	return slices.DeleteFunc(slices.Clone(schedule), func(f sim.Fault) bool {
		t := sim.TraitsOf(f)
		return t.Successor != "" && g.NoLeader || t.Members != "" && !g.ChangesMembers
	})
}
