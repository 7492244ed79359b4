package schedules

import (
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

// Recurs reports whether f takes effect at each event of some kind, such as an election.
func Recurs(f sim.Fault) bool {
	return sim.TraitsOf(f).Triggered
}

// Occurrences returns the distinct times, up to until, at which a server crashed, paused or lost a
// link while a recurring fault in schedule was active.
func Occurrences(schedule sim.Schedule, incidents []causal.Incident, until time.Duration) (times []time.Duration) {
	var cut []causal.Link
	for _, incident := range incidents {
		isFailure := incident.Kind == causal.Crashed || incident.Kind == causal.Paused
		if incident.Kind == causal.LinksChanged {
			isFailure = slices.ContainsFunc(incident.Cut, func(l causal.Link) bool { return !slices.Contains(cut, l) })
			cut = incident.Cut
		}
		isRecurring := slices.ContainsFunc(schedule, func(f sim.Fault) bool {
			start, end := f.Window()
			hasEnded := end != 0 && end <= incident.At
			return Recurs(f) && start <= incident.At && !hasEnded
		})
		if isFailure && isRecurring && incident.At <= until {
			times = append(times, incident.At)
		}
	}
	return slices.Compact(times)
}

// Gap is an interval that is removed from a run, so that all later events happen earlier.
type Gap struct{ From, To time.Duration }

// Close returns the time to which an event moves when the gap is removed.
func (g Gap) Close(at time.Duration) time.Duration {
	return min(at, g.From) + max(at-g.To, 0)
}

// RemoveFrom returns a copy of schedule without the gap and the faults that lie entirely within it.
// Instantaneous faults are kept.
func (g Gap) RemoveFrom(schedule sim.Schedule) sim.Schedule {
	kept := sim.Schedule{}
	for _, f := range schedule {
		start, end := f.Window()
		if isWithin := start < end && g.From <= start && end <= g.To; !isWithin {
			kept = append(kept, Moved(f, g.Close(start), g.Close(end)))
		}
	}
	return kept
}
