package lab

import (
	"fmt"
	"maps"
	"slices"

	"quorumlab/lab/internal/expect"
)

// The crash point search can force a message out of its queue, or make a handler park it. Such a message
// may have no effect. The built-in expectations allow for that, but a Check may demand that every message
// is processed. Such a Check would fail any handler, so we identify it by experiment and skip it in those
// runs, unless the handler has also dropped a message.

// checkOfQueue identifies a Check, and a queue that loses a message.
type checkOfQueue struct{ claim, queue string }

// excusedMessages returns the messages that need no effects because of the search's faults.
func excusedMessages(r *Result) (excused []string) {
	if r.handlers == nil || r.Messages == nil {
		return nil
	}
	for _, message := range slices.Sorted(maps.Keys(r.Messages.Journal)) {
		if r.Messages.Journal[message].MayLack() {
			excused = append(excused, message)
		}
	}
	return excused
}

// failsOnlyByRemoval reports whether a run's only failures are Checks that require every message to be
// processed, and that fail only because of messages that need no effects.
func (p *crashPointSearch) failsOnlyByRemoval(run *Result) bool {
	if run.Failure.Judge != Expected || len(excusedMessages(run)) == 0 {
		return false
	}
	queue, body, found := run.handlers.ForcedRemoval()
	isRealFailure := func(x checkedExpectation) bool {
		return !x.isCheck || !p.requiresEveryMessage(x.text, queue, body) || p.noticesDrop(x, run)
	}
	return found && !slices.ContainsFunc(run.brokenExpectations(), isRealFailure)
}

// requiresEveryMessage reports whether a Check fails merely because a message leaves the queue
// without being processed, regardless of whether a handler then receives it as a dead letter.
func (p *crashPointSearch) requiresEveryMessage(claim, queue, body string) bool {
	key := checkOfQueue{claim, queue}
	if requires, known := p.needsEveryMessage[key]; known {
		return requires
	}
	fails := func(skipsDeadLetter bool) bool {
		broken := p.simulateBypass(queue, body, skipsDeadLetter).brokenExpectations()
		return slices.ContainsFunc(broken, func(x checkedExpectation) bool { return x.text == claim })
	}
	requires := fails(true) && fails(false)
	p.needsEveryMessage[key] = requires
	if requires {
		const note = "The check %q requires every message of the %s queue to be processed, so it was skipped in the runs that force the queue to remove a message."
		p.evidence().AddNote(visible(fmt.Sprintf(note, claim, queue)))
	}
	return requires
}

// simulateBypass repeats the passing run, but removes one message from its queue without calling a handler.
func (p *crashPointSearch) simulateBypass(queue, body string, skipsDeadLetter bool) *Result {
	s := p.passed.plan.setUp()
	handlersOf(s.pluggedIn()).Bypass(queue, body, skipsDeadLetter)
	return s.judgeAsDescribed(s.run()).Result
}

// noticesDrop reports whether a Check fails because of a message that the handlers dropped, rather than
// because of the excused messages. It does if it still fails after we credit those messages with their usual
// work. The credit must satisfy the Check in a run that merely removes the failing message, because correct
// handlers may depend on that message: a reordering buffer, for example, holds back all later ones.
func (p *crashPointSearch) noticesDrop(x checkedExpectation, run *Result) bool {
	excused := excusedMessages(run)
	if x.Symptom != expect.MissingEffect || !p.failsWithCredit(x, run, excused) {
		return false
	}
	queue, body, _ := run.handlers.ForcedRemoval()
	bypassed := p.simulateBypass(queue, body, true)
	return bypassed.Messages != nil && !p.failsWithCredit(x, bypassed, append(excused, body))
}

// failsWithCredit reports whether a Check fails in a copy of a run in which the given messages have their
// effects and rows from the passing run.
func (p *crashPointSearch) failsWithCredit(x checkedExpectation, run *Result, messages []string) bool {
	usual, record := p.passed.Messages, *run.Messages
	record.Journal = maps.Clone(record.Journal)
	record.Database = maps.Clone(record.Database)
	for _, message := range messages {
		record.Journal[message] = usual.Journal.Of(message)
		for key := range usual.Journal.Of(message).Rows {
			delete(record.Database, key)
			if value, exists := usual.Database[key]; exists {
				record.Database[key] = value
			}
		}
	}
	credited := *run
	credited.Messages = &record
	credited.Violation = "" // a Check does not run after another failure
	return x.check(&credited, nil).Status == expect.Broken
}
