package check

import (
	"fmt"
	"slices"

	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkTotalQueue checks that no message is lost or made up.
func (j *job) checkTotalQueue(r *Result, read *histories.File) error {
	h := read.History
	total, err := linearizability.CheckTotalQueue(h)
	if err != nil {
		return err
	}
	r.setVerdict(total.Verdict(), total.Summary(), total.Details())
	core := totalQueueCore(h, total)
	if err := r.setCore(core); err != nil || len(core) == 0 {
		return err
	}
	r.setExplanation(explainMessage(linearizability.Report{Names: read.Names, Times: j.file.Times()}, h, core[0]), Explanation{Wrong: r.Core[0]})
	return nil
}

// totalQueueCore returns the enqueues of lost messages and the dequeues of unexpected ones.
func totalQueueCore(h linearizability.History, total linearizability.TotalQueue) linearizability.History {
	lost, unexpected := make(map[linearizability.Message]bool), make(map[linearizability.Message]bool)
	for _, m := range total.Lost {
		lost[m] = true
	}
	for _, m := range total.Unexpected {
		unexpected[m] = true
	}
	var core linearizability.History
	for _, op := range h {
		if op.Outcome != linearizability.OutcomeOK {
			continue
		}
		enqueue, isEnqueue := op.Input.(linearizability.Enqueue)
		value, isValue := op.Output.(string)
		if isEnqueue && lost[linearizability.Message{Key: op.Key, Value: enqueue.Value}] ||
			isValue && unexpected[linearizability.Message{Key: op.Key, Value: value}] {
			core = append(core, op)
		}
	}
	return core
}

// explainMessage says why an operation shows that a queue lost or invented a message.
func explainMessage(names linearizability.Report, h linearizability.History, op linearizability.Operation) string {
	client, at := names.Client(op.Client), names.Time(op.Return)
	enqueue, enqueues := op.Input.(linearizability.Enqueue)
	if !enqueues {
		enqueue.Value, _ = op.Output.(string)
	}
	has := func(is func(other linearizability.Operation) bool) bool {
		return slices.ContainsFunc(h, func(other linearizability.Operation) bool { return other.Key == op.Key && is(other) })
	}
	switch {
	case !enqueues && has(func(other linearizability.Operation) bool { return other.Input == enqueue }):
		return fmt.Sprintf("The dequeue of client %s returned %s at %s, but every enqueue of it failed.", client, op.Answer(), at)
	case !enqueues:
		return fmt.Sprintf("The dequeue of client %s returned %s at %s, but no operation enqueued it.", client, op.Answer(), at)
	case has(func(other linearizability.Operation) bool { return other.Output == enqueue.Value }):
		return fmt.Sprintf("The %v of client %s was acknowledged at %s, but fewer dequeues returned that value than enqueues were acknowledged.", op.Input, client, at)
	}
	return fmt.Sprintf("The %v of client %s was acknowledged at %s, but no dequeue returned the message.", op.Input, client, at)
}

// checkDrains checks that drains return their messages in order, in a history that is correct
// if they may take them in any.
//
// A drain can't return a before b if the enqueue of b had returned before that of a was called. Nothing
// else can go wrong. Otherwise the intervals of its enqueues can be narrowed until calls and returns
// both ascend, and then two messages in the wrong order can swap places in any linearization. Narrowing
// adds no violation: a queue's violations consist of pairs of messages and of empty answers (Henzinger,
// Sezgin and Vafeiadis 2013), and a message gets only bounds from another with the same dequeue interval.
func checkDrains(r *Result, read *histories.File, drains [][]int) {
	if len(drains) == 0 {
		return
	}
	h := read.History
	enqueues := make(map[linearizability.Message][]int)
	for i, op := range h {
		if in, is := op.Input.(linearizability.Enqueue); is && op.Outcome != linearizability.OutcomeFailed {
			m := linearizability.Message{Key: op.Key, Value: in.Value}
			enqueues[m] = append(enqueues[m], i)
		}
	}
	for _, drain := range drains {
		latest, taken := -1, -1 // the enqueue so far that was called last, and its dequeue
		for _, i := range drain {
			value, _ := h[i].Output.(string)
			switch sources := enqueues[linearizability.Message{Key: h[i].Key, Value: value}]; {
			case len(drain) == 1:
			case len(sources) != 1:
				r.withhold(fmt.Sprintf("line %d: the order of the drain can't be checked, because %s was not enqueued exactly once", read.Lines[i], h[i].Answer()))
			case latest >= 0 && isCompleted(h[sources[0]]) && h[sources[0]].Return < h[latest].Call:
				r.setVerdict(linearizability.VerdictViolation, "a drain returned messages in the wrong order", "")
				r.setExplanation(fmt.Sprintf("The drain in line %d returned %s before %s, but the enqueue of %[3]s had returned before that of %[2]s was called.",
					read.Lines[i], h[taken].Answer(), h[i].Answer()), Explanation{})
				_ = r.setCore(linearizability.History{h[sources[0]], h[latest], h[taken], h[i]}) // They are valid.
				return
			case latest < 0 || h[sources[0]].Call > h[latest].Call:
				latest, taken = sources[0], i
			}
		}
	}
}
