package expect

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/text/latency"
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
	w := watch{start: start, end: min(end, r.Length), limit: c.Limit}
	w.slow = max(served.DefaultOutage, slowFactor*r.AnswerTime)
	failedMessage := ""
	if c.MeasuresJobs {
		w.slow = slowFactor * r.AnswerTime
		failedMessage = r.failedMessage(w)
	}
	o.Failure = cmp.Or(r.missingLeader(w), r.failedRequest(w), r.delayedProducer(w), failedMessage)
	return o
}

// slowJob returns the latency above which a job counts as delayed. A message's latency includes its
// consumer's work, so we measure it, using the lower quartile because an outage may delay most messages.
func (r *Run) slowJob(service *served.Run) time.Duration {
	typical := r.AnswerTime
	if service.Messages != nil {
		sample := served.Latencies(service.Jobs, served.Span{End: served.Forever})
		typical = max(typical, latency.Quantile(sample.Sorted[:sample.Answered], 0.25))
	}
	return slowFactor * typical
}

// watch specifies which delays count as failures.
type watch struct {
	start, end time.Duration
	limit      time.Duration // see Claim.Limit
	slow       time.Duration // the longest acceptable delay if limit is zero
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
	if w.limit > 0 {
		due = max(from, w.start) + w.limit
		return due, w.overlaps(from, until) && until > due
	}
	due = max(from+w.slow, w.start)
	return due, w.overlaps(due, until) && until > due
}

// endsIn reports whether the unsuccessful end of a wait concerns the span.
func (w watch) endsIn(from, until time.Duration) bool {
	isRelevant := w.limit > 0 || until <= w.end
	return isRelevant && w.overlaps(from, until)
}

func (r *Run) missingLeader(w watch) string {
	servesWithoutLeader := r.FirstElection() == 0 && r.anyResponseBy(r.Length)
	if !r.leaders.reported || servesWithoutLeader {
		return ""
	}
	w.slow = 0
	for i, state := range r.leaders.states {
		until := r.Length + 1
		if i+1 < len(r.leaders.states) {
			until = r.leaders.states[i+1].since
		}
		if _, isLate := w.overdue(state.since, until); isLate && len(state.all) == 0 {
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
	if due, isLate := w.overdue(r.StartDelay.Start, r.StartDelay.End); isLate {
		return "a producer was still waiting for the queue's clients to connect at " + rounded(due)
	}
	return ""
}

func (r *Run) failedMessage(w watch) string {
	if r.History.Messages == nil {
		return ""
	}
	service := served.New(r.History)
	w.slow = r.slowJob(service)
	describe := func(j served.Job) string {
		body := names.Truncate(service.Messages.Messages[j.Message()].Value, 60)
		return fmt.Sprintf("message %q was created at %s", body, timestamp(j.Start))
	}
	for _, j := range service.Jobs {
		if due, isLate := w.overdue(j.Start, j.End); isLate {
			return fmt.Sprintf("%s and was still unacknowledged at %s", describe(j), rounded(due))
		}
	}
	i := slices.IndexFunc(service.GivenUp, func(j served.Job) bool { return w.endsIn(j.Start, j.End) })
	if i >= 0 {
		return describe(service.GivenUp[i]) + " and was lost, dropped or dead-lettered"
	}
	return ""
}
