package study

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/study/stats"
	"quorumlab/lab"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// This file has the measures that follow single messages through a queue or a log.

// whyTooShort says why a run of a queue has ended too early for some measures, and what to do. It is empty if the
// run is long enough. Publishers wait for the first leader and for their consumers, which in a slow network takes
// many seconds. A swarm may have no publisher.
func (r *run) whyTooShort(measures []Measure) string {
	hasRate := slices.ContainsFunc(r.Scenario.Clients, func(l lab.Load) bool { return l.Rate > 0 })
	if r.Messages == nil || r.Scenario.Config != nil || !hasRate {
		return ""
	}
	advice := "use a longer duration"
	if r.served.FirstLeader > r.Scenario.Duration/4 {
		advice = fmt.Sprintf("the first election took %v, so %s", r.served.FirstLeader.Round(time.Millisecond), advice)
	}
	switch {
	case len(r.Messages.Messages) == 0:
		return "no message was published; " + advice
	case indexOf(measures, Throughput) >= 0 && !r.Scenario.Settings.Polling && r.flowsTooLate():
		return "the messages began too late to measure their throughput; " + advice
	}
	return ""
}

// flowsTooLate reports whether the first message could not be done before rates are measured, even with an idle
// consumer, and no fault explains that. Its acknowledgement takes about as long as its confirmation has.
func (r *run) flowsTooLate() bool {
	first := slices.MinFunc(r.Messages.Messages, func(a, b mqjudge.Trace) int { return cmp.Compare(a.Made, b.Made) })
	done := max(first.Made, 2*first.Confirmed-first.Made)
	isEarlier := func(f sim.Fault) bool {
		start, _ := f.Window()
		return start < done
	}
	window := r.served.Window
	return done > window.Start+window.Length()/2 && r.served.Completed(served.Span{End: r.served.Flow().Start}) == 0 &&
		!slices.ContainsFunc(r.Faults, isEarlier)
}

// dropsMessages reports whether times leave out some messages, besides the discarded ones.
func (r *run) dropsMessages() bool {
	isJob := make([]bool, len(r.Messages.Messages))
	for _, j := range r.served.Jobs {
		isJob[j.Message()] = true
	}
	for i := range isJob {
		if !isJob[i] && !r.Messages.Messages[i].Discarded {
			return true
		}
	}
	return false
}

// confirmTime is the mean wait of a publisher. The measure answered shows how many messages are never confirmed.
func (r *run) confirmTime() reading {
	var waits []float64
	for _, m := range r.Messages.Messages {
		if start := cmp.Or(m.Made, m.Sent); m.Confirmed > 0 && r.served.Window.Contains(start) {
			waits = append(waits, milliseconds(m.Confirmed-start))
		}
	}
	if len(waits) == 0 {
		return noReading()
	}
	return reading{value: stats.Mean(waits)}
}

// lag is the backlog from the confirmation on. In a log, it ends with the commit.
func (r *run) lag() reading {
	var behind []served.Job
	for _, j := range r.served.Waiting() {
		if m := &r.Messages.Messages[j.Message()]; m.Confirmed > 0 {
			behind = append(behind, served.Job{Span: served.Span{Start: m.Confirmed, End: cmp.Or(m.Committed, j.End)}})
		}
	}
	return reading{value: served.Backlog(behind, r.served.Window)}
}

// processing identifies the work on a message. Each group of a log does its own.
type processing struct{ queue, group, value string }

// workInTime returns the work that has ended before the consumers hurried, in the order of the ends. After that,
// they work too fast to overtake each other, or to outlast a lease.
func (r *run) workInTime() []mqjudge.Work {
	work := slices.DeleteFunc(slices.Clone(r.Messages.Worked), func(w mqjudge.Work) bool { return w.Ended > r.served.FollowedUntil })
	slices.SortStableFunc(work, func(a, b mqjudge.Work) int { return cmp.Compare(a.Ended, b.Ended) })
	return work
}

// firstWork returns the first work on each message.
func firstWork(all []mqjudge.Work) (first []mqjudge.Work) {
	seen := make(map[processing]bool)
	for _, w := range all {
		if p := (processing{w.Queue, w.Group, w.Value}); !seen[p] {
			seen[p] = true
			first = append(first, w)
		}
	}
	return first
}

func (r *run) duplicates() reading {
	if handled := r.messagesWithEffects(); len(handled) > 0 {
		return doubledEffects(handled)
	}
	all := r.workInTime()
	first := firstWork(all)
	return r.boundedIfCutShort(perHundred(len(all)-len(first), len(first)))
}

// repeatedRecords returns how often groups have processed a record of a log again.
func (r *run) repeatedRecords() int {
	all := slices.DeleteFunc(r.workInTime(), func(w mqjudge.Work) bool { return w.Group == "" })
	return len(all) - len(firstWork(all))
}

func (r *run) outOfOrder() reading {
	traces := make(map[processing]*mqjudge.Trace)
	for i, m := range r.Messages.Messages {
		traces[processing{queue: m.Queue, value: m.Value}] = &r.Messages.Messages[i]
	}
	type stream struct {
		queue, group string
		publisher    int
	}
	youngest := make(map[stream]time.Duration)
	first, late := firstWork(r.workInTime()), 0
	for _, w := range first {
		m := traces[processing{queue: w.Queue, value: w.Value}]
		if m == nil { // a dead letter has its trace in the queue that it came from
			continue
		}
		s := stream{w.Queue, w.Group, m.Machine}
		if m.Made < youngest[s] {
			late++
		}
		youngest[s] = max(youngest[s], m.Made)
	}
	return perHundred(late, len(first))
}
