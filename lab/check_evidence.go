package lab

import (
	"reflect"
	"slices"

	"quorumlab/internal/history/evidence"
	"quorumlab/linearizability"
)

// Evidence reports what the run exercised and checked: which machines each fault affected, how many
// operations completed, how many acknowledged writes were later read, and which checks ran.
//
// The Verdict field indicates only whether a checker found a violation. Tests, sweeps and studies
// also accumulate the evidence from their runs, and do not pass unless it is sufficient.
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
	// An empty history is acceptable in two cases: playground clients act only on user input, and
	// some queue clients in a swarm are checked without a history.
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
		e.AddNote("No acknowledged write was followed by a read, so a lost write could have gone unnoticed.")
	}
	// if consumers have handlers, the expectations check for lost messages
	if r.handlers == nil && r.losesMessagesAsAllowed() {
		e.AddNote("Confirmed messages were lost, which the queue's options allow. The \"losses\" metric counts them.")
	}
	if r.handlers != nil && len(s.expectations) == 0 && s.wantsEffects {
		e.AddNote("The handlers' effects were not checked. Add lab.ExactlyOnce, AtLeastOnce or AtMostOnce to Expect.")
	}
	for _, note := range s.unusedFields {
		s.addIgnored(&e, note)
	}
	return e
}

// addIgnored records that the run ignored part of its scenario, as described by sentence. This
// normally prevents the test from passing. It is only a note if the user did not set the ignored
// field, as in a replay; see excusesIgnored.
func (p *plan) addIgnored(e *evidence.Evidence, sentence string) {
	if p.excusesIgnored {
		e.AddNote(sentence)
	} else {
		e.AddIgnored(sentence)
	}
}

// losesMessagesAsAllowed reports whether a passing run lost messages in a way that the queue's
// options permit. This deserves a note, because users may assume that a pass means no loss. Scripts
// and swarms are exempt, because a script shows every step and a swarm chooses lossy options
// deliberately.
func (r *Result) losesMessagesAsAllowed() bool {
	hasQueue := r.Messages != nil && len(r.Messages.Depth) > 0
	if !hasQueue || r.Verdict != linearizability.VerdictOK || r.repeat != nil || r.plan.spotChecks {
		return false
	}
	return r.Messages.Lost+r.Messages.Discarded > 0
}

// countOperations counts the client operations of the run, including the final reads.
func (r *Result) countOperations() evidence.Operations {
	counts := r.commands.count(r.Operations, r.finalReads)
	if r.plan.Workload.Driver == nil {
		return counts
	}
	// A consumer may legitimately block forever on an empty queue, so ignore reads that never
	// completed. Only the driver can tell whether such a wait is a bug.
	counts.Reads = counts.ReadsAnswered
	// Publisher confirms are optional. Without them, a delivered message is sufficient proof that a
	// write succeeded.
	if counts.WritesConfirmed == 0 && slices.ContainsFunc(r.Operations, r.delivers) {
		counts.Writes = 0
	}
	return counts
}

// delivers reports whether o is a completed read that returned a non-zero value.
func (r *Result) delivers(o Operation) bool {
	return isCompleted(&o) && r.commands.accessOf(o.Input) == readAccess && o.Output != nil && !reflect.ValueOf(o.Output).IsZero()
}

// access classifies an operation as a read, a write or neither.
type access int

const (
	otherAccess access = iota // for example, an acknowledgement or a driver-specific command
	readAccess
	writeAccess
)

// commandKinds records whether each linearizability.Command in a history is read-only. Other inputs
// need no entry, because their type identifies them as reads or writes.
type commandKinds map[linearizability.Command]bool

// add records whether the invocation is read-only, if its input is a linearizability.Command.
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

// lastReads returns the call time of the last completed read of each key. The times are the
// history's logical timestamps, not virtual times.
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
