package expect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// A run that does not test an expectation is harmless only if the service was not failing during the
// span. A failure can be the very reason that the run tested nothing: clients that wait for a response
// issue no requests, rejected requests have no latency, and a role may need a leader. A test that
// ignored such runs would skip exactly its bad seeds.

// slowFactor is the ratio to the typical latency above which a delay counts as a failure, if the
// expectation has no time limit.
const slowFactor = 3

// Claim describes what an expectation requires of the service.
type Claim struct {
	Span sim.Span
	// Limit is the longest acceptable delay, or zero if the expectation has no time limit.
	Limit time.Duration
	// MeasuresJobs indicates a latency or a throughput, which follows a queue's messages until they
	// are acknowledged.
	MeasuresJobs bool
}

// WithFailure returns o, with its Failure field set if the run did not test the claim and the service
// was failing during the claim's span.
func (r *Run) WithFailure(o Outcome, c Claim) Outcome {
	if o.Status != Untested || o.Harmless || o.Failure != "" {
		return o
	}
	start, end := r.window(c.Span)
	if start > r.Length {
		return o
	}
	w := watch{Claim: c, start: start, end: min(end, r.Length), slow: r.minOutage()}
	if c.MeasuresJobs {
		w.slow = r.slowJob()
	}
	o.Failure = cmp.Or(r.missingLeader(w), r.failedRequest(w), r.delayedProducer(w), r.failedMessage(w))
	return o
}

func (r *Run) minOutage() time.Duration { return max(served.DefaultOutage, slowFactor*r.AnswerTime) }

// slowJob returns the shortest delay that can explain a low throughput. A short delay suffices to slow
// down closed-loop clients, whereas a queue's messages routinely wait for their consumers.
func (r *Run) slowJob() time.Duration {
	if r.History.Messages != nil {
		return r.minOutage()
	}
	return slowFactor * r.AnswerTime
}

// isStartup reports whether a wait that ended at the given time was only the normal start of a cluster.
func (r *Run) isStartup(until time.Duration) bool {
	beganEarlier := func(f sim.Fault) bool {
		start, _ := f.Window()
		return start < until
	}
	return until <= 2*r.StartTime && !slices.ContainsFunc(r.History.Faults, beganEarlier)
}

// watch specifies which delays count as failures.
type watch struct {
	Claim
	start, end time.Duration
	slow       time.Duration // the longest acceptable delay if Limit is zero
}

// overlaps reports whether any part of the given interval lies in the span, which may be an instant.
func (w watch) overlaps(from, until time.Duration) bool {
	beginsInTime := from < w.end || from == w.start
	return beginsInTime && until > w.start
}

// overdue reports whether a wait lasted too long during the span, and from what time. A time limit
// applies to any wait that overlaps the span, even if the limit expires after the span. Without a
// limit, the time after the span is irrelevant.
func (w watch) overdue(from, until time.Duration) (due time.Duration, isLate bool) {
	if w.Limit > 0 {
		due = max(from, w.start) + w.Limit
		return due, w.overlaps(from, until) && until > due
	}
	due = max(from+w.slow, w.start)
	return due, w.overlaps(due, until) && until > due
}

// endsIn reports whether the unsuccessful end of a wait concerns the span.
func (w watch) endsIn(from, until time.Duration) bool {
	isRelevant := w.Limit > 0 || until <= w.end
	return isRelevant && w.overlaps(from, until)
}

func (r *Run) missingLeader(w watch) string {
	servesWithoutLeader := r.FirstElection() == 0 && r.anyResponseBy(r.Length)
	if !r.leaders.reported || servesWithoutLeader {
		return ""
	}
	w.slow = 0
	// The clients wait for the first election in every run, but a role needs a leader even then.
	concernsClients := w.MeasuresJobs || w.Limit > 0
	for i, state := range r.leaders.states {
		until := r.Length + 1
		if i+1 < len(r.leaders.states) {
			until = r.leaders.states[i+1].since
		}
		isExcused := i == 0 && concernsClients && r.isStartup(until)
		if _, isLate := w.overdue(state.since, until); isLate && len(state.all) == 0 && !isExcused {
			return "there was no leader at " + timestamp(max(state.since, w.start))
		}
	}
	return ""
}

func (r *Run) failedRequest(w watch) string {
	for _, q := range r.Requests {
		switch due, isLate := w.overdue(q.Called, q.Ended); {
		case r.crashed(q.Client, q.Called, min(due, q.Ended)):
		case isLate:
			return fmt.Sprintf("%v and was still waiting at %s", q, rounded(due))
		case !w.endsIn(q.Called, q.Ended):
		case q.Outcome == linearizability.OutcomeFailed:
			return fmt.Sprintf("%v and the request was rejected", q)
		case q.Outcome == linearizability.OutcomeUnknown:
			return fmt.Sprintf("%v and received no response", q)
		}
	}
	return ""
}

func (r *Run) delayedProducer(w watch) string {
	if due, isLate := w.overdue(r.StartDelay.Start, r.StartDelay.End); isLate && !r.isStartup(r.StartDelay.End) {
		return "a producer was still waiting for the queue's clients to connect at " + rounded(due)
	}
	return ""
}

func (r *Run) failedMessage(w watch) string {
	if !w.MeasuresJobs || r.History.Messages == nil {
		return ""
	}
	for _, j := range served.New(r.History).GivenUp {
		if w.endsIn(j.Start, j.End) {
			body := names.Truncate(r.History.Messages.Messages[j.Message()].Value, 60)
			return fmt.Sprintf("message %q was created at %s and was lost, dropped or dead-lettered", body, timestamp(j.Start))
		}
	}
	// A message may wait for a busy consumer, so only an idle queue with a backlog counts as a delay.
	for _, stall := range r.History.Messages.Stalls {
		if due, isLate := w.overdue(stall.Start, stall.End); isLate {
			return "no consumer was processing the waiting messages at " + rounded(due)
		}
	}
	return ""
}
