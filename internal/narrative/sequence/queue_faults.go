package sequence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

// chooseOutages adds the crashes and pauses that kept a machine from receiving or processing the
// message, and the faults that are not visible on a lifeline.
func (e *Episode) chooseOutages(stages []*stage) {
	for m := range e.story.labels {
		until := m.Cause
		if m.Reason == sim.MachineDown { // the receiver may have crashed while m was in flight
			until = e.FirstCallAt(m.Sent + time.Second)
		}
		if outage := e.outageOf(m.To, m.Cause, until); outage != nil {
			e.chooseIncident(outage)
		}
	}
	for _, s := range stages {
		if outage := e.outageDuring(s, e.story.life, e.end.nextCall()); outage != nil && positionBefore(outage.Next) >= e.start {
			e.chooseIncident(outage)
		}
	}
	if crash := e.crashBeforeProcessing(e.story.QueueMessage, e.story.life); crash != nil {
		e.chooseIncident(crash)
	}
	if fault := e.story.fault; fault != nil && fault.Kind != causal.FaultBegan {
		e.chooseIncident(fault)
	}
	e.noteFaults()
}

// noteFaults marks the start and the end of the faults that are not visible on a lifeline, including
// those that began before the message was published.
func (e *Episode) noteFaults() {
	const maxChanges = 3
	var shown []faultChange
	for _, change := range e.faultChanges() {
		p := positionBefore(change.Next)
		isSubject := e.story.fault != nil && e.story.fault.Next == change.Next
		overlaps := change.lastsUntil >= e.start && p <= e.end && !e.isOmitted(p)
		isContext := change.kind == RepairColumn || p < e.start
		if isContext && e.Violation != nil && e.detail == Minimal {
			continue // the violation needs the space
		}
		if isSubject || overlaps {
			shown = append(shown, change)
		}
	}
	if len(shown) > maxChanges { // with random faults, keep those that begin during the message's life
		shown = slices.DeleteFunc(shown, func(c faultChange) bool {
			isMinor := e.detail == Minimal && !sim.TraitsOf(c.Fault).Wipes
			return c.Kind != causal.FaultBegan || positionBefore(c.Next) < e.start || isMinor
		})
		shown = shown[:min(len(shown), maxChanges-1)]
	}
	for _, change := range shown {
		call := min(change.Next, e.FinalCall())
		e.mark(call, e.marks[call])
		e.story.faultNotes[call] = append(e.story.faultNotes[call], change)
	}
}

// faultChange is the start or the end of a fault that is not visible on a lifeline, such as message
// loss or the partition of a client.
type faultChange struct {
	causal.Incident
	lastsUntil position
	kind       ColumnKind
	lines      []Line
}

func (c faultChange) column() *Column { return &Column{Kind: c.kind, Top: c.lines, ClusterWide: true} }

// faultChanges returns the changes in chronological order.
func (r *run) faultChanges() (changes []faultChange) {
	for _, began := range r.Incidents {
		if began.Kind != causal.FaultBegan {
			continue
		}
		isPartition := sim.TraitsOf(began.Fault).Cuts != ""
		cutsOnlyClients := isPartition && r.effectOf(&began) == nil
		if !cutsOnlyClients && !isNotable(began.Fault) {
			continue
		}
		text := r.Hosts.Replace(r.describeHiddenFault(began.Fault))
		start := faultChange{began, positionAfter(r.FinalCall()), FaultColumn, wrapLabel("Fault", text)}
		ending := wrapLabel("Fault ends", text)
		switch {
		case isPartition:
			start.lines, ending = wrapLabel("Partition", text), []Line{{Bold: "Partition"}, {Bold: "heals"}}
		case isOperatorRequest(began.Fault):
			start.kind, start.lines = RepairColumn, wrapLabel("Operator", text)
		}
		if first, last := began.Fault.Window(); first == last && first > 0 {
			start.lastsUntil = positionBefore(began.Next)
		} else if ended := r.endOf(began); ended != nil {
			start.lastsUntil = positionBefore(ended.Next)
			changes = append(changes, faultChange{*ended, start.lastsUntil, RepairColumn, ending})
		}
		changes = append(changes, start)
	}
	slices.SortStableFunc(changes, func(a, b faultChange) int { return cmp.Compare(a.Order, b.Order) })
	return changes
}

// describeHiddenFault is like describeFault, but also names the sides of a partition.
func (r *run) describeHiddenFault(fault sim.Fault) string {
	t := sim.TraitsOf(fault)
	if t.Cuts != "" && t.Direction == sim.BothWays {
		peers, _ := t.Peers.Machines()
		if t.Peers == "" || t.Peers == sim.All || slices.Equal(peers, slices.Collect(r.ServerIDs())) {
			return "isolates " + string(t.Cuts)
		}
		return strings.ReplaceAll(fmt.Sprintf("cuts %s from %s", t.Cuts, t.Peers), "+", ", ")
	}
	return r.describeFault(fault)
}

func filtersMessages(fault sim.Fault) bool {
	t := sim.TraitsOf(fault)
	return t.ByType && t.Affects == sim.PartLinks && !t.OnlyHandlers
}

// effectOf returns the crash, pause or server partition with which a fault began, or nil.
func (r *run) effectOf(began *causal.Incident) *causal.Incident {
	t := sim.TraitsOf(began.Fault)
	causes := map[causal.IncidentKind]bool{causal.Crashed: t.Stops != "", causal.Paused: t.Pauses, causal.LinksChanged: t.Cuts != "" || t.AroundLeader}
	for i, incident := range r.Incidents {
		if incident.At == began.At && causes[incident.Kind] {
			return &r.Incidents[i]
		}
	}
	return nil
}

// firstFaultAfter returns the first fault at or after p, as its visible effect if it has one. It
// returns nil if there is no such fault.
func (r *run) firstFaultAfter(p position) *causal.Incident {
	for i := range r.Incidents {
		began := &r.Incidents[i]
		if began.Kind != causal.FaultBegan || positionBefore(began.Next) < p {
			continue
		}
		if effect := r.effectOf(began); effect != nil {
			return effect
		}
		if isNotable(began.Fault) || sim.TraitsOf(began.Fault).Cuts != "" {
			return began
		}
	}
	return nil
}

// faultName names the result of firstFaultAfter for a title, as in "follower crash".
func (r *run) faultName(fault *causal.Incident, affectsConsumer bool) string {
	if fault.Machine == 0 {
		if fault.Fault == nil || sim.TraitsOf(fault.Fault).Cuts != "" {
			return "network partition"
		}
		if filtersMessages(fault.Fault) {
			return "network fault"
		}
		return r.titleOf(fault.Fault)
	}
	victims := 0
	for _, other := range r.Incidents {
		if other.At == fault.At && other.Kind == fault.Kind && causal.IsServer(other.Machine) {
			victims++
		}
	}
	role := r.victimRole(fault)
	switch {
	case affectsConsumer:
		role = "consumer"
	case !causal.IsServer(fault.Machine):
		role = "producer"
	case victims > 1:
		return fmt.Sprintf("%s of %d servers", outageName(fault), victims)
	}
	return role + " " + outageName(fault)
}

// chooseIncident extends the episode to an incident, and ensures that the incident gets a column.
func (e *Episode) chooseIncident(incident *causal.Incident) {
	e.include(positionBefore(incident.Next))
	for i := range e.Incidents {
		if &e.Incidents[i] == incident && !slices.Contains(e.faults, i) {
			e.faults = append(e.faults, i)
		}
	}
}

// chooseLeaderChanges adds the elections during the episode.
func (e *Episode) chooseLeaderChanges() {
	start, end := e.start, e.end
	for i, elected := range e.Elections {
		if p := positionOf(elected); p < start || p > end || e.isOmitted(p) {
			continue
		}
		if i > 0 {
			if lost, found := e.findIncidentOf(i); found {
				e.chooseIncident(&e.Incidents[lost.faults[0]])
			}
		}
		// A backup takes over without an election, so there are no messages to show.
		if i == 0 || e.detail >= Condensed || len(e.story.omitted) > 0 || e.Trigger(elected) == nil {
			e.note(elected, Elected, newLeaderLines()...)
			e.story.omitsElection = e.story.omitsElection || e.Trigger(elected) != nil
			continue
		}
		e.chooseElections(max(e.start.nextCall(), e.Elections[i-1]+1), elected)
	}
}
