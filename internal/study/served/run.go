// Package served measures the service that the clients of a run got. Summaries, reports, studies and the
// aspects of a comparison all use it, so a measure means the same in each.
package served

import (
	"cmp"
	"math"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// Span is a period of virtual time.
type Span struct{ Start, End time.Duration }

// Forever is the end of a span that has none.
const Forever = time.Duration(math.MaxInt64)

// Within returns the length of the part of the span that lies in another one.
func (s Span) Within(other Span) time.Duration {
	return max(0, min(s.End, other.End)-max(s.Start, other.Start))
}

// Contains reports whether a moment lies in the span, or at one of its ends.
func (s Span) Contains(at time.Duration) bool { return s.Start <= at && at <= s.End }

// Length returns the time from start to end.
func (s Span) Length() time.Duration { return s.End - s.Start }

// History is the part of a run's result that is measured.
type History struct {
	Operations []workload.Operation
	Messages   *mqjudge.Record // of a queue, or nil
	OwnClients bool            // the workload has a driver with clients of its own
	Faults     sim.Schedule

	FirstLeader time.Duration // zero if there was none
	Duration    time.Duration // in which clients start operations
	Length      time.Duration // of the whole run
}

// Job is a request or a message. If its outcome is unknown, its span ends when the wait for it has ended.
type Job struct {
	Span
	Outcome data.Outcome
	client  int // the number of its machine
	index   int // in the history
}

// Operation returns the place of a request in History.Operations.
func (j Job) Operation() int { return j.index }

// Message returns the place of a queue's job in History.Messages.
func (j Job) Message() int { return j.index }

// Machine returns the number of the job's client, 1 for C1.
func (j Job) Machine() int { return j.client }

// Run is a history, prepared for measuring.
type Run struct {
	History
	// Requests are the operations for which a client wanted an answer, in the order of their starts.
	Requests []Job
	// Jobs are what latency, throughput and backlog are about: the requests that were not refused, or for a
	// queue, its messages from publish to acknowledgement. They are in the order of their starts.
	Jobs []Job
	// Window is the part of the run that is measured.
	Window Span
	// GivenUp are the messages that a queue has dropped, lost or made dead letters, each until that happened.
	GivenUp []Job
	// FollowedUntil is how long the messages of a queue are followed, also beyond the window.
	FollowedUntil time.Duration
}

// New prepares a history.
func New(h History) *Run {
	r := &Run{History: h, Requests: h.requests()}
	r.Window.End = min(h.Duration, h.Length)
	if h.Messages != nil {
		r.FollowedUntil = max(r.Window.End, h.Messages.UsualUntil)
		r.addMessages()
	} else {
		r.Jobs = slices.DeleteFunc(slices.Clone(r.Requests), func(j Job) bool { return j.Outcome == data.Failed })
	}
	r.Window.Start = r.endOfWarmUp()
	return r
}

func (h History) requests() []Job {
	jobs := make([]Job, 0, len(h.Operations))
	oneWay := h.publishesOneWay()
	for i, o := range h.Operations {
		j := Job{Span: Span{o.Called, o.Ended}, client: o.Machine, index: i}
		switch {
		case h.waitsForMessage(o), oneWay && publishes(o):
			continue
		case o.Outcome == linearizability.OutcomeOK:
			j.Outcome = data.OK
		case o.Outcome != linearizability.OutcomeFailed:
			j.Outcome = data.Unknown
		case h.Messages != nil && !publishes(o):
			continue // a working queue refuses an acknowledgement that comes too late
		default:
			j.Outcome = data.Failed
		}
		jobs = append(jobs, j)
	}
	return sortedByStart(jobs)
}

func publishes(o workload.Operation) bool {
	switch o.Input.(type) {
	case linearizability.Enqueue, linearizability.Send:
		return true
	}
	return false
}

// publishesOneWay reports whether the clients publish without waiting for an answer, as those of MQTT do. Their
// messages arrive, but no publish ever has an outcome.
func (h History) publishesOneWay() bool {
	if h.Messages != nil || !h.OwnClients {
		return false
	}
	arrived := false
	for _, o := range h.Operations {
		switch o.Input.(type) {
		case linearizability.Enqueue:
			if o.Outcome != linearizability.OutcomeUnknown {
				return false
			}
		case linearizability.Dequeue:
			arrived = arrived || o.Outcome == linearizability.OutcomeOK
		}
	}
	return arrived
}

// waitsForMessage reports whether an operation is a receive that lasts until there is a message. Its length
// says how often messages are published, and not how fast the service is.
func (h History) waitsForMessage(o workload.Operation) bool {
	switch o.Input.(type) {
	case linearizability.Receive, linearizability.Dequeue, linearizability.Poll:
		return h.Messages != nil || h.OwnClients && o.Outcome == linearizability.OutcomeUnknown
	}
	return false
}

func sortedByStart(jobs []Job) []Job {
	byStart := func(a, b Job) int { return cmp.Compare(a.Start, b.Start) }
	if !slices.IsSortedFunc(jobs, byStart) {
		slices.SortStableFunc(jobs, byStart)
	}
	return jobs
}

// endOfWarmUp returns when measuring begins. Protocols get their first leader at different times, and the
// requests that pile up until then also delay later ones. So measuring begins at the first moment after that
// election at which nothing is waiting. A busy cluster has no such moment, so the wait ends after a quarter of
// the run, or at the first fault.
func (r *Run) endOfWarmUp() time.Duration {
	elected := r.FirstLeader
	if elected >= r.Window.End {
		elected = 0
	}
	rest := r.Window.End - elected
	if first := r.firstStart(); first >= elected { // nothing has piled up
		return min(first, elected+rest/2)
	}
	idle := elected
	for _, j := range r.Jobs {
		if j.Start > idle {
			break
		}
		idle = max(idle, j.End)
	}
	return min(idle, elected+rest/4, r.nextFault(elected))
}

// firstStart returns when the clients began, or zero if they never did.
func (r *Run) firstStart() time.Duration {
	switch {
	case r.Messages != nil && len(r.Jobs) > 0:
		return r.Jobs[0].Start
	case len(r.Requests) > 0:
		return r.Requests[0].Start
	}
	return 0
}

// nextFault returns the first start of a fault after a moment, or Forever.
func (r *Run) nextFault(after time.Duration) time.Duration {
	next := Forever
	for _, f := range r.Faults {
		if start, _ := f.Window(); start > after {
			next = min(next, start)
		}
	}
	return next
}
