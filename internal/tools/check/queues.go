package check

import (
	"fmt"
	"slices"

	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkTotalQueue checks that every acknowledged message is delivered, and that every delivered
// message was enqueued.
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

// totalQueueCore returns the operations that demonstrate a violation: the enqueues of lost messages
// and the dequeues of unexpected messages.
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

// explainMessage returns a sentence that explains how op demonstrates a lost or unexpected message.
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
		return fmt.Sprintf("The dequeue by client %s returned %s at %s, but every enqueue of that message failed.", client, op.Answer(), at)
	case !enqueues:
		return fmt.Sprintf("The dequeue by client %s returned %s at %s, but no operation enqueued that message.", client, op.Answer(), at)
	case has(func(other linearizability.Operation) bool { return other.Output == enqueue.Value }):
		return fmt.Sprintf("The %v by client %s was acknowledged at %s, but that value has fewer dequeues than acknowledged enqueues.", op.Input, client, at)
	}
	return fmt.Sprintf("The %v by client %s was acknowledged at %s, but no dequeue returned the message.", op.Input, client, at)
}

// checkDrains checks that each drain returns its messages in FIFO order. The history must already
// be valid under the assumption that a drain may remove its messages in any order.
//
// A drain must not return a before b if the enqueue of b returned before the enqueue of a was
// called. This condition is also sufficient. If it holds, the enqueue intervals of the drained
// messages can be narrowed until both their calls and their returns are in ascending order, and any
// two misordered messages can then be swapped in any linearization. Narrowing cannot introduce a
// violation, because queue violations involve only pairs of messages and empty dequeues (Henzinger,
// Sezgin and Vafeiadis 2013), and each message takes its new bounds from another message with the
// same dequeue interval.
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
		// Among the messages drained so far, latest is the history index of the enqueue that was
		// called last, and taken is the index of the dequeue that returned its message.
		latest, taken := -1, -1
		for _, i := range drain {
			value, _ := h[i].Output.(string)
			switch sources := enqueues[linearizability.Message{Key: h[i].Key, Value: value}]; {
			case len(drain) == 1:
			case len(sources) != 1:
				r.withhold(fmt.Sprintf("line %d: cannot check the order of the drain, because %s was not enqueued exactly once", read.Lines[i], h[i].Answer()))
			case latest >= 0 && isCompleted(h[sources[0]]) && h[sources[0]].Return < h[latest].Call:
				r.setVerdict(linearizability.VerdictViolation, "a drain returned messages in the wrong order", "")
				r.setExplanation(fmt.Sprintf("The drain on line %d returned %s before %s, but the enqueue of %[3]s returned before the enqueue of %[2]s was called.",
					read.Lines[i], h[taken].Answer(), h[i].Answer()), Explanation{})
				// Encoding cannot fail, because the operations are valid.
				_ = r.setCore(linearizability.History{h[sources[0]], h[latest], h[taken], h[i]})
				return
			case latest < 0 || h[sources[0]].Call > h[latest].Call:
				latest, taken = sources[0], i
			}
		}
	}
}
