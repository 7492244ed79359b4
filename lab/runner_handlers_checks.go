package lab

import (
	"fmt"
	"maps"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/expect"
)

// The crash point search can force a message out of its queue, or make a handler park it. Such a message
// may have no effect. The built-in expectations allow for that, but a Check may demand that every message
// is processed. Such a Check would fail any handler, so we identify it by experiment and skip it in those
// runs, unless the handler has also dropped a message.

// checkOfQueue identifies a Check, and a queue that loses some messages.
type checkOfQueue struct {
	claim, queue string
	messages     int
}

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
	removed := names.AppendNew(excusedMessages(run), body)
	isRealFailure := func(x checkedExpectation) bool {
		return !x.isCheck || !p.requiresEveryMessage(x.text, queue, removed) || p.noticesDrop(x, run, queue, removed)
	}
	return found && !slices.ContainsFunc(run.brokenExpectations(), isRealFailure)
}

// requiresEveryMessage reports whether a Check fails merely because the given messages leave the queue
// without being processed, regardless of whether a handler then receives them as dead letters.
func (p *crashPointSearch) requiresEveryMessage(claim, queue string, removed []string) bool {
	key := checkOfQueue{claim, queue, len(removed)}
	if requires, known := p.needsEveryMessage[key]; known {
		return requires
	}
	fails := func(skipsDeadLetter bool) bool {
		broken := p.simulateBypass(queue, removed, skipsDeadLetter).brokenExpectations()
		return slices.ContainsFunc(broken, func(x checkedExpectation) bool { return x.text == claim })
	}
	requires := fails(true) && fails(false)
	p.needsEveryMessage[key] = requires
	if requires {
		const note = "The check %q fails if messages of the %s queue go unprocessed, so it was skipped in the runs that force the queue to remove them."
		p.evidence().AddNote(visible(fmt.Sprintf(note, claim, queue)))
	}
	return requires
}

// simulateBypass repeats the passing run, but removes messages from their queue without calling a handler.
func (p *crashPointSearch) simulateBypass(queue string, removed []string, skipsDeadLetter bool) *Result {
	s := p.start.plan.setUp()
	handlersOf(s.pluggedIn()).Bypass(queue, removed, skipsDeadLetter)
	return s.judgeAsDescribed(s.run()).Result
}

// noticesDrop reports whether a Check fails because of a message that the handlers dropped, rather than
// because of the excused messages. It does if it still fails after we credit those messages with their usual
// work. The credit must satisfy the Check in a run that merely removes the failing messages, because correct
// handlers may depend on those messages: a reordering buffer, for example, holds back all later ones.
func (p *crashPointSearch) noticesDrop(x checkedExpectation, run *Result, queue string, removed []string) bool {
	if x.Symptom != expect.MissingEffect || !p.failsWithCredit(x, run, excusedMessages(run)) {
		return false
	}
	bypassed := p.simulateBypass(queue, removed, true)
	return bypassed.Messages != nil && !p.failsWithCredit(x, bypassed, removed)
}

// failsWithCredit reports whether a Check fails in a copy of a run in which the given messages have their
// effects and rows from the passing run.
func (p *crashPointSearch) failsWithCredit(x checkedExpectation, run *Result, messages []string) bool {
	usual, record := p.start.Messages, *run.Messages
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
