package comparison

import (
	"slices"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/linearizability"
)

// latenciesOf returns the sorted latencies, in milliseconds, of the successful operations that were
// invoked at or after from. The map is keyed by client number, and key 0 holds the latencies of all
// clients.
func latenciesOf(o *observed, from time.Duration) map[int][]float64 {
	all := make(map[int][]float64)
	for _, op := range o.Result.Operations {
		if op.Outcome == linearizability.OutcomeOK && op.Called >= from {
			l := digits.Milliseconds(op.Latency())
			all[0], all[op.Machine] = append(all[0], l), append(all[op.Machine], l)
		}
	}
	for _, latencies := range all {
		slices.Sort(latencies)
	}
	return all
}

// responses returns the completion times of all successful operations, in ascending order.
func responses(o *observed) (at []time.Duration) {
	for _, op := range o.Result.Operations {
		if op.Outcome == linearizability.OutcomeOK {
			at = append(at, op.Ended)
		}
	}
	slices.Sort(at)
	return at
}

// firstResponse returns the time of the first successful response after the given time, or zero if
// there is no such response.
func firstResponse(o *observed, after time.Duration) time.Duration {
	for _, at := range responses(o) {
		if at > after {
			return at
		}
	}
	return 0
}
