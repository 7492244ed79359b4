package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// selectFailover selects the first change of leader that completes at or after from.
func (e *Episode) selectFailover(from time.Duration) bool {
	if e.opening.noFailover || e.isScript() {
		return false
	}
	for i := 1; i < len(e.Elections); i++ {
		elected := e.Elections[i]
		// Early elections in which no leader did any work are part of the cluster's start.
		if e.Calls[elected].At < from || e.isStartup(i) {
			continue
		}
		if e.chooseRemoval(from, i) {
			return true
		}
		lost := e.chooseLoss(e.Elections[i-1], elected)
		e.chooseElections(lost.position.nextCall(), elected)
		e.chooseRecovery(elected, e.FinalCall())
		if e.detail == Everything && e.opening.interrupted {
			e.startsWithWrite = e.chooseInterruptedWrite(e.Elections[i-1], lost, elected)
		}
		if e.detail == Everything && !e.startsWithWrite {
			e.chooseNextWrite(elected)
		}
		e.Subject = lost.subject
		e.Failover, e.Failovers = e.countFailovers(i+1), e.countFailovers(len(e.Elections))
		e.repair = e.findRepair(lost, e.MachineOf(e.Elections[i-1]))
		e.lostAt = lost.at
		if lost.subject == quorumSubject {
			e.chooseQuorumLoss(lost, e.Elections[i-1], elected)
		}
		e.chooseStandingFaults(true)
		return true
	}
	return false
}

// chooseRemoval adds the membership change that removed a leader, followed by the election with the
// given number. It reports whether the election has such a cause.
func (e *Episode) chooseRemoval(from time.Duration, number int) bool {
	elected := e.Elections[number]
	d, found := e.findDisruption(from)
	if !found || d.subject != membershipSubject || d.start > e.Calls[elected].At {
		return false
	}
	members, _ := sim.TraitsOf(d.fault).Members.Machines()
	if slices.Contains(members, e.MachineOf(e.Elections[number-1])) || !e.chooseMembershipChange(d) {
		return false
	}
	e.Subject, e.Stepwise = membershipSubject, true
	e.chooseElections(e.FirstCallAt(d.start), elected)
	return true
}

// lacksQuorum reports whether no majority of the members is available after the incident with index i
// and any simultaneous incidents.
func (r *run) lacksQuorum(i int) bool {
	incident := &r.Incidents[r.lastSimultaneous(i)]
	members, available := r.membersBefore(incident.Next), 0
	for _, id := range members {
		if r.conditionAfter(id, incident).isAvailable() {
			available++
		}
	}
	return 2*available <= len(members)
}

// chooseQuorumLoss adds a write that the leader cannot commit, and the return of the quorum.
func (e *Episode) chooseQuorumLoss(lost loss, previous, elected causal.Index) {
	e.Stepwise = true
	tenure := e.Tenure(previous)
	last := tenure[len(tenure)-1]
	e.chooseFirstProposal(lost.position.nextCall(), min(last, elected))
	calls := e.Machine(e.MachineOf(previous)).Calls
	if i := slices.Index(calls, last) + 1; i < len(calls) && calls[i] < elected && e.stepsDown(calls[i]) {
		e.mark(calls[i], Timeout)
	}
	if _, end := e.extentOfOutage(lost.faults[0]); end <= e.Calls[elected].At {
		e.chooseFaults(end, end)
	}
}

// countFailovers returns the number of leader changes among the first n elections.
func (r *run) countFailovers(n int) (count int) {
	for i := 1; i < n; i++ {
		if !r.isStartup(i) {
			count++
		}
	}
	return count
}

// isStartup reports whether the election with the given number replaced a leader that had neither
// committed anything nor suffered a fault.
func (r *run) isStartup(number int) bool {
	tenure := r.Tenure(r.Elections[number-1])
	last := tenure[len(tenure)-1]
	status := r.StatusAfter(last)
	faulty := len(r.Incidents) > 0 && r.Incidents[0].Next <= r.Elections[number]
	return !faulty && status.Committed == 0 && len(r.Operations) > 0 && r.Operations[0].Ended > r.Calls[last].At
}

// selectFirstElection selects the election of the first leader. It is the last resort, for runs in
// which no operation completes.
func (e *Episode) selectFirstElection(from time.Duration) bool {
	i := slices.IndexFunc(e.Elections, func(call causal.Index) bool { return e.Calls[call].At >= from })
	if i < 0 || e.isScript() {
		return false
	}
	e.chooseElections(0, e.Elections[i])
	e.chooseRecovery(e.Elections[i], e.FinalCall())
	e.Subject = "First election"
	return true
}

const (
	transferSubject     = "Leadership transfer"
	membershipSubject   = "Membership change"
	quorumSubject       = "Loss of the quorum"
	clusterCrashSubject = "Crash of all servers"
)

// loss is the event with which a cluster lost its leader.
type loss struct {
	position position
	at       time.Duration
	subject  string
	heard    *message // the old leader's last message, if no fault explains the loss
	faults   []int    // indexes of the incidents that caused the loss
}

// chooseLoss finds out why the leader that was elected in the call previous had to be replaced by
// the call until, and adds that event.
func (e *Episode) chooseLoss(previous, until causal.Index) loss {
	leader := e.MachineOf(previous)
	// The leader was still working when it last committed an entry before its successor campaigned.
	working, campaign := previous, e.CandidacyStart(until)
	for _, call := range e.Tenure(previous) {
		if call < campaign && e.StatusAfter(call).Committed > e.StatusBefore(call).Committed {
			working = call
		}
	}
	lost, found := e.findIncident(leader, previous, until)
	if !found {
		lost = e.findSilence(leader, working, until)
	}
	e.include(lost.position)
	e.faults = append(e.faults, lost.faults...)
	e.choose(lost.heard, causing)
	// If the old leader is still running, its first lost broadcast shows why the others time out.
	if e.detail < Minimal {
		e.chooseLostBroadcast(leader, lost.position.nextCall(), until)
	}
	return lost
}

// findIncident returns the crash, pause or partition that disabled a leader between two calls. An
// incident from which the leader recovered does not qualify.
func (e *Episode) findIncident(leader node.ID, previous, until causal.Index) (lost loss, found bool) {
	campaign := until
	if elections := e.electionsIn(previous+1, until); len(elections) > 0 {
		campaign = elections[len(elections)-1].first
	}
	for i, incident := range e.Incidents {
		if incident.Next <= previous || incident.Next > until {
			continue
		}
		subject := ""
		switch {
		case incident.Machine == leader && incident.Kind == causal.Crashed:
			subject = "Leader crash"
			if e.areAllDown(e.membersKnownTo(leader, incident.Next), i) {
				subject = clusterCrashSubject
			}
		case incident.Machine == leader && incident.Kind == causal.Paused:
			subject = "Leader pause"
		case incident.Kind == causal.LinksChanged && touches(incident.Cut, leader):
			subject = "Network partition"
			if isOneWay(e.cutBefore(positionOf(incident.Next))) {
				subject = "One-way partition"
			}
		case incident.Machine != 0 && e.lacksQuorum(i) && e.conditionAfter(leader, &e.Incidents[e.lastSimultaneous(i)]).isAvailable():
			subject = quorumSubject
		}
		recovered := found && e.ledAgain(leader, lost.position.nextCall(), min(incident.Next, campaign))
		if subject != "" && (!found || recovered) && e.LeadsAfter(e.LastCallBefore(leader, incident.Next)) {
			lost, found = loss{position: positionBefore(incident.Next), at: incident.At, subject: subject, faults: []int{i}}, true
		}
	}
	if lost.subject == quorumSubject { // the leader may still reach every running server
		_, end := e.extentOfOutage(lost.faults[0])
		return lost, !e.ledAgain(leader, e.FirstCallAt(end), campaign)
	}
	return lost, found && !e.ledAgain(leader, lost.position.nextCall(), campaign)
}

func touches(cut []causal.Link, id node.ID) bool {
	return slices.ContainsFunc(cut, func(l causal.Link) bool { return l.From == id || l.To == id })
}

// isOneWay reports whether links are cut, but none of them in both directions.
func isOneWay(cut []causal.Link) bool {
	return len(cut) > 0 && !slices.ContainsFunc(cut, func(l causal.Link) bool {
		return slices.Contains(cut, causal.Link{From: l.To, To: l.From})
	})
}

// areAllDown reports whether there are multiple servers, and all of them are down after the incident
// with index i and any simultaneous incidents.
func (r *run) areAllDown(servers []node.ID, i int) bool {
	i = r.lastSimultaneous(i)
	return len(servers) > 1 && !slices.ContainsFunc(servers, func(id node.ID) bool { return !r.conditionAfter(id, &r.Incidents[i]).Down })
}

// ledAgain reports whether a leader exchanged messages with every other running server between two
// calls, which means that the earlier incident was over.
func (r *run) ledAgain(leader node.ID, first, last causal.Index) bool {
	reached := make(map[node.ID]bool)
	for _, m := range r.SentIn(first, last) {
		switch {
		case !m.BetweenServers() || m.From == m.To:
		case m.From == leader && r.LeadsAfter(m.Cause) && m.Reason != sim.MachineDown && !reached[m.To]:
			reached[m.To] = false
		case m.To == leader && m.DeliveredBy(last) && r.LeadsAfter(m.Received):
			if request := r.RequestOf(m); request != nil && request.Cause >= first {
				reached[m.From] = true
			}
		}
	}
	for _, ok := range reached {
		if !ok {
			return false
		}
	}
	return len(reached) > 0
}

// findSilence locates the loss of a leader that was not crashed, paused or partitioned. It returns
// the last fault that began shortly before the first election, or else the leader's last message
// to the first candidate.
func (e *Episode) findSilence(leader node.ID, working, until causal.Index) loss {
	campaign := until
	if elections := e.electionsIn(working+1, until); len(elections) > 0 {
		campaign = elections[0].first
	}
	heard := campaign
	for _, m := range e.SentIn(working, campaign) {
		if m.From == leader && m.To == e.MachineOf(campaign) && m.DeliveredBy(campaign) {
			heard = m.Received
		}
	}
	subject := "Leader change"
	// A message from the leader that makes its receiver campaign transfers the leadership.
	if m := e.Deliveries[e.CandidacyStart(until)]; m != nil && m.From == leader && e.Calls[m.Cause].Leads && !e.IsResponseType(m) {
		heard, campaign, subject = m.Received, m.Received, transferSubject
	}
	lost := loss{position: positionOf(heard), at: e.Calls[heard].At, subject: subject, heard: e.Deliveries[heard]}
	if subject == transferSubject {
		lost.at = e.Calls[lost.heard.Cause].At
	}
	for i, incident := range slices.Backward(e.Incidents) {
		if incident.Kind != causal.FaultBegan || incident.Next > campaign || !isNotable(incident.Fault) {
			continue
		}
		if subject == transferSubject && !isOperatorRequest(incident.Fault) {
			continue
		}
		// A fault that began much earlier would dominate the elapsed time without explaining it.
		if lost.at-incident.At <= max(e.Calls[until].At-lost.at, 100*time.Millisecond) {
			lost.faults = []int{i}
			if subject != transferSubject {
				lost.heard = nil
			}
			// The elapsed time starts at the fault, because that is the first event in the diagram.
			lost.position, lost.at = positionBefore(incident.Next), incident.At
			if lost.heard != nil {
				lost.position = min(lost.position, positionOf(heard))
			}
		}
		if sim.TraitsOf(incident.Fault).Members != "" && len(lost.faults) > 0 {
			lost.subject = membershipSubject
		}
		break
	}
	// A script changes the membership without a fault, so only the member lists reveal the cause.
	if !slices.Contains(e.membersKnownTo(e.MachineOf(until), until+1), leader) {
		lost.subject = membershipSubject
	}
	return lost
}

// isNotable reports whether a fault needs a column, because its effect is not drawn as a crash, a
// pause or a partition.
func isNotable(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return (t.Stops == "" || t.Wipes) && !t.Pauses && t.Cuts == "" && !t.AroundLeader && !t.Triggered && !t.Marker &&
		t.Heals == "" && t.Repairs == ""
}

// chooseLostBroadcast adds the first broadcast in which the network lost a message from leader.
func (e *Episode) chooseLostBroadcast(leader node.ID, first, last causal.Index) {
	for _, m := range e.SentIn(first, last) {
		if !m.BetweenServers() {
			continue
		}
		if e.Campaigns(m) {
			return
		}
		if request := e.RequestOf(m); request != nil && request.Cause < first {
			continue // the round would start before the fault
		}
		involved := m.From == leader || m.To == leader
		if involved && m.Dropped && m.Reason != sim.MachineDown {
			e.chooseRound(m, causing)
			return
		}
	}
}

// chooseInterruptedWrite adds the last write that the old leader logged but did not commit. It
// reports whether there is such a write.
func (e *Episode) chooseInterruptedWrite(previous causal.Index, lost loss, elected causal.Index) bool {
	leader := e.MachineOf(previous)
	last := e.LastCallBefore(leader, lost.position.nextCall())
	status := e.StatusAfter(last)
	command := e.Entry(last, status.Last).Command
	if status.Last <= status.Committed || command == "" {
		return false
	}
	for _, m := range slices.Backward(e.SentIn(previous, last)) {
		if request, ok := m.Body.(rsm.Request); ok && m.To == leader && m.DeliveredBy(last) && string(request.Command) == command {
			e.choose(m, causing)
			e.chooseProposal(m, min(elected, e.FirstCallAt(lost.at+1)))
			return true
		}
	}
	return false
}

// chooseNextWrite adds the first write that a new leader commits for a client.
func (e *Episode) chooseNextWrite(elected causal.Index) {
	var first causal.Operation
	for _, o := range e.Operations {
		if o.Write && o.Completed && o.Ended > e.Calls[elected].At && (!first.Completed || o.Ended < first.Ended) {
			first = o
		}
	}
	tenure := e.Tenure(elected)
	if reply := e.ReplyTo(first); reply != nil && slices.Contains(tenure, reply.Cause) {
		e.chooseService(max(e.start.nextCall(), e.FirstCallAt(first.Called)), reply)
	}
}
