package sequence

import (
	"maps"
	"slices"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/sim"
)

// chooseOutages extends the episode back to the crashes and pauses of the machines to which its
// messages were sent, and adds the faults that are not visible on a lifeline.
func (e *Episode) chooseOutages() {
	const maxFaults = 2
	for m := range e.story.labels {
		until := m.Cause
		if m.Reason == sim.MachineDown { // the receiver may have crashed while m was in flight
			until = e.FirstCallAt(m.Sent + time.Second)
		}
		if outage := e.outageOf(m.To, m.Cause, until); outage != nil {
			e.include(positionBefore(outage.Next))
		}
	}
	for i, incident := range e.Incidents {
		p := positionBefore(incident.Next)
		visible := e.start <= p && p <= e.end && !e.isSkipped(p)
		if visible && incident.Kind == causal.FaultBegan && isNotable(incident.Fault) && len(e.faults) < maxFaults {
			if sim.TraitsOf(incident.Fault).Wipes || e.detail < Minimal {
				e.faults = append(e.faults, i)
			}
		}
	}
}

// chooseLeaderChanges adds the elections during the episode.
func (e *Episode) chooseLeaderChanges() {
	start, end := e.start, e.end
	for i, elected := range e.elections {
		if p := positionOf(elected); p < start || p > end || e.isSkipped(p) {
			continue
		}
		if i > 0 {
			if lost, found := e.findIncidentOf(i); found {
				e.include(lost.position)
			}
		}
		// A backup takes over without an election, so there are no messages to show.
		if i == 0 || e.detail >= Condensed || len(e.skips) > 0 || e.trigger(elected) == nil {
			e.note(elected, Elected, Line{Bold: "New"}, Line{Bold: "leader"})
			continue
		}
		e.chooseElections(max(e.start.nextCall(), e.elections[i-1]+1), elected)
	}
}

// collapseFaults summarises the waits between two events of the message during which too many
// faults happened to draw them all. The first incident of a client remains, because it is usually
// the reason for the wait.
func (e *Episode) collapseFaults() {
	maxIncidents := [...]int{Everything: 8, WithoutWrite: 6, Condensed: 4, Minimal: 3}[e.detail]
	calls := append(slices.Collect(maps.Keys(e.marks)), e.start.nextCall(), e.end.nextCall()-1)
	for m := range e.chosen {
		calls = append(calls, m.Cause, max(m.Cause, m.received))
	}
	slices.Sort(calls)
	calls = slices.Compact(calls)
	for i := 1; i < len(calls); i++ {
		wait := skip{positionBefore(calls[i-1] + 1), positionOf(calls[i]), []string{"Long", "wait"}}
		count, sawClient := 0, false
		for _, incident := range e.Incidents {
			p := positionBefore(incident.Next)
			switch {
			case p < wait.start || p >= wait.end || incident.Kind == causal.FaultBegan:
			case incident.Machine != 0 && !e.involves(incident.Machine):
			case !causal.IsServer(incident.Machine) && !sawClient && count <= maxIncidents:
				wait.start, count, sawClient = positionBefore(incident.Next+1), 0, true
			default:
				count++
			}
		}
		overlaps := func(other skip) bool { return other.start < wait.end && wait.start < other.end }
		if count > maxIncidents && wait.start >= e.start && wait.end <= e.end && !slices.ContainsFunc(e.skips, overlaps) {
			e.skips = append(e.skips, wait)
		}
	}
}
