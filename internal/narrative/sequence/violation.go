package sequence

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// maxShownInFull is the number of messages up to which a failing run is shown in its entirety. Most
// counterexamples from an exploration are this short.
const maxShownInFull = 40

// selectViolation selects the events that lead up to the violation in a run, if there is one.
func (e *Episode) selectViolation(from time.Duration) bool {
	v := e.Violation
	if v == nil {
		return false
	}
	last := e.violatingCall()
	e.Subject = "Events leading to the violation"
	e.include(positionOf(last))

	if messages := e.SentIn(0, last); len(messages) <= maxShownInFull && e.detail == Everything && !e.Stepwise {
		for _, m := range messages {
			e.choose(m, optional)
			e.includeSend(m)
		}
	}
	operations := v.Operations
	if e.detail == Minimal {
		operations = operations[max(0, len(operations)-2):]
	}
	for _, o := range operations {
		e.chooseOperation(o)
		if attempts := e.AttemptsOf(o); len(attempts) > 0 {
			e.choose(attempts[0], causing) // the operation's latency starts here
		}
	}
	// Like the report, a diagram that is too long omits the most distant causes.
	maxDistance := [...]int{Everything: math.MaxInt, WithoutWrite: 2, Condensed: 1, Minimal: 1}[e.detail]
	for _, event := range v.Events {
		if e.isScript() && event.At < from && from < v.At {
			continue // the user chose a later start
		}
		if event.Distance <= maxDistance && (event.Call <= last || event.Incident != nil) {
			e.chooseEvent(event)
		}
	}
	if v.InLastCall {
		violator := last
		if v.Machine != 0 && causal.IsServer(v.Machine) { // other servers may have run at the same instant
			violator = max(e.LastCallBefore(v.Machine, last+1), 0)
		}
		e.chooseLastCall(violator)
	}
	if v.Conflict != nil && !v.Conflict.IsInLog() {
		e.labelApplications(v.Conflict)
	}
	if rule := v.BrokenRule; rule != nil && rule.Call <= last {
		e.chooseLastCall(rule.Call)
		lines := []Line{{Bold: e.Hosts.Of(rule.Subject.Culprit) + " breaks"}, {Bold: "the rule"}}
		e.addNotice(notice{kind: ViolationColumn, position: positionOf(rule.Call), at: e.Calls[rule.Call].At, lines: lines, culprit: rule.Subject.Culprit})
	}
	if v.Limit > 0 && v.Deadline < v.At {
		lines := []Line{{Bold: "Deadline"}, {Bold: "missed"}, {Plain: "(" + digits.Duration(v.Limit) + ")"}}
		e.addNotice(notice{kind: FaultColumn, position: positionBefore(e.FirstCallAt(v.Deadline)), at: v.Deadline, lines: lines})
	}
	if v.Index != 0 {
		e.focus = v.Index
	}
	e.end = positionAfter(last)
	return true
}

// labelApplications labels the calls in which two servers apply different commands. Their logs agree, so
// the logs would not show the conflict.
func (e *Episode) labelApplications(c *narrator.Conflict) {
	const maxLength = 24
	for _, d := range c.Decisions() {
		lines := []Line{
			{Bold: e.Hosts.Of(e.MachineOf(d.Call)) + " applies"},
			{Plain: names.Truncate(e.DescribeCommand([]byte(d.Entry.Command)), maxLength)},
			{Plain: fmt.Sprint(cmp.Or(e.Legend.Words.Entry, "index"), " ", d.Index)},
		}
		e.addNotice(notice{kind: NoteColumn, position: positionOf(d.Call), at: e.Calls[d.Call].At, lines: lines})
	}
}

// violatingCall returns the call that completes the conflict between two replicas, or else the last call
// up to the time of the violation.
func (r *run) violatingCall() causal.Index {
	if conflict := r.Violation.Conflict; conflict != nil {
		return conflict.Second.Call
	}
	return max(r.FirstCallAt(r.Violation.At+1)-1, 0)
}

// firstCited returns the position of the first call that the summaries of the violation cite, or the
// end of the episode if they cite only the violation itself.
func (e *Episode) firstCited() position {
	first := e.end
	if v := e.Violation; v != nil && v.Conflict != nil {
		first = min(first, positionOf(v.Conflict.First.Call))
	}
	if v := e.Violation; v != nil && v.BrokenRule != nil {
		first = min(first, positionOf(v.BrokenRule.Call))
	}
	return first
}

// chooseLastCall adds the call that violated an invariant, and the round that triggered it.
func (e *Episode) chooseLastCall(last causal.Index) {
	if m := e.Trigger(last); m != nil {
		e.chooseRound(m, causing)
	}
	if origin := e.Origin(last); e.Calls[origin].Event == sim.Expired {
		e.mark(origin, Timeout)
	}
	if _, marked := e.marks[last]; !marked {
		e.mark(last, NoMark)
	}
	if before, after := e.StatusBefore(last), e.StatusAfter(last); e.LeadsAfter(last) && !e.Elects(last) && after.Committed > before.Committed {
		e.chooseCommit(e.storedSince(last, after.Committed), last, after.Committed)
	}
}

// storedSince returns the first call of a leader's current tenure in which its log contained the
// entry that is at index after the given call.
func (r *run) storedSince(call causal.Index, index uint64) causal.Index {
	since := causal.None
	for _, other := range slices.Concat(r.Elections, r.Writes(r.MachineOf(call), index)) {
		if other <= call && r.MachineOf(other) == r.MachineOf(call) {
			since = max(since, other)
		}
	}
	if since == causal.None {
		return call
	}
	return since
}

// chooseEvent adds an event of the failure report's timeline. An election or a commit is shown with
// the quorum behind it.
func (e *Episode) chooseEvent(event narrator.Event) {
	if event.Incident != nil {
		e.chooseFault(event.Incident)
		return
	}
	call, index := event.Call, e.Violation.Index
	if call == causal.None {
		return
	}
	e.include(positionOf(call))
	for i := range e.Incidents {
		if incident := &e.Incidents[i]; incident.Next == call && e.losesPromise(incident) {
			e.chooseFault(incident)
		}
	}
	isCampaign := slices.ContainsFunc(e.AllCampaigns, func(c *causal.Campaign) bool { return c.Timeout == call })
	if isCampaign {
		e.mark(call, Timeout)
	}
	for _, m := range event.Messages {
		switch {
		case m.Cause == causal.None:
		case m.Received > e.violatingCall():
			e.choose(m, optional)
		case e.detail == Minimal && !isCampaign:
			e.choose(m, causing)
		default:
			e.chooseRound(m, causing)
		}
	}
	switch before, after := e.StatusBefore(call), e.StatusAfter(call); {
	case e.Elects(call):
		first := e.CandidacyStart(call)
		if c := e.WinningCampaign[call]; c != nil {
			first = min(first, c.Timeout)
		}
		e.chooseElections(first, call)
	case index != 0 && e.LeadsAfter(call) && before.Committed < index && index <= after.Committed:
		e.chooseCommit(e.storedSince(call, index), call, index)
	}
}

func (e *Episode) chooseFault(incident *causal.Incident) {
	e.include(positionBefore(incident.Next))
	isNotableFault := incident.Kind == causal.FaultBegan && isNotable(incident.Fault)
	if !isNotableFault && !e.losesPromise(incident) {
		return
	}
	for i := range e.Incidents {
		if &e.Incidents[i] == incident {
			e.faults = append(e.faults, i)
		}
	}
}

// losesPromise reports whether an incident is a restart in which an acceptor forgets a promise.
func (r *run) losesPromise(incident *causal.Incident) bool {
	return incident.Kind == causal.Restarted && len(r.LostPromises[incident.Next]) > 0
}
