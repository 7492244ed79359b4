package plots

import (
	"slices"
	"time"

	"quorumlab/internal/text/latency"
)

// latencyKind has the words for what the latencies of a picture are of.
type latencyKind struct {
	noun, axis, end string
	early           string // what happened too early
	backlog         string // what else is left out
	unanswered      string
	outcomes        map[Outcome]string
	drawsAllFailed  bool // even if there are too many marks
}

var (
	operationLatency = latencyKind{
		noun: "operation", axis: "latency (ms)", end: endOfOperation, early: "called", unanswered: "got no answer",
		outcomes: map[Outcome]string{OK: "ok", Failed: "failed", Unknown: "unknown"},
	}
	messageLatency = latencyKind{
		noun: "message", axis: "publish to acknowledgement (ms)", end: "time of the acknowledgement (s)",
		early: "published", backlog: ", or behind that backlog", unanswered: "had no acknowledgement by the end",
		outcomes: map[Outcome]string{OK: "acknowledged", Failed: "dead letter", Unknown: "not acknowledged"},
	}
	confirmLatency = latencyKind{
		noun: "publication", axis: "publish to confirmation (ms)", end: "time of the confirmation (s)", early: "published",
		outcomes:       map[Outcome]string{OK: "confirmed", Failed: "confirmed but lost", Unknown: "not confirmed"},
		drawsAllFailed: true,
	}
)

// latencyKindOf returns messageLatency if all runs have messages.
func latencyKindOf(runs ...Run) latencyKind {
	if len(runs) == 0 || slices.ContainsFunc(runs, func(r Run) bool { return len(r.Messages) == 0 }) {
		return operationLatency
	}
	return messageLatency
}

// measured returns the operations or messages of a run whose latencies count, and the number of the others.
func (k latencyKind) measured(run Run) (counted []Operation, early int) {
	all, from := run.Operations, run.FirstLeader
	if k.noun == messageLatency.noun {
		all, from = run.Messages, endOfBacklog(run)
	}
	counted = slices.DeleteFunc(slices.Clone(all), func(o Operation) bool { return from > 0 && o.Call < from })
	return counted, len(all) - len(counted)
}

// endOfBacklog returns when consumers had acknowledged the messages from before the first leader. Until then,
// newer messages wait behind them. A queue that needs much longer than the backlog took to grow has other
// reasons, such as a fault, which the picture must show.
func endOfBacklog(run Run) time.Duration {
	end := run.FirstLeader
	for _, m := range run.Messages {
		if m.Call < run.FirstLeader {
			end = max(end, endOf(m))
		}
	}
	return min(end, 2*run.FirstLeader)
}

// count returns a number with its noun: "1 operation", "2,000 messages".
func (k latencyKind) count(n int) string {
	if n == 1 {
		return "1 " + k.noun
	}
	return thousands(n) + " " + k.noun + "s"
}

// noteEarly says what a figure of some runs leaves out, if anything.
func (k latencyKind) noteEarly(f *Figure, runs ...Run) {
	for _, run := range runs {
		_, early := k.measured(run)
		if early > 0 {
			f.note("%sleaves out %s %s before the first leader existed, at %.0f ms%s.",
				noteSubject(run, len(runs)), k.count(early), k.early, milliseconds(run.FirstLeader), k.backlog)
		}
	}
}

// noteSubject begins a sentence about the part of a picture that shows a run.
func noteSubject(run Run, runs int) string {
	if runs == 1 {
		return "The picture "
	}
	return "The curve of " + nameOf(run) + " "
}

func nameOf(run Run) string {
	if run.Name == "" {
		return "run"
	}
	return run.Name
}

// sampleOf returns the latencies of operations, without those that failed.
func sampleOf(operations []Operation) latency.Sample {
	var answered, unanswered []time.Duration
	for _, o := range operations {
		switch validOutcome(o.Outcome) {
		case OK:
			answered = append(answered, o.Latency)
		case Unknown:
			unanswered = append(unanswered, o.Latency)
		}
	}
	return latency.NewSample(answered, unanswered)
}
