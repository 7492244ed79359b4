package mqjudge

import (
	"errors"
	"reflect"
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// reportsToOwners checks that the client library reports every response to the application,
// immediately and unchanged. A consumer may additionally report that a lease has expired according
// to its local clock.
func (ck checker) reportsToOwners() {
	leaseEnd := ck.leaseEnds()
	observations := make(map[int][]response) // keyed by the transcript index of the response
	for _, t := range ck.Transcript.Told {
		late := false
		switch what := t.What.(type) {
		case effects.LostConfirm: // injected by the test, not reported by the library
			continue
		case Delivered:
			if what.Repeated != what.Done {
				ck.reportViolation(ownerReportRule, "C%d received message %d (attempt %d) at %v and deduplicated it incorrectly (already acknowledged: %v, treated as a duplicate: %v)",
					t.Machine, what.Message, what.Attempt, t.At, what.Done, what.Repeated)
				return
			}
			what.Repeated, what.Done = false, false
			t.What = what
		case Settled:
			if what.How == mq.Postponing {
				what.How = mq.Extending
			}
			at, known := leaseEnd[holding{t.Machine, what.Lease}]
			late = known && t.At >= at && what.Code == mq.ErrLeaseExpired
			t.What = what
		}
		observations[t.Answer] = append(observations[t.Answer], response{t.What, late})
	}
	for place, a := range ck.Transcript.Asked {
		if !slices.Contains(ck.Tell, a.Machine) || a.End == 0 || ck.isByHandler(a) {
			continue
		}
		if want := a.expectedReports(); !matchesReports(want, observations[place]) {
			var got []any
			for _, w := range observations[place] {
				got = append(got, w.what)
			}
			ck.reportViolation(ownerReportRule, "C%d received a response at %v and should have reported %s to the application, but reported %s",
				a.Machine, a.Ended, reference.Text(want), reference.Text(got))
			return
		}
	}
}

// response is an event that the client library reported to the application. If late is set, the
// event reports a lease that had expired according to the consumer's clock.
type response struct {
	what any
	late bool
}

// holding identifies a lease held by a client.
type holding struct {
	machine int
	mq.Lease
}

// leaseEnds returns the earliest time at which a consumer may consider each of its leases expired.
// Consumers measure a lease from their first attempt to send the receive.
func (ck checker) leaseEnds() map[holding]time.Duration {
	all := make(map[holding]time.Duration)
	asked := make(map[int]time.Duration)
	for _, a := range ck.Transcript.Asked {
		c, receives := a.Command.(mq.Receive)
		if !receives {
			continue
		}
		if _, waits := asked[a.Machine]; !waits {
			asked[a.Machine] = a.Called
		}
		if a.End == 0 {
			continue // keep the original start time, because the next receive may be a retry in a new session
		}
		received, _ := c.Result(a.Answer)
		for _, d := range received.Deliveries {
			all[holding{a.Machine, d.Lease}] = asked[a.Machine] + received.Lease
			if ck.ClocksFail {
				all[holding{a.Machine, d.Lease}] = 0
			}
		}
		delete(asked, a.Machine)
	}
	return all
}

// matchesReports reports whether the application received the expected events in order. The only
// extra events allowed are lease expirations detected by the consumer's local clock.
func matchesReports(want []any, observations []response) bool {
	for _, w := range observations {
		switch {
		case len(want) > 0 && reflect.DeepEqual(w.what, want[0]):
			want = want[1:]
		case !w.late:
			return false
		}
	}
	return len(want) == 0
}

// expectedReports returns the events that the client library must report to the application for a's
// response.
func (a Asked) expectedReports() []any {
	switch c := a.Command.(type) {
	case mq.Receive:
		received, _ := c.Result(a.Answer)
		var want []any
		for _, d := range received.Deliveries {
			want = append(want, Delivered{Delivery: d})
		}
		return want
	case mq.Publish:
		published, err := c.Result(a.Answer)
		return a.stored(c.Number, c.Messages, mq.Confirmation{Copies: published.Copies, Repetition: published.Repetition}, err)
	case mq.Append:
		appended, err := c.Result(a.Answer)
		var bodies [][]byte
		for _, r := range c.Records {
			bodies = append(bodies, r.Body)
		}
		return a.stored(c.Number, bodies, mq.Confirmation{First: appended.First, Repetition: appended.Repetition}, err)
	case mq.Acknowledge:
		return a.settled(c.Leases, mq.Acknowledging, c.Result(a.Answer))
	case mq.Return:
		return a.settled(c.Leases, mq.Returning, c.Result(a.Answer))
	case mq.Reject:
		return a.settled(c.Leases, mq.Rejecting, c.Result(a.Answer))
	case mq.Extend:
		_, err := c.Result(a.Answer)
		return a.settled(c.Leases, mq.Extending, err)
	}
	return nil
}

// stored returns the events that a producer must report for a publish response. The producer does
// not report errors that it handles by retrying.
func (a Asked) stored(n mq.Number, messages [][]byte, c mq.Confirmation, err error) []any {
	if a.overtaken {
		return nil
	}
	switch code := a.code(err); code {
	case 0:
		return []any{Confirmed{n, messages, c}}
	case mq.ErrQueueFull, mq.ErrSequenceReused, mq.ErrSequenceGap:
		return nil
	default:
		return []any{Refused{n, messages, code}}
	}
}

// settled returns the events that a consumer must report for a settlement response. If a
// multi-lease settlement fails, the consumer reports nothing, and retries each lease individually.
func (a Asked) settled(leases []mq.Lease, how mq.Settlement, err error) (want []any) {
	code := a.code(err)
	if code != 0 && len(leases) > 1 {
		return nil
	}
	for _, l := range leases {
		want = append(want, Settled{l, how, code})
	}
	return want
}

// code returns the error code of a rejected command, or zero if the command succeeded.
func (a Asked) code(err error) mq.Code {
	if a.Refused {
		return mq.ErrRefused
	}
	return CodeOf(err)
}

// CodeOf returns the mq.Code in err's chain, or zero if there is none.
func CodeOf(err error) (code mq.Code) {
	errors.As(err, &code)
	return code
}
