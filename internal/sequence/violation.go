package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/sim"
)

// maxShownInFull is the number of messages up to which a failing run is shown in its entirety. Most
// counterexamples from an exploration are this short.
const maxShownInFull = 40

// selectViolation selects the events that lead up to the violation in a run, if there is one.
func (e *Episode) selectViolation(time.Duration) bool {
	v := e.Violation
	if v == nil {
		return false
	}
	last := e.violatingCall()
	e.Subject = "Events leading to the violation"
	e.include(positionOf(last))

	if messages := e.sentIn(0, last); len(messages) <= maxShownInFull && e.detail == Everything {
		for _, m := range messages {
			e.choose(m, optional)
			e.includeSend(m)
		}
	}
	operations := v.Operations
	if len(operations) == 0 && v.InLastCall && !e.HasLogs() { // only the writes show the servers' state
		operations = e.lastWrites(v.At)
	}
	if e.detail == Minimal {
		operations = operations[max(0, len(operations)-2):]
	}
	for _, o := range operations {
		e.chooseOperation(o)
		if attempts := e.attemptsOf(o); len(attempts) > 0 {
			e.choose(attempts[0], causing) // the operation's latency starts here
		}
	}
	conflict := e.findConflict(last)
	e.chooseLeaders(last, conflict)
	if v.InLastCall {
		e.chooseLastCall(last)
	}
	if conflict == 0 && v.InLastCall {
		conflict = e.findDivergence(last)
	}
	if conflict != 0 {
		e.focus = conflict
	}
	e.chooseFaults(last)
	e.end = positionAfter(last)
	return true
}

// violatingCall returns the last call up to the time of the violation.
func (r *run) violatingCall() causal.Index { return max(r.FirstCallAt(r.Violation.At+1)-1, 0) }

// lastWrites returns the last two writes that were invoked by the given time.
func (r *run) lastWrites(at time.Duration) []Operation {
	writes := slices.DeleteFunc(slices.Clone(r.Operations), func(o Operation) bool { return !o.Write || o.Called > at })
	return writes[max(0, len(writes)-2):]
}

// chooseLastCall adds the call that violated an invariant, and the round that triggered it.
func (e *Episode) chooseLastCall(last causal.Index) {
	if m := e.trigger(last); m != nil {
		e.chooseRound(m, causing)
	}
	if origin := e.origin(last); e.Calls[origin].Event == sim.Expired {
		e.mark(origin, Timeout)
	}
	if _, marked := e.marks[last]; !marked {
		e.mark(last, NoMark)
	}
	if before, after := e.StatusBefore(last), e.StatusAfter(last); e.leadsAfter(last) && !e.elects(last) && after.Committed > before.Committed {
		e.chooseCommit(e.storedSince(last, after.Committed), last, after.Committed)
	}
}

// storedSince returns the first call of a leader's current tenure in which its log contained the
// entry that is at index after the given call.
func (r *run) storedSince(call causal.Index, index uint64) causal.Index {
	since := causal.None
	for _, other := range slices.Concat(r.elections, r.Writes(r.machineOf(call), index)) {
		if other <= call && r.machineOf(other) == r.machineOf(call) {
			since = max(since, other)
		}
	}
	if since == causal.None {
		return call
	}
	return since
}

// chooseLeaders adds the last changes of leader before the call last, and any failed elections
// after them. For each leader, it also adds the replication of the entry at the index conflict.
func (e *Episode) chooseLeaders(last causal.Index, conflict uint64) {
	count, _ := slices.BinarySearch(e.elections, last+1)
	shown := 2
	if e.detail >= Condensed {
		shown = 1
	}
	for i := max(0, count-shown-1); i < count; i++ {
		elected := e.elections[i]
		switch {
		case i < count-shown:
		case i > 0:
			e.chooseElections(e.chooseLoss(e.elections[i-1], elected).position.nextCall(), elected)
		case elected == last, e.detail == Everything && e.Violation.InLastCall:
			e.chooseElections(0, elected)
		}
		switch {
		case conflict != 0:
			e.chooseConflict(elected, last, conflict)
		case i > 0 && i == count-1 && e.detail < Minimal:
			e.chooseRecovery(elected, last)
		}
	}
	switch {
	case count == 0:
		e.chooseElections(0, last)
	case e.elections[count-1] != last:
		previous := e.elections[count-1]
		lost, found := e.findIncident(e.machineOf(previous), previous, last)
		first := previous + 1
		if found {
			e.include(lost.position)
			e.faults = append(e.faults, lost.faults...)
			first = lost.position.nextCall()
		}
		e.chooseElections(max(first, e.start.nextCall()), last)
	}
}

// chooseConflict adds a leader's replication of the entry at index, if the leader wrote or
// committed that entry before the call last.
func (e *Episode) chooseConflict(elected, last causal.Index, index uint64) {
	tenure := e.tenure(elected)
	end := e.LastCallBefore(e.machineOf(elected), min(last, tenure[len(tenure)-1])+1)
	if e.StatusAfter(end).Last < index || e.StatusBefore(elected).Committed >= index {
		return
	}
	since := e.storedSince(end, index)
	if commit := e.commitOf(since, index); commit != causal.None && commit <= last {
		e.chooseCommit(since, commit, index)
		return
	}
	e.chooseReplication(since, end, index, false)
}

// findConflict returns the lowest log index for which the logs after the call last contradict an
// entry that some server had committed, or zero.
func (r *run) findConflict(last causal.Index) uint64 {
	type content struct{ command, name string }
	committed := make(map[uint64]content)
	for call := range last + 1 {
		for i := r.StatusBefore(call).Committed + 1; i <= r.StatusAfter(call).Committed; i++ {
			_, known := committed[i]
			if entry := r.Entry(call, i); !known && entry.Term != 0 {
				committed[i] = content{entry.Command, entry.Name}
			}
		}
	}
	var lowest uint64
	for id := range r.serverIDs() {
		call := r.LastCallBefore(id, last+1)
		status := r.StatusAfter(call)
		// A follower may hold stale entries beyond its commit index, but a leader may not.
		trusted := status.Committed
		if call == last && r.leadsAfter(call) {
			trusted = uint64(len(committed))
		}
		for i := max(status.First, 1); i <= trusted && (lowest == 0 || i < lowest); i++ {
			entry := r.Entry(call, i)
			if want, known := committed[i]; known && want != (content{entry.Command, entry.Name}) {
				lowest = i
			}
		}
	}
	return lowest
}

// findDivergence returns the lowest index at which a call stored a command that differs from the
// command in another server's log, or zero.
func (r *run) findDivergence(call causal.Index) uint64 {
	before, after := r.StatusBefore(call), r.StatusAfter(call)
	for i := min(before.Committed, after.Committed) + 1; i <= after.Last; i++ {
		if !slices.Contains(r.Writes(r.machineOf(call), i), call) {
			continue
		}
		for id := range r.serverIDs() {
			if other := r.Entry(r.LastCallBefore(id, call), i); other.Term != 0 && other.Command != r.Entry(call, i).Command {
				return i
			}
		}
	}
	return 0
}

// chooseFaults adds the faults before the call last if there are only a few, as in a shrunk run,
// which needs all its faults. In a longer run, most faults are irrelevant to the violation.
func (e *Episode) chooseFaults(last causal.Index) {
	const maxIncidents = 12
	count := 0
	for count < len(e.Incidents) && e.Incidents[count].Next <= last {
		count++
	}
	if count == 0 || count > maxIncidents {
		return
	}
	if e.detail < Minimal {
		e.include(positionBefore(e.Incidents[0].Next))
	}
	for i, incident := range e.Incidents[:count] {
		if incident.Kind == causal.FaultBegan && isNotable(incident.Fault) {
			e.faults = append(e.faults, i)
		}
	}
}
