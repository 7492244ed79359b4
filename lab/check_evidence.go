package lab

import (
	"reflect"
	"slices"

	"quorumlab/internal/history/evidence"
	"quorumlab/linearizability"
)

// Evidence returns what the run did and checked: whom each fault hit, how many operations were answered,
// how many confirmed writes were read, and which checks ran.
//
// The Verdict only says whether a checker has objected. Tests, sweeps and studies also add up the evidence
// of their runs, and don't pass without enough of it.
func (r *Result) Evidence() evidence.Evidence {
	if r.recovery != nil {
		return r.evidenceWithRecovery()
	}
	s := &r.plan
	e := evidence.Evidence{Protocol: r.Protocol.Name, Runs: 1, Waived: r.Scenario.AllowNoEvidence}
	if r.Err != nil {
		return e
	}
	e.Add(r.checks)
	e.Operations = r.countOperations()
	// The clients of a playground wait for the user, and some clients of our queue are checked without a history.
	mayRecordNothing := len(s.verbs) > 0 || r.Messages != nil && s.spotChecks
	e.OwnClients = s.Workload.Driver != nil && s.hasClients() && !mayRecordNothing
	e.NothingPublished = e.OwnClients && e.Called == 0 && r.Messages != nil
	e.NothingCalled = e.Called == 0 && s.Workload.Driver == nil && s.hasClients() && s.mayLengthen
	r.addFaults(&e)
	r.addRequests(&e)
	r.addExpectations(&e)
	if !s.unchecked {
		r.addInvariants(&e)
	}
	if e.WritesConfirmed > 0 && e.WritesRead == 0 && s.Workload.Driver == nil {
		e.AddNote("No confirmed write was followed by a read, so a lost write may have gone unnoticed.")
	}
	if r.handlers == nil && r.losesMessagesAsAllowed() { // with handlers, the expectations decide
		e.AddNote("Confirmed messages were lost, which the options of their queue allow. The measure losses counts them.")
	}
	if r.handlers != nil && len(s.expectations) == 0 && s.wantsEffects {
		e.AddNote("The effects of the handlers were not checked. Add lab.ExactlyOnce, AtLeastOnce or AtMostOnce to Expect.")
	}
	for _, note := range s.unusedFields {
		s.addIgnored(&e, note)
	}
	return e
}

// addIgnored records something that the run has not done, although its scenario asks for it.
func (p *plan) addIgnored(e *evidence.Evidence, sentence string) {
	if p.excusesIgnored {
		e.AddNote(sentence)
	} else {
		e.AddIgnored(sentence)
	}
}

// losesMessagesAsAllowed reports whether a pass could be mistaken for a queue that has lost nothing. A script
// shows each step, and a swarm draws such options on purpose.
func (r *Result) losesMessagesAsAllowed() bool {
	hasQueue := r.Messages != nil && len(r.Messages.Depth) > 0
	if !hasQueue || r.Verdict != linearizability.VerdictOK || r.repeat != nil || r.plan.spotChecks {
		return false
	}
	return r.Messages.Lost+r.Messages.Discarded > 0
}

// countOperations counts the operations of the clients, and the final reads.
func (r *Result) countOperations() evidence.Operations {
	counts := r.commands.count(r.Operations, r.finalReads)
	if r.plan.Workload.Driver == nil {
		return counts
	}
	// A consumer may wait for ever at an empty queue. Only the driver knows if that is wrong.
	counts.Reads = counts.ReadsAnswered
	// Publishers need not ask for confirmations. A delivery shows just as well that a write has worked.
	if counts.WritesConfirmed == 0 && slices.ContainsFunc(r.Operations, r.delivers) {
		counts.Writes = 0
	}
	return counts
}

// delivers reports whether an operation has read something that was written.
func (r *Result) delivers(o Operation) bool {
	return isCompleted(&o) && r.commands.accessOf(o.Input) == readAccess && o.Output != nil && !reflect.ValueOf(o.Output).IsZero()
}

// access is what an operation does to the state of a service.
type access int

const (
	otherAccess access = iota // such as an acknowledgement, or a command that only its driver knows
	readAccess
	writeAccess
)

// commandKinds says of each linearizability.Command in a history whether it is read-only. Other inputs
// show that by their type.
type commandKinds map[linearizability.Command]bool

// add records the kind of an operation.
func (k *commandKinds) add(i *Invocation) {
	command, ok := i.Input.(linearizability.Command)
	if !ok {
		return
	}
	if *k == nil {
		*k = make(commandKinds)
	}
	(*k)[command] = i.ReadOnly
}

func (k commandKinds) accessOf(input linearizability.Input) access {
	switch input := input.(type) {
	case linearizability.Read, linearizability.Contains, linearizability.Poll,
		linearizability.Dequeue, linearizability.Receive, linearizability.Consume:
		return readAccess
	case linearizability.Acknowledge, linearizability.Expire, nil:
		return otherAccess
	case linearizability.Command:
		switch readOnly, known := k[input]; {
		case !known:
			return otherAccess
		case readOnly:
			return readAccess
		}
	}
	return writeAccess
}

// lastReads returns for each key when its last answered read was called, in the time of the history.
func (k commandKinds) lastReads(histories ...[]Operation) map[string]int64 {
	last := make(map[string]int64)
	for _, operations := range histories {
		for i := range operations {
			if o := &operations[i]; isCompleted(o) && k.accessOf(o.Input) == readAccess {
				last[o.Key] = max(last[o.Key], o.Call)
			}
		}
	}
	return last
}

func (k commandKinds) count(operations, finalReads []Operation) evidence.Operations {
	counts := evidence.Operations{Called: len(operations), Reads: len(finalReads)}
	lastRead := k.lastReads(operations, finalReads)
	for i := range operations {
		o := &operations[i]
		answered := oneIf(isCompleted(o))
		counts.Answered += answered
		switch k.accessOf(o.Input) {
		case readAccess:
			counts.Reads++
			counts.ReadsAnswered += answered
		case writeAccess:
			counts.Writes++
			counts.WritesConfirmed += answered
			counts.WritesRead += oneIf(isCompleted(o) && o.Return < lastRead[o.Key])
		}
	}
	for i := range finalReads {
		counts.ReadsAnswered += oneIf(isCompleted(&finalReads[i]))
	}
	return counts
}

func isCompleted(o *Operation) bool { return o.Outcome == linearizability.OutcomeOK }

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}
