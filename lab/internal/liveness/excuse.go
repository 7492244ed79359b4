package liveness

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// Excuse returns why a correct protocol might not serve in a period, or an empty text.
func (r *Run) Excuse(p sim.Period) string {
	switch {
	case p.Disturbed && p.Slowed == nil:
		return "a fault still disturbs running machines. Let it end, or set Due."
	case p.ClientDown && r.OwnClients:
		return "a client is down, and the others may need it. Let the fault end."
	case p.ClocksCaughtUp > 0 && r.deadlineIn(p) >= r.Duration:
		return "a clock that was set back has not caught up in time. Set a longer duration, or Due."
	case !r.HasQuorum(p):
		return "too few servers are healthy. Let a fault end."
	case r.NeedsUnknown:
		return "a fault never ends, and this service doesn't say which servers it needs. Let the fault end."
	case r.mayLackQuorum(p):
		return "a fault never ends, and the members may have changed. Let the fault end, or set Due."
	case r.hasLostData(p):
		return "a server has lost data, and may need one that is gone. Let the faults end, or set Due."
	}
	return ""
}

// mayLackQuorum reports whether a change has asked for members of which too few work in a period.
func (r *Run) mayLackQuorum(p sim.Period) bool {
	return slices.ContainsFunc(r.Changes, func(m Members) bool { return countInCore(m.Servers, p) < m.Needed })
}

// hasLostData reports whether one of a period's healthy servers may have to recover from all the others.
func (r *Run) hasLostData(p sim.Period) bool {
	return slices.ContainsFunc(r.Hits, func(h sim.Hit) bool {
		start, _ := h.Fault.Window()
		loses := schedules.LosesData(h.Fault) || r.ForgetsAtCrash && h.Crashes > 0
		return loses && start < p.Until && countInCore(h.Machines, p) > 0
	})
}

func countInCore(servers []node.ID, p sim.Period) (count int) {
	for _, id := range servers {
		if slices.Contains(Core(p), id) {
			count++
		}
	}
	return count
}

// mayBeSlowIn reports whether a correct service might miss the limits in a period.
func (r *Run) mayBeSlowIn(p sim.Period) bool {
	others := r.Servers + r.Spares - r.membersInCore(p)
	reachesCore := r.Timeout >= time.Duration(2*others+1)*r.Try // before the client gives up
	return r.MayBeSlow || p.Disturbed || !reachesCore || len(r.Changes) > 0
}

// allowsUnluckyOperations reports whether clients may still ask servers that can't answer when service is due.
func (r *Run) allowsUnluckyOperations() bool {
	return slices.ContainsFunc(r.Faults, schedules.IsHeal) || slices.ContainsFunc(r.Faults, schedules.ChangesMembers)
}

// needsResponse reports whether the servers are to blame if an operation has no answer. They aren't if its client
// was down or paused meanwhile.
func (r *Run) needsResponse(o *workload.Operation) bool {
	if r.HasFinalReads && o.Number == 0 {
		return false
	}
	return !slices.ContainsFunc(r.Hits, func(h sim.Hit) bool {
		_, end := h.Fault.Window()
		traits := sim.TraitsOf(h.Fault)
		stops := traits.Stops != "" || traits.Pauses
		return slices.Contains(h.Machines, workload.ClientID(o.Machine)) && stops && (end == 0 || o.Called < end)
	})
}
