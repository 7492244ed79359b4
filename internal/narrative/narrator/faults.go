package narrator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// dependOn records that an event at the given distance depends on an incident.
func (n *narrator) dependOn(incident *causal.Incident, distance int) {
	if known, ok := n.causes[incident]; !ok || distance < known {
		n.causes[incident] = distance
	}
}

// faultEvents returns the events for the faults that led to the given events.
func (n *narrator) faultEvents(explained []Event) (events []Event) {
	since, until := n.end, time.Duration(0)
	for _, e := range explained {
		until = max(until, e.At)
		if e.Distance <= 1 {
			since = min(since, e.At)
		}
	}
	if n.Topic != Safety || n.Message != nil || len(explained) == 0 {
		until = n.end
	}
	for i := range n.Incidents {
		incident := &n.Incidents[i]
		if incident.At > until || n.violator != causal.None && incident.Next > n.violator+1 {
			break
		}
		e, ok := n.describeIncident(i)
		if !ok {
			continue
		}
		e.At, e.Call, e.Incident = incident.At, incident.Next, incident
		isRequired := n.AllFaults && n.isScheduled(i)
		switch distance, isCause := n.causes[incident]; {
		case isCause && isRequired:
			e.Distance = 0
		case isCause:
			e.Distance = distance
		case isRequired:
			e.Key = e.Text
		case n.endOfIncident(i) >= since:
			e.Key = e.Text
			e.Distance += 2
		case n.AllFaults:
			e.Key = e.Text
			e.Distance += 3
		default:
			continue
		}
		events = append(events, e)
	}
	return events
}

// isScheduled reports whether an incident is the start of a fault in the schedule, rather than one
// of the many later effects of a fault that reacts to events.
func (n *narrator) isScheduled(i int) bool {
	return slices.ContainsFunc(n.Incidents[:i+1], func(other causal.Incident) bool {
		return other.Kind == causal.FaultBegan && other.At == n.Incidents[i].At
	})
}

// describeIncident returns the event for the incident with the given index. Its distance is zero
// for a fault, and one for a recovery. It returns false if another event describes the incident.
func (n *narrator) describeIncident(i int) (e Event, ok bool) {
	incident := &n.Incidents[i]
	id := incident.Machine
	switch incident.Kind {
	case causal.FaultBegan:
		sentence, affected := n.Fault(incident.Fault)
		if end, ok := n.unplannedEnd(incident); ok && sentence != "" {
			sentence = fmt.Sprintf("%s, until %s.", strings.TrimSuffix(sentence, "."), n.Clock(end))
		}
		if len(affected) < len(n.Servers) {
			sentence += n.nameLeader(affected, incident.Next)
		}
		if traits := sim.TraitsOf(incident.Fault); traits.Heals != "" || traits.Repairs != "" {
			e.Distance = 1
		}
		e.Text = sentence
		return e, sentence != "" && !n.isShownAsLinks(i)
	case causal.LinksChanged:
		e.Text = n.describeCut(incident)
		if len(incident.Cut) == 0 {
			e.Distance = 1
		} else if n.onlyRestoresLinks(i) {
			e.Text = "Some links are restored. " + e.Text
		}
	case causal.Crashed:
		return n.describeCrash(incident), true
	case causal.Restarted:
		if n.steps[incident.Next] != nil || int(incident.Next) >= len(n.Calls) {
			return e, false
		}
		e.Text, e.Distance = n.describeRestart(incident.Next, false), 1
		if e.Text == n.name(id)+" restarts." {
			e.subject, e.plural = id, restart
		}
	default:
		return e, false // a pause is described by its fault
	}
	return e, true
}

// unplannedEnd returns the time at which a fault without an end time was ended, as by a script.
func (n *narrator) unplannedEnd(began *causal.Incident) (at time.Duration, ok bool) {
	if _, end := began.Fault.Window(); end > 0 || n.InSteps {
		return 0, false
	}
	for _, ended := range n.FaultEnds {
		if ended.Order > began.Order && ended.Fault == began.Fault {
			return ended.At, true
		}
	}
	return 0, false
}

func (n *narrator) describeCrash(incident *causal.Incident) Event {
	subject := n.subject(incident.Machine, incident.Next-1)
	switch {
	case incident.Exit != "":
		return Event{Text: fmt.Sprintf("%s exits: %s.", subject, Shortened(incident.Exit, 100))}
	case incident.Syncing && n.Topic == Safety:
		return Event{Text: subject + " crashes before its disk sync completes."}
	}
	return Event{Text: subject + " crashes.", subject: incident.Machine, plural: "crash"}
}

// isShownAsLinks reports whether a fault only breaks or restores links between servers, so that the
// resulting state of the links is more informative than the fault's name.
func (n *narrator) isShownAsLinks(i int) bool {
	traits := sim.TraitsOf(n.Incidents[i].Fault)
	if traits.Affects != sim.PartLinks || traits.Triggered || i+1 == len(n.Incidents) {
		return false
	}
	next := &n.Incidents[i+1]
	return next.Kind == causal.LinksChanged && next.At == n.Incidents[i].At && !next.AffectsClients
}

// endOfIncident returns the time at which the effect of an incident ends.
func (n *narrator) endOfIncident(i int) time.Duration {
	incident := &n.Incidents[i]
	switch incident.Kind {
	case causal.FaultBegan:
		if _, end := incident.Fault.Window(); end > 0 {
			return end
		}
		return n.end
	case causal.Restarted:
		return incident.At
	}
	for _, later := range n.Incidents[i+1:] {
		restarts := incident.Kind == causal.Crashed && later.Kind == causal.Restarted && later.Machine == incident.Machine
		if restarts || incident.Kind == causal.LinksChanged && later.Kind == causal.LinksChanged {
			return later.At
		}
	}
	if incident.Kind == causal.LinksChanged && len(incident.Cut) == 0 {
		return incident.At
	}
	return n.end
}

// isStopped reports whether a machine is down or paused just before a call.
func (n *narrator) isStopped(id node.ID, next causal.Index) bool {
	return n.isDown(id, next) || n.lastIncident(id, next, causal.Paused, causal.Resumed) == causal.Paused
}

func (n *narrator) isDown(id node.ID, next causal.Index) bool {
	return n.lastIncident(id, next, causal.Crashed, causal.Restarted) == causal.Crashed
}

// lastIncident returns whichever of the given kinds last happened to a machine before a call, or zero.
func (n *narrator) lastIncident(id node.ID, next causal.Index, kinds ...causal.IncidentKind) (kind causal.IncidentKind) {
	for _, incident := range n.Incidents {
		if incident.Next <= next && incident.Machine == id && slices.Contains(kinds, incident.Kind) {
			kind = incident.Kind
		}
	}
	return kind
}

// firstIncident returns a machine's first incident of a kind between two calls, or nil.
func (n *narrator) firstIncident(id node.ID, kind causal.IncidentKind, after, before causal.Index) *causal.Incident {
	for i, incident := range n.Incidents {
		if incident.Machine == id && incident.Kind == kind && after < incident.Next && incident.Next <= before {
			return &n.Incidents[i]
		}
	}
	return nil
}

// leads reports whether a server is running and considers itself the leader after a call, which may
// be on any machine.
func (n *narrator) leads(id node.ID, call causal.Index) bool {
	return causal.IsServer(id) && n.LeadsAfter(n.LastCallBefore(id, call+1)) && !n.isDown(id, call)
}

// subject returns a machine's name for use as the subject of a sentence, noting if the machine is
// the leader after the given call.
func (n *narrator) subject(id node.ID, call causal.Index) string {
	if n.leads(id, call) {
		return n.name(id) + ", the leader,"
	}
	return n.name(id)
}

// nameLeader returns a sentence such as " S1 is the leader." if one of the given machines is a
// leader before the call next, and "" otherwise.
func (n *narrator) nameLeader(machines []node.ID, next causal.Index) string {
	leaders := slices.DeleteFunc(slices.Clone(machines), func(id node.ID) bool { return !n.leads(id, next-1) })
	if len(leaders) == 0 {
		return ""
	}
	return " " + n.list(leaders) + byNumber(leaders, " is the leader.", " each claim to be the leader.")
}
