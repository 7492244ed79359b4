package sequence

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// maxScriptOperations limits the work for a long script. More operations never fit on its slides.
const maxScriptOperations = 30

// selectScript selects the steps of a script and the state changes that they cause.
func (e *Episode) selectScript(from time.Duration) bool {
	if !e.isScript() {
		return false
	}
	until := e.Until
	if e.Violation != nil {
		until = min(until, e.Violation.At)
	}
	start := from
	if from == 0 {
		start = e.scriptStart()
	}
	operations := e.fold(e.operationsIn(start, until))
	switch excess := len(operations) - maxScriptOperations; {
	case excess > 0 && e.Violation != nil:
		operations, start, e.Truncated = operations[excess:], operations[excess].Called, true
	case excess > 0:
		operations, until = operations[:maxScriptOperations], operations[maxScriptOperations].Called
	}
	first, last := e.firstScriptCall(start, operations), e.FirstCallAt(until+1)-1

	e.chooseFaults(start, until)
	for _, o := range operations {
		e.chooseScriptOperation(o, last)
	}
	for _, m := range e.operatorRequests(first, last) {
		e.choose(m, causing)
		e.anchors = append(e.anchors, positionAfter(m.Cause))
	}
	e.chooseChanges(first, last)
	e.chooseReleased(first, last)
	e.chooseDelayed(first, last)
	e.chooseLateDuplicate(first, last)
	e.chooseAbandonedCampaigns(last)
	e.Stepwise, e.focus = true, 0
	if e.selectViolation(from) {
		return true
	}
	if e.start > e.end {
		return false
	}
	e.limit = positionBefore(e.firstFinalRead())
	e.chooseStandingFaults(from != 0)
	e.Subject = e.describeScript(e.operationsIn(start, e.Until))
	return true
}

// isScript reports whether the run is a script that is drawn with logs, unlike a queue script.
func (r *run) isScript() bool { return r.Until != 0 && len(r.QueueMessages) == 0 }

func (r *run) operationsIn(start, end time.Duration) []causal.Operation {
	return slices.DeleteFunc(slices.Clone(r.Operations), func(o causal.Operation) bool { return o.Called < start || o.Called >= end })
}

// firstFinalRead returns the call in which the first of the harness's reads reaches a leader.
func (r *run) firstFinalRead() causal.Index {
	call := r.FirstCallAt(r.Until)
	for ; call <= r.FinalCall(); call++ {
		if m := r.Deliveries[call]; m != nil && !causal.IsServer(m.From) && m.Sent >= r.Until && r.LeadsAfter(call) {
			break
		}
	}
	return call
}

// firstIntervention returns the time of a script's first fault or operator request, or else its end.
func (r *run) firstIntervention() time.Duration {
	at := r.Until
	if len(r.Incidents) > 0 {
		at = min(at, r.Incidents[0].At)
	}
	if requests := r.operatorRequests(0, r.FinalCall()); len(requests) > 0 {
		at = min(at, requests[0].Sent)
	}
	return at
}

// countPreparations returns the number of operations that only set the stage for the first fault.
func (r *run) countPreparations() (count int) {
	at := r.firstIntervention()
	hasEffect := slices.ContainsFunc(r.SentIn(r.FirstCallAt(at), r.FirstCallAt(r.Until)-1), func(m *message) bool {
		return !causal.IsServer(m.From) || r.Campaigns(m)
	})
	for hasEffect && count < len(r.Operations) && r.Operations[count].Ended <= at {
		count++
	}
	return count
}

// scriptStart returns the time of the first step that is drawn.
func (e *Episode) scriptStart() time.Duration {
	start := e.firstIntervention()
	if n := e.opening.preparations; n < len(e.Operations) {
		start = min(start, e.Operations[n].Called)
	}
	if start == e.Until {
		return 0
	}
	// The initial logs cannot include the operations that follow the first event of a failure.
	if evidence := e.firstEvidence(); evidence < start {
		if i := slices.IndexFunc(e.Operations, func(o causal.Operation) bool { return o.Ended >= evidence }); i >= 0 {
			return min(evidence, e.Operations[i].Called)
		}
	}
	if w := e.findPartialWrite(); w != nil && e.opening.interrupted && e.detail == WithoutWrite {
		e.foldedWrite = w
		return w.crash.At
	}
	return start
}

// partialWrite is a write that had reached only some followers when the leader crashed.
type partialWrite struct {
	crash   *causal.Incident
	command string
}

// findPartialWrite returns a script's only operation after the preparations, if the logs at the
// first crash show everything that has happened to that operation. Otherwise, it returns nil.
func (r *run) findPartialWrite() *partialWrite {
	i := slices.IndexFunc(r.Incidents, func(incident causal.Incident) bool { return incident.Kind != causal.FaultBegan })
	operations := r.Operations[r.countPreparations():]
	if i < 0 || r.Incidents[i].Kind != causal.Crashed || len(operations) != 1 {
		return nil
	}
	crash, request := &r.Incidents[i], r.effectiveAttempt(operations[0])
	if request == nil || request.To != crash.Machine || request.Received >= crash.Next {
		return nil
	}
	leader, copies := r.StatusAfter(r.LastCallBefore(crash.Machine, crash.Next)), 0
	for id := range r.ServerIDs() {
		if r.StatusAfter(r.LastCallBefore(id, crash.Next)).Last == leader.Last {
			copies++
		}
	}
	endsFault := slices.ContainsFunc(r.FaultEnds, func(end causal.Incident) bool { return end.At < r.Until && isLasting(end.Fault) })
	if endsFault || leader.Committed == leader.Last || copies == 1 || copies == len(r.membersBefore(crash.Next)) {
		return nil
	}
	return &partialWrite{crash, r.Label(request).Fields}
}

// firstEvidence returns the time of the first event in the failure report, or forever.
func (r *run) firstEvidence() time.Duration {
	at := forever
	if r.Violation != nil {
		for _, event := range r.Violation.Events {
			at = min(at, event.At)
		}
	}
	return at
}

// needsFirstElection reports whether a script's steps overlap with the start of the cluster.
func (r *run) needsFirstElection() bool {
	if len(r.Elections) == 0 || len(r.Operations) == 0 || r.firstIntervention() <= r.Calls[r.Elections[0]].At {
		return true
	}
	request := r.effectiveAttempt(r.Operations[0])
	return request == nil || request.Cause < r.Elections[0]
}

// effectiveAttempt returns the first attempt of an operation that reached a leader, or nil.
func (r *run) effectiveAttempt(o causal.Operation) *message {
	for _, m := range r.AttemptsOf(o) {
		if r.LeadsAfter(m.Received) {
			return m
		}
	}
	return nil
}

// firstScriptCall returns the call from which state changes are drawn. If possible, it skips the
// first election, which is not a step of the script.
func (e *Episode) firstScriptCall(start time.Duration, operations []causal.Operation) causal.Index {
	first := e.FirstCallAt(start)
	if e.opening.election || len(operations) == 0 || first > e.Elections[0] || e.firstEvidence() <= e.Calls[e.Elections[0]].At {
		return first
	}
	if request := e.effectiveAttempt(operations[0]); request != nil {
		return request.Cause
	}
	return first
}

// fold replaces the middle of each series of similar operations with a gap, and returns the other
// operations.
func (e *Episode) fold(operations []causal.Operation) (shown []causal.Operation) {
	minLength := [...]int{Everything: 4, WithoutWrite: 4, Condensed: 3, Minimal: 2}[e.detail]
	for len(operations) > 0 {
		n := 1
		for n < len(operations) && e.repeats(operations[n-1], operations[n]) {
			n++
		}
		series := operations[:n]
		operations = operations[n:]
		// A gap needs a later event, so the script's last step is never folded.
		if len(operations) == 0 && !e.hasIncident(series[n-1].Ended, e.Until) {
			n--
		}
		if len(series) < minLength || n < 2 {
			shown = append(shown, series...)
			continue
		}
		folded := span{positionBefore(e.ReplyTo(series[0]).Received + 1), positionBefore(e.ReplyTo(series[n-1]).Received + 1)}
		e.folds = append(e.folds, folded)
		e.gaps = append(e.gaps, folded.end)
		shown = append(append(shown, series[0]), series[n:]...)
	}
	return shown
}

// repeats reports whether an operation follows a similar one, without anything else happening.
func (e *Episode) repeats(previous, o causal.Operation) bool {
	before, reply := e.ReplyTo(previous), e.ReplyTo(o)
	if before == nil || reply == nil || o.Called < previous.Ended || before.From != reply.From {
		return false
	}
	isSimilar := o.Write == previous.Write || e.detail == Minimal
	return isSimilar && !e.hasIncident(previous.Ended, o.Ended-1) && e.operatorRequests(before.Cause, reply.Cause) == nil
}

// hasIncident reports whether a fault begins or ends between two times, inclusive.
func (r *run) hasIncident(start, end time.Duration) bool {
	contains := func(incidents []causal.Incident) bool {
		i := sort.Search(len(incidents), func(i int) bool { return incidents[i].At >= start })
		return i < len(incidents) && incidents[i].At <= end
	}
	return contains(r.Incidents) || contains(r.FaultEnds)
}

// isFolded reports whether a call, or the message that triggered it, belongs to a folded operation or
// stores padding.
func (e *Episode) isFolded(call causal.Index) bool {
	if changed := e.ChangedIndexes(call); len(changed) >= minPadding && len(e.folds) > 0 && !e.LeadsAfter(call) {
		if e.Entry(call, changed[len(changed)/2]).Name == "no-op" {
			return true
		}
	}
	sent := call
	if m := e.Trigger(call); m != nil {
		sent = m.Cause
	}
	return slices.ContainsFunc(e.folds, func(s span) bool { return s.start <= positionOf(call) && positionOf(sent) < s.end })
}

// chooseScriptOperation adds an operation up to the call last. The result is as for chooseOperation.
func (e *Episode) chooseScriptOperation(o causal.Operation, last causal.Index) causal.Index {
	attempts, commit := e.AttemptsOf(o), causal.None
	if len(attempts) == 0 {
		return commit
	}
	request := e.effectiveAttempt(o)
	if request != nil && request.Received > last {
		request = nil
	}
	e.choose(request, causing)
	if o.Directed && attempts[0] != request { // the script is about this server's reaction
		e.chooseRejected(attempts[0])
	}
	if o.Completed && o.Ended <= e.Until {
		commit = e.chooseOperation(o)
		e.chooseDuplicates()
	} else {
		e.chooseRejected(cmp.Or(request, attempts[0]))
	}
	e.choose(e.firstLoss(attempts[0], min(last, e.FirstCallAt(o.Ended+1)-1)), causing)
	if o.GaveUp && o.Ended <= e.Until {
		lines := []Line{{Bold: e.Hosts.Of(o.Client)}, {Bold: "gives up"}}
		e.addNotice(notice{kind: NoteColumn, position: positionBefore(e.FirstCallAt(o.Ended)), at: o.Ended, lines: lines, client: o.Client})
	}
	if i := slices.IndexFunc(attempts, func(m *message) bool { return e.chosen[m] != 0 }); i >= 0 {
		e.anchors = append(e.anchors, positionAfter(attempts[i].Cause))
	}
	return commit
}

// omitsRedirect reports whether m is a script's request that follows a redirect, without any of the
// operation's redirects being drawn.
func (e *Episode) omitsRedirect(m *message) bool {
	if m == nil || !e.isScript() || causal.IsServer(m.From) || m.Request == 0 {
		return false
	}
	omits := false
	for _, earlier := range e.SentIn(0, m.Cause) {
		if earlier.Redirects && earlier.Request == m.Request {
			if e.chosen[earlier] != 0 {
				return false
			}
			omits = true
		}
	}
	return omits
}

// firstLoss returns the message whose loss explains a client's retry, or nil. That is the first
// request to a leader, or successful response, that the network dropped by the call last.
func (r *run) firstLoss(request *message, last causal.Index) *message {
	if last < request.Cause {
		return nil
	}
	for _, m := range r.SentIn(request.Cause, last) {
		if !m.Lost || m.Reason == sim.MachineDown || m.Request != request.Request {
			continue
		}
		reply, isReply := m.Body.(rsm.Reply)
		isSuccess := isReply && m.To == request.From && reply.Status == rsm.OK
		isToLeader := m.From == request.From && r.LeadsAfter(r.LastCallBefore(m.To, m.Cause))
		if isSuccess || isToLeader {
			return m
		}
	}
	return nil
}

// operatorRequests returns the first copy of each administrative request that reached a leader.
func (r *run) operatorRequests(first, last causal.Index) (requests []*message) {
	var previous node.DiagramLabel
	for _, m := range r.SentIn(first, last) {
		if label, ok := r.operatorLabel(m); ok && label != previous && m.Delivered() && r.Calls[m.Received].Leads {
			requests, previous = append(requests, m), label
		}
	}
	return requests
}

func (r *run) operatorLabel(m *message) (label node.DiagramLabel, ok bool) {
	switch body := m.Body.(type) {
	case rsm.TransferLeadership:
		return node.DiagramLabel{Name: "Transfer", Fields: "to " + r.Hosts.Of(body.To)}, true
	case rsm.ChangeMembership:
		return node.DiagramLabel{Name: "Change members", Fields: r.Hosts.Replace(string(sim.Machines(body.Servers...)))}, true
	}
	return label, false
}

// chooseChanges adds the elections, the commits and the changes to logs between two calls.
func (e *Episode) chooseChanges(first, last causal.Index) {
	since := first
	for call := first; call <= last; call++ {
		if m := e.Trigger(call); m != nil && m.Cause < first && !e.ChangesRole(call) {
			continue // the initial logs include the messages in flight
		}
		changed := e.ChangedIndexes(call)
		e.foldPadding(call, last)
		switch {
		case e.isFolded(call):
		case e.Elects(call):
			e.chooseElections(since, call)
			e.chooseRecovery(call, last)
			since = call + 1
		case e.commits(call):
			e.chooseCause(call)
		case e.countPadding(call) > 0:
		case len(changed) > 0 && e.proposes(call, changed[0]):
			e.chooseCause(call)
			e.chooseFirstOffer(call, last, changed[0])
		case len(changed) > 0:
			e.chooseExchange(first, call)
		case e.Calls[call].Leads && e.ChangesRole(call):
			e.chooseCause(call)
		}
	}
	if since <= last {
		e.chooseElections(since, last)
	}
}

// chooseReleased keeps the messages of drawn rounds that a clogged link held, however late they arrive,
// because releasing them is a step of the script.
func (e *Episode) chooseReleased(first, last causal.Index) {
	for _, m := range e.SentIn(first, last) {
		isInDrawnRound := e.chosen[m] != 0 || e.chosen[e.Trigger(m.Cause)] != 0
		if isInDrawnRound && m.DeliveredBy(last) && e.isHeldAt(m, positionAfter(m.Cause)) {
			e.choose(m, causing)
		}
	}
}

// chooseDelayed keeps the messages of drawn rounds that a filter delayed, and the responses to them.
// They may change no state when they arrive, but they are the subject of the script.
func (e *Episode) chooseDelayed(first, last causal.Index) {
	long := e.longWait()
	for _, m := range e.SentIn(first, last) {
		if e.chosen[m] != optional || !m.DeliveredBy(last) || e.IsDuplicate(m) {
			continue
		}
		if isLate := e.Calls[m.Received].Ready-m.Sent > long; isLate && e.hasFilterAt(positionAfter(m.Cause)) {
			e.delayed = append(e.delayed, m)
			e.choose(m, causing)
			e.choose(e.ResponseTo(m), optional)
		}
	}
}

// hasFilterAt reports whether a fault that selects messages by their type is active at p.
func (r *run) hasFilterAt(p position) bool {
	return slices.ContainsFunc(r.Incidents, func(began causal.Incident) bool {
		if began.Kind != causal.FaultBegan || positionBefore(began.Next) > p || !sim.TraitsOf(began.Fault).ByType {
			return false
		}
		ended := r.endOf(began)
		return ended == nil || positionBefore(ended.Next) > p
	})
}

// chooseAbandonedCampaigns adds the messages that turn the remaining candidates into followers by the
// call last. Otherwise, the diagram would end as if those servers had never rejoined.
func (e *Episode) chooseAbandonedCampaigns(last causal.Index) {
	if e.start > e.end || e.Violation != nil {
		return
	}
	for call := (e.end + 1).nextCall(); call <= last; call++ {
		follows := e.StatusBefore(call).Role == node.CandidateRole && e.StatusAfter(call).Role == node.FollowerRole
		if m := e.Deliveries[call]; follows && m != nil && e.chosen[m] == 0 {
			e.chooseCause(call)
		}
	}
}

// chooseLateDuplicate adds the first duplicate of a chosen message, unless a duplicate is already
// drawn. A duplicate that arrives after its operation changes no state, so nothing else selects it.
func (e *Episode) chooseLateDuplicate(first, last causal.Index) {
	drawn := make(map[uint64]bool)
	for m := range e.chosen {
		if e.IsDuplicate(m) {
			return
		}
		drawn[m.ID] = true
	}
	for call := first; call <= last; call++ {
		if m := e.Deliveries[call]; m != nil && drawn[m.ID] && e.IsDuplicate(m) && !e.isFolded(call) {
			e.choose(m, causing)
			e.chooseResponses(m, last)
			return
		}
	}
}

// minPadding is the number of no-ops from which they are summarised. After a membership change, a Paxos
// leader fills its entire pipeline with no-ops, so that the change takes effect.
const minPadding = 16

// countPadding returns the number of no-ops that a leader appends in a call, or zero if there are few.
func (r *run) countPadding(call causal.Index) int {
	changed := r.ChangedIndexes(call)
	if len(changed) < minPadding || r.Elects(call) {
		return 0
	}
	if last := slices.Max(changed); r.proposes(call, last) && r.Entry(call, last).Name == "no-op" {
		return len(changed)
	}
	return 0
}

// foldPadding omits the replication of any padding that a call appends.
func (e *Episode) foldPadding(call, last causal.Index) {
	if e.countPadding(call) == 0 {
		return
	}
	if commit := e.CommitOf(call, e.StatusAfter(call).Last); commit != causal.None {
		last = min(last, commit)
	}
	e.folds = append(e.folds, span{positionAfter(call), positionAfter(last)})
}
