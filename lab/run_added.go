package lab

import (
	"slices"

	"quorumlab/sim"
)

// WithMoreFaults returns the scenario of the run with a seed, with faults added to its own. The
// run is the same until the first of them begins, if that is before the clients stop.
func (s Scenario) WithMoreFaults(seed uint64, added sim.Schedule) (Scenario, error) {
	s = s.drawnFor(seed)
	if err := added.ValidateFor(s.Servers+s.Spares, len(s.Clients)); err != nil {
		return s, err
	}
	own := s.faultsOf(seed)
	if s.World.ShuffleTies {
		start, _ := added[0].Window()
		own = append(slices.Clip(own), sim.Added{Instant: sim.At(start)})
	}
	return s.WithFaults(slices.Concat(own, added)), nil
}

// texts returns faults as links have them.
func texts(faults sim.Schedule) []string {
	var all []string
	for _, f := range faults {
		all = append(all, sim.FaultText(f))
	}
	return all
}
