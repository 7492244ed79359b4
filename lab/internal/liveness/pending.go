package liveness

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// pendingFrom requires service once the faults have been over for long enough. Every
// operation called from then on needs an answer, and so does every older one that a client
// still waits for.
//
// If a schedule heals only a quorum, single operations may still be unlucky: one message is
// lost, and the next server asked is down. The same holds after a change of members, because clients
// also ask machines that are no members. Then some other operation must be answered in the meantime.
func (r *Run) pendingFrom(due time.Duration) *Outage {
	allowsUnlucky := r.allowsUnluckyOperations()
	called, rejected := 0, 0
	for i := range r.Operations {
		switch o := &r.Operations[i]; {
		case !isCompleted(o) && o.Ended >= due && !r.needsResponse(o):
		case o.Called < due:
			if isUnknown(o) && o.Ended >= due+2*r.Timeout {
				const text = "an operation called at %v still had no answer at %v, though its client kept asking and service was due from %v on"
				return r.outage(o, text, o.Called, o.Ended, due)
			}
		case isUnknown(o) && !(allowsUnlucky && r.AnsweredBetween(o.Called, o.Ended)):
			const text = "an operation called at %v was not answered within %v, though service was due from %v on"
			return r.outage(o, text, o.Called, r.Timeout, due)
		case isRejected(o):
			called++
			rejected++
		default:
			called++
		}
	}
	if rejected == called && called >= SignificantCalls {
		return r.outage(nil, "all %d operations called after %v, when service was due, were refused", called, due)
	}
	return nil
}

// pendingIn requires answers until the end of a period, to both writes and reads. Clients also ask the servers outside
// its core, so single operations may be unlucky. Only answers that stop for the rest of the period are an outage.
func (r *Run) pendingIn(p sim.Period) *Outage {
	from := r.deadlineIn(p)
	if from >= p.Until {
		return nil
	}
	o, kind := r.findOutage(from, p.Until)
	if o == nil {
		return nil
	}
	const text = "an operation called at %v did not succeed, nor did any later %s until %v, though %s had been healthy since %v"
	outage := r.outage(o, text, o.Called, kind, p.Until, sim.Machines(Core(p)...), p.From)
	outage.Until = p.Until
	outage.MayBeSlow = r.mayBeSlowIn(p)
	return outage
}

// findOutage is firstOfOutage for all operations, and then for each kind.
func (r *Run) findOutage(from, until time.Duration) (*workload.Operation, Kind) {
	for _, kind := range []Kind{Any, Write, Read} {
		if o := r.firstOfOutage(from, until, kind); o != nil {
			return o, kind
		}
	}
	return nil, ""
}

// firstOfOutage returns an operation which shows that service has stopped between two times, or nil. Such an
// operation has waited in vain after the last answer, or is one of several that were refused.
func (r *Run) firstOfOutage(from, until time.Duration, wanted Kind) *workload.Operation {
	// A service with its own clients may refuse for its own reasons, and so may one that answers another kind.
	mayReject := r.OwnClients || wanted != Any
	lastResponse := from
	var failed []*workload.Operation
	for i := range r.Operations {
		o := &r.Operations[i]
		switch kind := r.KindOf(o.Input); {
		case o.Ended < from || o.Called > until || wanted != Any && kind != wanted:
		case o.Ended <= until && (isCompleted(o) || mayReject && isRejected(o)):
			lastResponse = max(lastResponse, o.Ended)
		case r.OwnClients && kind == Read: // a consumer may wait for ever
		case r.needsResponse(o):
			failed = append(failed, o)
		}
	}
	rejected := 0
	for _, o := range failed {
		if isRejected(o) && lastResponse == from {
			rejected++
		}
		waited := min(o.Ended, until)-max(o.Called, lastResponse) >= r.Timeout
		// A driver's history doesn't say when a client gave up, but a later answer shows that it has.
		timedOut := waited && (!r.OwnClients || lastResponse == from && r.noResponseAfter(o, until))
		if timedOut || rejected >= SignificantCalls {
			return o
		}
	}
	return nil
}

// noResponseAfter reports whether an operation's client was not answered again up to a time.
func (r *Run) noResponseAfter(o *workload.Operation, until time.Duration) bool {
	return !slices.ContainsFunc(r.Operations, func(later workload.Operation) bool {
		return later.Machine == o.Machine && later.Call > o.Call && later.Ended <= until && !isUnknown(&later)
	})
}

// significantRejections in a row are no bad luck, even for a server that sheds much of its load.
const significantRejections = 20

// firstFinalRejection returns the first refusal after a time, if a kind of operation has succeeded only before it.
// Otherwise it returns nil. A kind that has never succeeded is missing from the evidence anyway.
func (r *Run) firstFinalRejection(from time.Duration, kind Kind) (first *workload.Operation) {
	rejected, enough := 0, significantRejections
	if r.MayBeSlow { // it has fewer operations, and the longer run makes more
		enough = SignificantCalls
	}
	for i := len(r.Operations) - 1; i >= 0; i-- {
		switch o := &r.Operations[i]; {
		case r.KindOf(o.Input) != kind:
		case isCompleted(o) && o.Called < from && rejected >= enough:
			return first
		case isCompleted(o):
			return nil
		case isRejected(o) && o.Called >= from:
			first = o
			rejected++
		}
	}
	return nil
}

// pendingWithoutLostServers requires some service of programs although servers never return. Programs don't say
// how many servers they need. So they must have shown that they do without these: seconds later, and until
// the next fault, they have accepted changes.
func (r *Run) pendingWithoutLostServers() *Outage {
	const shownAfter = 3 * time.Second
	lost, next := time.Duration(0), schedules.Forever
	for _, f := range r.Faults {
		start, end := f.Window()
		switch traits := sim.TraitsOf(f); {
		case end > 0:
			next = min(next, start)
		case traits.Stops == "" || traits.Triggered:
			return nil
		default:
			lost = max(lost, start)
		}
	}
	due := schedules.LastChange(r.Faults) + r.Settle
	shown := false
	var called []*workload.Operation
	for i := range r.Operations {
		o := &r.Operations[i]
		switch o.Input.(type) {
		case linearizability.Write, linearizability.Enqueue, linearizability.Send:
			shown = shown || isCompleted(o) && o.Called >= max(lost+shownAfter, next-r.Timeout) && o.Ended < next
		}
		if o.Called >= due {
			called = append(called, o)
		}
		if isCompleted(o) && o.Ended >= due {
			return nil
		}
	}
	if !shown || len(called) < 2 {
		return nil
	}
	return r.outage(called[0], "no operation was answered from %v on, though the same servers had served without the others until %v", due, next)
}

// AnsweredBetween reports whether any operation was answered after one time and up to another.
func (r *Run) AnsweredBetween(after, until time.Duration) bool {
	return slices.ContainsFunc(r.Operations, func(o workload.Operation) bool {
		return isCompleted(&o) && o.Ended > after && o.Ended <= until
	})
}

func isCompleted(o *workload.Operation) bool { return o.Outcome == linearizability.OutcomeOK }
func isRejected(o *workload.Operation) bool  { return o.Outcome == linearizability.OutcomeFailed }
func isUnknown(o *workload.Operation) bool   { return o.Outcome == linearizability.OutcomeUnknown }
