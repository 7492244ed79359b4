package lab

import (
	"math/rand/v2"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/sim"
)

// resolveFaults combines the faults from all sources, and extends the run to cover them if
// necessary.
func (d *draft) resolveFaults() {
	e := &d.written.edits
	if !d.userFaults && !d.isSwarm {
		d.adaptNamedFaults()
	}
	d.resolveDue()
	if e.faults != nil {
		d.replaceFaults(e.faults.schedule)
	}
	d.addSchedule(d.written.Schedule)
	if e.replay != nil {
		d.follow(e.replay)
	}
	d.outlastUserFaults()
	for _, added := range e.added {
		d.addFaults(added)
		if !d.legacy.ignoresAddedFaults {
			d.outlastUserFaults()
		}
	}
	if e.lengthen {
		d.outlast(false)
	}
	d.unchanged = d.unchanged && !d.userFaults
	d.locateFaults()
}

// adaptNamedFaults multiplies the fault times of a built-in scenario by the factor that allows for
// slow elections. If the user has set the message loss, it also removes the loss that the faults
// would add.
func (d *draft) adaptNamedFaults() {
	draw, stretch := d.Faults, d.stretch
	noLoss := d.overridesLoss() && d.followsLeader
	d.Faults = func(r *rand.Rand, servers int) (adapted sim.Schedule) {
		for _, f := range draw(r, servers) {
			if noLoss {
				f = schedules.WithField(f, "Loss", 0.0)
			}
			start, end := f.Window()
			adapted = append(adapted, schedules.Moved(f, start*stretch, end*stretch))
		}
		return adapted
	}
	d.namedFaults = d.faultsOf(d.seed)
	d.unchanged = d.unchanged && slices.Equal(d.namedFaults, draw(faultStream(d.seed), d.Servers))
}

// resolveDue scales the Due time of a built-in scenario. That deadline assumes the scenario's own
// faults and majority quorums, so it is cleared if the user has changed either.
func (d *draft) resolveDue() {
	e := &d.written.edits
	switch {
	case d.overridden.due:
	case d.userFaults, e.faults != nil, e.added != nil, len(d.written.Schedule) > 0, d.Settings.WriteQuorum > 0:
		d.Due = 0
	default:
		d.Due *= d.stretch
	}
}

// replaceFaults replaces the run's faults with a fixed list. A user who stalls a disk until 2 s
// expects it to work from then on, so with user-defined faults, a slowed sync or handler call
// speeds up when its fault ends. Randomly generated faults keep their original behaviour, so that
// loading them from a file reproduces the run.
func (d *draft) replaceFaults(faults sim.Schedule) {
	if d.slowWorkLasts {
		drawn := texts(d.faultsOf(d.seed))
		others := slices.DeleteFunc(slices.Clone(faults), func(f sim.Fault) bool { return slices.Contains(drawn, sim.FaultText(f)) })
		d.slowWorkLasts = maySlowWork(faults) && !maySlowWork(others)
	}
	d.namedFaults = nil
	d.listFaults(always(faults), faults)
}

// addSchedule appends the faults in the scenario's Schedule field to the run's other faults.
func (d *draft) addSchedule(schedule sim.Schedule) {
	if len(schedule) == 0 {
		return
	}
	draw := d.Faults
	all := func(r *rand.Rand, servers int) sim.Schedule { return slices.Concat(draw(r, servers), schedule) }
	d.listFaults(all, slices.Concat(d.listedFaults, schedule))
	d.slowWorkLasts = d.slowWorkLasts && !maySlowWork(schedule)
}

// unscheduledFaults generates the run's faults, excluding those listed in the Schedule field.
func (d *draft) unscheduledFaults(r *rand.Rand, servers int) sim.Schedule {
	faults := slices.Clone(d.Faults(r, servers))
	for _, f := range d.written.Schedule {
		located := d.located(sim.Schedule{f}, len(d.Clients))[0] // except in scripts, regions have been replaced by machines
		i := max(slices.Index(faults, f), slices.Index(faults, located))
		if i >= 0 {
			faults = slices.Delete(faults, i, i+1)
		}
	}
	return faults
}

func (d *draft) addFaults(added addedFaults) {
	own := d.faultsOf(added.seed)
	if d.World.ShuffleTies && len(added.schedule) > 0 {
		start, _ := added.schedule[0].Window()
		own = append(slices.Clip(own), sim.Added{Instant: sim.At(start)})
	}
	d.listFaults(always(slices.Concat(own, added.schedule)), slices.Concat(d.written.Schedule, added.schedule))
}

// listFaults sets the function that generates all of the run's faults. The listed faults are the
// subset that the user specified, and that must therefore take effect.
func (d *draft) listFaults(all func(*rand.Rand, int) sim.Schedule, listed sim.Schedule) {
	d.Faults = all
	d.listedFaults = listed
	d.userFaults = true
	d.Config = swarm.WithOtherFaults(d.Config)
}

// maySlowWork reports whether any of the faults can slow down disk syncs or handler calls.
func maySlowWork(faults sim.Schedule) bool {
	return slices.ContainsFunc(faults, func(f sim.Fault) bool {
		traits := sim.TraitsOf(f)
		return traits.Affects == sim.PartDisk || traits.Delays && !traits.Pauses
	})
}

// endsSlowWork reports whether a disk sync or handler call that a fault has slowed returns to
// normal speed when the fault ends. This is never so for external programs, whose random faults
// stall a single sync by ending before that sync completes.
func (p *plan) endsSlowWork() bool { return p.protocol.Programs == nil && !p.slowWorkLasts }
