package sim

import "math/rand/v2"

// Branch makes the rest of the run diverge from the original. All future random numbers are derived
// from the new seed, and the given faults replace those that have not begun yet. Faults that are
// already active end as scheduled, and in-flight messages keep their arrival times.
func (w *World) Branch(seed uint64, faults Schedule) {
	w.config.Seed, w.branch = seed, seed
	w.queue.ties = streamOf(seed, purposeTies)
	for _, m := range w.machines {
		m.reseed()
	}
	for _, d := range w.downfalls {
		d.draws = streamOf(seed, purposeFault, identity(d.fault))
	}
	for _, r := range w.restarts {
		r.draws = streamOf(seed, purposeFault, identity(r.fault))
	}
	for _, planned := range w.planned {
		planned.cancelled = true // cancelling has no effect on a fault that has already begun
	}
	w.planned = nil
	w.Inject(faults)
}

// reseed reinitialises the machine's random streams from the world's current seed.
func (m *machine) reseed() {
	config := &m.world.config
	seed := streamOf(config.Seed, purposeMachine, uint64(m.id))
	// Update the generator in place, because handlers may hold the pointer.
	*m.random = *rand.New(rand.NewPCG(seed.Uint64(), seed.Uint64()))
	m.work = streamOf(config.Seed, purposeWork, uint64(m.id))
	m.disk.random = streamOf(config.Seed, purposeDisk, uint64(m.id))
	for _, l := range m.links {
		l.reseed(config.Seed)
	}
}
