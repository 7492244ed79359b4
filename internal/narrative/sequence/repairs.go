package sequence

import (
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// findRepair returns the index of the incident that ends the crash, pause or partition of a leader.
// It returns nil if the fault never ends, or if the leader was lost for another reason.
func (r *run) findRepair(lost loss, leader node.ID) *int {
	if len(lost.faults) == 0 {
		return nil
	}
	fault := r.Incidents[lost.faults[0]]
	for i := lost.faults[0] + 1; i < len(r.Incidents); i++ {
		switch next := r.Incidents[i]; {
		case fault.Kind == causal.Crashed && next.Kind == causal.Restarted && next.Machine == leader,
			fault.Kind == causal.Paused && next.Kind == causal.Resumed && next.Machine == leader,
			fault.Kind == causal.LinksChanged && next.Kind == causal.LinksChanged && !touches(next.Cut, leader):
			return &i
		}
	}
	return nil
}

func (e *Episode) repairPosition() position { return positionBefore(e.Incidents[*e.repair].Next) }

// matchRepairs extends failovers so that, if one of them shows the end of its fault, all of them do.
// Otherwise, the fault would appear to last longer in the protocol that needs fewer rounds. An
// episode is never extended across another election.
func matchRepairs(episodes []*Episode) {
	showsRepair := func(e *Episode) bool { return e.repair != nil && e.repairPosition() <= e.end }
	if len(episodes) < 2 || !slices.ContainsFunc(episodes, showsRepair) {
		return
	}
	for _, e := range episodes {
		if e.repair == nil {
			continue
		}
		p := e.repairPosition()
		if slices.ContainsFunc(e.Elections, func(call causal.Index) bool { return e.end < positionOf(call) && positionOf(call) < p }) {
			continue
		}
		e.include(p)
		e.faults = append(e.faults, *e.repair)
		e.sortedSteps = nil
	}
}
