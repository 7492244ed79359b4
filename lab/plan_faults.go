package lab

import (
	"math/rand/v2"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/sim"
)

// resolveFaults chooses the faults, and makes the run long enough for them.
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

// adaptNamedFaults makes the faults of a named scenario follow the user's values. The user's loss replaces
// the scenario's own.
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

// resolveDue adapts the Due of a named scenario, which is written for its own faults and for majorities.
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

// replaceFaults gives the run a list of faults. Users who stall a disk until 2 s expect it to work from
// then on. But a run of a swarm must stay the same if it gets its own faults from a file.
func (d *draft) replaceFaults(faults sim.Schedule) {
	if d.slowWorkLasts {
		drawn := texts(d.faultsOf(d.seed))
		others := slices.DeleteFunc(slices.Clone(faults), func(f sim.Fault) bool { return slices.Contains(drawn, sim.FaultText(f)) })
		d.slowWorkLasts = maySlowWork(faults) && !maySlowWork(others)
	}
	d.namedFaults = nil
	d.listFaults(always(faults), faults)
}

// addSchedule adds the faults of the field Schedule to the others.
func (d *draft) addSchedule(schedule sim.Schedule) {
	if len(schedule) == 0 {
		return
	}
	draw := d.Faults
	all := func(r *rand.Rand, servers int) sim.Schedule { return slices.Concat(draw(r, servers), schedule) }
	d.listFaults(all, slices.Concat(d.listedFaults, schedule))
	d.slowWorkLasts = d.slowWorkLasts && !maySlowWork(schedule)
}

// unscheduledFaults draws the faults without those of the field Schedule.
func (d *draft) unscheduledFaults(r *rand.Rand, servers int) sim.Schedule {
	faults := slices.Clone(d.Faults(r, servers))
	for _, f := range d.written.Schedule {
		located := d.located(sim.Schedule{f}, len(d.Clients))[0] // a region has become its machines, except in a script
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

// listFaults makes all the faults of the run. The listed ones are the user's, and need evidence.
func (d *draft) listFaults(all func(*rand.Rand, int) sim.Schedule, listed sim.Schedule) {
	d.Faults = all
	d.listedFaults = listed
	d.userFaults = true
	d.Config = swarm.WithOtherFaults(d.Config)
}

// maySlowWork reports whether a schedule may make syncs or calls take longer.
func maySlowWork(faults sim.Schedule) bool {
	return slices.ContainsFunc(faults, func(f sim.Fault) bool {
		traits := sim.TraitsOf(f)
		return traits.Affects == sim.PartDisk || traits.Delays && !traits.Pauses
	})
}

// endsSlowWork reports whether slow work ends with its fault. The faults that are drawn for programs
// stall a single sync, by ending before it does.
func (p *plan) endsSlowWork() bool { return p.protocol.Programs == nil && !p.slowWorkLasts }
