package study

import (
	"slices"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/served"
)

// limitsOfPhases returns the resources that limit the throughput between two changes of the faults. The mean over
// a run hides them if they take turns.
func (r *run) limitsOfPhases(flow served.Span, jobs []critical.Path) (limits []string) {
	const maxPhases = 10 // shorter ones say little, and each costs a pass over the run
	for _, p := range phasesOf(r.Faults, flow) {
		phase := p.Span
		if phase == flow || phase.Length() < flow.Length()/maxPhases {
			continue
		}
		paths := slices.DeleteFunc(slices.Clone(jobs), func(p critical.Path) bool { return p.Span.Within(phase) == 0 })
		l := load{Busy: r.paths.Busy(phase, paths), SharesSyncs: critical.SharesSyncs(paths)}
		ofPhase, _ := l.bottlenecks()
		limits = append(limits, ofPhase...)
	}
	return distinct(limits)
}

// commonPhaseLimits returns the resources that limit a phase of most runs.
func commonPhaseLimits(runs []*outcome) (limits []string) {
	for _, resource := range critical.Resources() {
		count := 0
		for _, o := range runs {
			if slices.Contains(o.Causes.Load.PhaseLimits, string(resource)) {
				count++
			}
		}
		if 2*count > len(runs) {
			limits = append(limits, string(resource))
		}
	}
	return limits
}
