package lab

import (
	"cmp"
	"math"
	"slices"
	"time"

	"quorumlab/raft"
	"quorumlab/sim"
)

// drifts gives each server's clock its own rate. The slowest and the fastest possible rate differ
// by slightly less than the bound that leases assume.
func (c Swarm) drifts(seed uint64, until time.Duration) (schedule sim.Schedule) {
	if !c.Drift {
		return nil
	}
	bound := cmp.Or(c.DriftBound, raft.DefaultConfig(nil).ClockDriftBound)
	fastest := math.Floor(1000*math.Sqrt(bound))/1000 - 1
	slowest := math.Ceil(1000/math.Sqrt(bound))/1000 - 1
	r := stream(seed, "drift")
	for _, id := range identifiers(c.Servers + c.Spares) {
		rate := pick(r, slowest, 0, fastest)
		if rate == 0 && c.Theme == Leases {
			rate = slowest // this profile needs no correct clock
		}
		if rate != 0 {
			schedule = append(schedule, sim.ClockDrift{Span: sim.Between(0, until), Target: sim.Machine(id), Rate: math.Round(1000*rate) / 1000})
		}
	}
	return schedule
}

// faults returns all faults of the first phase, and the heal that begins the second.
func (c Swarm) faults(seed uint64) sim.Schedule {
	phase := time.Duration(c.Duration)
	var all []Nemesis
	for _, n := range c.nemeses() {
		lingering := 0.1
		if c.Theme.endsDeaf() || slices.Contains(alwaysEnd, n.name) {
			lingering = 0
		}
		all = append(all, Repeat(n.name, *n.often, lingering, n.fault))
	}
	schedule := append(Compose(all...)(seed, phase), c.drifts(seed, phase)...)
	if c.Priorities > 0 {
		schedule = append(schedule, priorities(stream(seed, "priorities"), c.Servers, c.Priorities, phase)...)
	}
	schedule = append(schedule, slices.DeleteFunc(c.profileFaults(seed, phase), c.off.covers)...)
	if c.Theme.endsDeaf() {
		return schedule
	}
	damage := c.diskFaults(targets(c.frail(seed)), seed, phase, schedule)
	return append(append(schedule, damage...), c.heal(seed, phase, damage))
}
