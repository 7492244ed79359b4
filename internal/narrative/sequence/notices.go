package sequence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/simulation/faultfield"
	"quorumlab/node"
	"quorumlab/sim"
)

// notice is a labelled column that changes no lifeline, such as the end of a network fault.
type notice struct {
	kind     ColumnKind
	position position
	at       time.Duration
	lines    []Line
	order    int     // as in causal.Incident, or zero
	client   node.ID // that the label names, or zero
	culprit  node.ID // server that breaks a rule, or zero
}

func (e *Episode) addNotice(n notice) {
	e.notices = append(e.notices, n)
	e.include(n.position)
}

// addStanding adds a label for something that happened before the episode.
func (e *Episode) addStanding(kind ColumnKind, heading, text string) {
	e.standing = append(e.standing, notice{kind: kind, lines: wrapLabel(heading, text)})
}

// chooseFaults adds the start and the end of every fault between two times, inclusive.
func (e *Episode) chooseFaults(start, end time.Duration) {
	for i, incident := range e.Incidents {
		if incident.At < start || incident.At > end {
			continue
		}
		e.include(positionBefore(incident.Next))
		e.anchors = append(e.anchors, positionBefore(incident.Next))
		// A forced election timeout is labelled together with its campaign.
		if forcesTimer(incident) && slices.ContainsFunc(e.AllCampaigns, func(c *causal.Campaign) bool { return e.Calls[c.Timeout].At == incident.At }) {
			continue
		}
		if incident.Kind != causal.FaultBegan || isNotable(incident.Fault) {
			e.faults = append(e.faults, i)
		}
	}
	for _, ended := range e.FaultEnds {
		if start <= ended.At && ended.At <= end && isLasting(ended.Fault) && !sim.TraitsOf(ended.Fault).Wipes {
			lines := wrapLabel("Fault ends", e.describeFault(ended.Fault))
			e.addNotice(notice{kind: RepairColumn, position: positionBefore(ended.Next), at: ended.At, lines: lines, order: ended.Order})
		}
	}
}

// isLasting reports whether a fault has a duration and needs a label.
func isLasting(f sim.Fault) bool {
	start, end := f.Window()
	isInstant := start == end && start != 0
	return isNotable(f) && !isInstant && !isOperatorRequest(f)
}

// endOf returns the end of the fault that began in an incident, or nil if it never ends.
func (r *run) endOf(began causal.Incident) *causal.Incident {
	for i, ended := range r.FaultEnds {
		if ended.Order > began.Order && ended.Fault.String() == began.Fault.String() {
			return &r.FaultEnds[i]
		}
	}
	return nil
}

// chooseStandingFaults labels the faults that began before the episode and are still active. Unless
// always is true, it does so only if the episode shows a lost message.
func (e *Episode) chooseStandingFaults(always bool) {
	const maxFaults = 2
	if e.Loss > 0 {
		e.addStanding(FaultColumn, "Fault", describeLoss(e.Loss))
	}
	for m := range e.chosen {
		always = always || m.Lost
	}
	for _, incident := range e.Incidents {
		if !always || incident.Kind != causal.FaultBegan || positionBefore(incident.Next) >= e.start || !isLasting(incident.Fault) {
			continue
		}
		if ended := e.endOf(incident); ended == nil || positionBefore(ended.Next) > e.start {
			e.addStanding(FaultColumn, "Fault", e.describeFault(incident.Fault))
		}
	}
	if n := len(e.standing); n > maxFaults {
		e.standing = nil
		e.addStanding(FaultColumn, fmt.Sprint(n, " faults"), "active")
	}
}

// chooseStandingOutages labels the servers that crashed or were paused before the episode.
func (e *Episode) chooseStandingOutages() {
	var down, paused []node.ID
	for _, id := range e.serverLanes() {
		if c := e.conditionBefore(id, e.start); c.Down {
			down = append(down, id)
		} else if c.Paused {
			paused = append(paused, id)
		}
	}
	if down != nil {
		e.addStanding(FaultColumn, "Crashed", e.names(down))
	}
	if paused != nil {
		e.addStanding(FaultColumn, "Paused", e.names(paused))
	}
}

func describeLoss(probability float64) string {
	return sim.Describe(sim.Disturbance{Loss: probability}).Short
}

// describeFault returns a fault's short description, with the servers that its roles selected and
// the message types of the run's protocol.
func (r *run) describeFault(f sim.Fault) string {
	victims := r.Victims[f.String()]
	if resolved := r.LinkFaults[f.String()]; resolved != nil {
		f = resolved
	} else if len(victims) == 1 {
		f = sim.WithTarget(f, sim.Machine(victims[0]))
	}
	return r.Hosts.Replace(sim.Describe(faultfield.ReplaceTypes(f, r.expandPurposes)).Short)
}

// expandPurposes replaces the purposes in a list such as sim.Filter.Types with their message types.
func (r *run) expandPurposes(list string) string {
	types := strings.Split(list, "+")
	for i, name := range types {
		for purpose, listed := range r.Purposes {
			if listed != "" && name == node.Purpose(purpose).String() {
				types[i] = listed
			}
		}
	}
	return strings.Join(types, "+")
}

// forcesTimer reports whether an incident makes a timer expire early.
func forcesTimer(incident causal.Incident) bool {
	return incident.Fault != nil && sim.TraitsOf(incident.Fault).OnlyHandlers && !isLasting(incident.Fault)
}
