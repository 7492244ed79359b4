package study

import (
	"slices"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/study/served"
)

// limitsOfPhases returns the resources that are saturated during some phase of the fault schedule.
// Averaging over the whole run would hide a bottleneck that moves between resources.
func (r *run) limitsOfPhases(flow served.Span, jobs []critical.Path) (limits []string) {
	const maxPhases = 10 // skip short phases, which are noisy and each cost a pass over the run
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

// commonPhaseLimits returns the resources that are saturated during some phase in more than half of
// the runs.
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
