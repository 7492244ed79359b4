package sequence

import (
	"math"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// disruption is a period during which a fault of a scenario is active.
type disruption struct {
	start, end time.Duration // end is forever if the fault never ends
	subject    string
	fault      sim.Fault // nil for a crash, pause or partition, and for the loss setting
	victims    []node.ID
}

const forever = time.Duration(math.MaxInt64 - 1)

// findDisruption returns the first fault that is active at or after from.
func (r *run) findDisruption(from time.Duration) (d disruption, found bool) {
	for i, incident := range r.Incidents {
		d = disruption{start: incident.At, end: forever, subject: r.subjectOf(i), fault: incident.Fault}
		if d.subject == "" || r.causesOutage(i) {
			continue
		}
		if incident.Kind != causal.FaultBegan {
			d.victims, d.end = r.extentOfOutage(i)
		} else if ended := r.endOf(incident); ended != nil && isLasting(d.fault) {
			d.end = ended.At
		}
		isOver := d.fault != nil && !isLasting(d.fault) && d.start < from
		if d.end >= from && !isOver {
			return d, true
		}
	}
	return disruption{end: forever, subject: describeLoss(r.Loss)}, r.Loss > 0
}

// causesOutage reports whether the incident with index i begins a fault that immediately causes a
// crash or a partition, which is a separate incident.
func (r *run) causesOutage(i int) bool {
	return r.Incidents[i].Kind == causal.FaultBegan && r.lastSimultaneous(i) > i && r.Incidents[i+1].Kind != causal.FaultBegan
}

// extentOfOutage returns the servers that are down, paused or isolated after the incident with index
// i and any simultaneous incidents, and the time at which that outage ends.
func (r *run) extentOfOutage(i int) (victims []node.ID, end time.Duration) {
	began := r.Incidents[i]
	i = r.lastSimultaneous(i)
	for id := range r.ServerIDs() {
		if !r.conditionAfter(id, &r.Incidents[i]).isAvailable() {
			victims = append(victims, id)
		}
	}
	for _, next := range r.Incidents[i+1:] {
		if next.Kind != causal.FaultBegan && next.Machine == began.Machine {
			return victims, next.At
		}
	}
	return victims, forever
}

// lastSimultaneous returns the index of the last incident that happens together with the one at index
// i. An immediate restart is a separate step.
func (r *run) lastSimultaneous(i int) int {
	for i+1 < len(r.Incidents) && r.Incidents[i+1].At == r.Incidents[i].At {
		if r.Incidents[i+1].Kind == causal.Restarted && r.Incidents[i].Kind == causal.Crashed {
			break
		}
		i++
	}
	return i
}

// selectDisruption selects an operation during the first fault, and the recovery from that fault.
func (e *Episode) selectDisruption(from time.Duration) bool {
	d, found := e.findDisruption(from)
	if !found || e.isScript() {
		return false
	}
	e.Subject, e.Stepwise = d.subject, true
	if d.subject == membershipSubject && e.chooseMembershipChange(d) {
		return true
	}
	start := max(from, d.start)
	if o, found := e.typicalOperation(start, d.end); found {
		e.chooseOperation(o)
		e.chooseLosses()
		e.chooseDuplicates()
		if d.fault != nil && !isLasting(d.fault) {
			e.addStanding(FaultColumn, "Earlier", e.describeFault(d.fault))
		}
	} else {
		e.chooseStall(start, d)
	}
	if d.end != forever {
		e.chooseCatchUp(d)
	}
	if e.start > e.end {
		return false
	}
	e.chooseStandingOutages()
	e.chooseStandingFaults(true)
	return true
}

// chooseLosses adds the copies of the chosen broadcasts that were sent to servers that are down.
func (e *Episode) chooseLosses() {
	for _, m := range e.SentIn(e.start.nextCall(), e.end.call()) {
		if m.BetweenServers() && m.Dropped && e.focus != 0 && e.Covers(m, e.focus) && e.chosen[m] == 0 && e.isForDownMachine(m) {
			e.chosen[m] = optional
		}
	}
}

// chooseDuplicates adds the second deliveries of the chosen requests between servers.
func (e *Episode) chooseDuplicates() {
	for call, last := e.start.nextCall(), e.end.call(); call <= last; call++ {
		if e.deliversDuplicate(call, e.focus) {
			e.choose(e.Deliveries[call], causing)
			e.chooseResponses(e.Deliveries[call], last)
		}
	}
}

// chooseResponses adds the responses to every copy of a request, up to the call last.
func (e *Episode) chooseResponses(request *message, last causal.Index) {
	for _, m := range e.SentIn(request.Cause, last) {
		if answered := e.RequestOf(m); answered != nil && answered.ID == request.ID {
			e.choose(m, optional)
		}
	}
}

// deliversDuplicate reports whether a call receives a duplicate of a message with the entry at index.
func (r *run) deliversDuplicate(call causal.Index, index uint64) bool {
	m := r.Deliveries[call]
	return m != nil && index != 0 && r.IsDuplicate(m) && r.Covers(m, index) && !r.IsResponseType(m)
}

// chooseStall adds a fault during which no operation completes, and the first entry that it delays.
func (e *Episode) chooseStall(start time.Duration, d disruption) {
	if start == d.start {
		e.chooseFaults(start, start)
	}
	first, last := e.FirstCallAt(start), e.FirstCallAt(d.end)-1
	proposal, index := e.chooseFirstProposal(first, e.FinalCall())
	if proposal == causal.None {
		e.chooseElections(first, last)
		return
	}
	if i := slices.IndexFunc(e.Elections, func(call causal.Index) bool { return first <= call && call <= proposal }); i >= 0 {
		e.chooseElections(first, e.Elections[i])
	}
	if commit := e.CommitOf(proposal, index); commit != causal.None {
		e.chooseFaults(d.end, min(d.end, e.Calls[commit].At))
		e.chooseCommit(proposal, commit, index)
	}
}

// chooseFirstProposal adds the first entry that a leader appends between two calls. It returns the
// call that appended the entry, or None.
func (e *Episode) chooseFirstProposal(first, last causal.Index) (call causal.Index, index uint64) {
	for call := first; call <= last; call++ {
		if changed := e.ChangedIndexes(call); len(changed) > 0 && e.proposes(call, changed[0]) {
			request := e.requestFor(call, changed[0])
			if request != nil && request.Cause < first {
				continue
			}
			e.choose(request, causing)
			e.chooseFirstOffer(call, last, changed[0])
			e.focus = max(e.focus, changed[0])
			return call, changed[0]
		}
	}
	return causal.None, 0
}

// chooseCatchUp adds the end of an outage, and the messages with which one of its victims obtains
// the entries that it has missed. With minimal detail, it only records their omission.
func (e *Episode) chooseCatchUp(d disruption) {
	first := e.FirstCallAt(d.end)
	var committed uint64
	for id := range e.ServerIDs() {
		committed = max(committed, e.StatusAfter(e.LastCallBefore(id, first)).Committed)
	}
	for call := first; call <= e.FinalCall() && !e.Elects(call); call++ {
		isVictim := slices.Contains(d.victims, e.MachineOf(call))
		if isVictim && e.Trigger(call) != nil && slices.Contains(e.ChangedIndexes(call), committed) && e.holds(call, committed) {
			if e.detail == Minimal {
				e.OmitsCatchUp = true
				return
			}
			e.chooseFaults(d.end, d.end)
			e.chooseExchange(first, call)
			e.focus = max(e.focus, committed)
			return
		}
	}
}

// holds reports whether a server's log or snapshot contains the entry at index after a call.
func (r *run) holds(call causal.Index, index uint64) bool {
	return index <= r.StatusAfter(call).Committed || r.Entry(call, index) != node.LogEntry{}
}

// chooseMembershipChange adds an operator's request and the commits of the resulting membership
// entries. It reports whether there are any.
func (e *Episode) chooseMembershipChange(d disruption) (found bool) {
	first, last := e.FirstCallAt(d.start), e.FinalCall()
	if requests := e.operatorRequests(first, last); len(requests) > 1 {
		last = requests[1].Cause
	}
	for call := first; call <= last; call++ {
		for _, index := range e.ChangedIndexes(call) {
			if entry := e.Entry(call, index); !e.proposes(call, index) || entry.Name == "" || entry.Name == "no-op" {
				continue
			}
			if commit := e.CommitOf(call, index); commit != causal.None {
				e.chooseCommit(call, commit, index)
				if !found { // Raft may need a second entry, which is a separate step
					e.anchors = append(e.anchors, positionOf(commit))
				}
				found = true
			}
		}
	}
	if found {
		e.addStanding(RepairColumn, "Operator", e.describeFault(d.fault))
	}
	return found
}
