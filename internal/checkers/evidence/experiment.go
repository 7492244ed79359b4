package evidence

import (
	"cmp"
	"maps"
	"slices"
)

// Experiment is the outcome of repeating runs without a fault. It overrides the fault's Hit count,
// which comes from the simulator's direct checks.
//
// Once a seed has shown that the fault has an effect, later seeds copy that outcome instead of
// repeating the experiment. The merged outcome is the same whichever seed finishes first.
type Experiment struct {
	// Differs reports whether the machines behaved differently without the fault in some seed.
	Differs bool `json:"differs"`
	// Hits is the fault's contribution to [Evidence.Hits]. It is recorded only if Differs is false,
	// so that summaries can exclude it.
	Hits map[string]int `json:"hits,omitempty"`
}

// plus returns the combined outcome of two experiments, either of which may be nil.
func (x *Experiment) plus(other *Experiment) *Experiment {
	switch {
	case x == nil || other == nil:
		return cmp.Or(x, other)
	case x.Differs || other.Differs:
		return &Experiment{Differs: true}
	}
	return &Experiment{Hits: addCounts(maps.Clone(x.Hits), other.Hits)}
}

const sameWithoutFault = "The machines behaved exactly the same without it. " +
	"Check whether another fault hides it, or choose a different target or time."

// withExperiments returns a copy of e whose counts agree with the outcomes of the experiments.
func (e Evidence) withExperiments() Evidence {
	e.Faults = slices.Clone(e.Faults)
	e.Hits = maps.Clone(e.Hits)
	for i := range e.Faults {
		switch f := &e.Faults[i]; {
		case f.Experiment == nil:
		case f.Experiment.Differs:
			f.Hit = max(f.Hit, 1)
		default:
			f.Hit = 0
			f.Machines = nil
			f.Miss = cmp.Or(f.Miss, sameWithoutFault)
			for key, n := range f.Experiment.Hits {
				e.Hits = addCount(e.Hits, key, -n)
			}
		}
	}
	maps.DeleteFunc(e.Hits, func(_ string, n int) bool { return n <= 0 })
	return e
}
