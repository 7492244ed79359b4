package plots

import (
	"time"

	"quorumlab/plots/data"
)

// These types are defined in package data, so that other packages can use them without depending on
// gonum/plot.
type (
	Run       = data.Run
	Operation = data.Operation
	Outcome   = data.Outcome
	Band      = data.Band
)

// The outcomes of an operation, from the client's point of view.
const (
	Unknown = data.Unknown
	OK      = data.OK
	Failed  = data.Failed
)

// outcomes lists the outcomes in legend order. Later outcomes are drawn on top, because they are
// rarer and more important.
var outcomes = [...]Outcome{OK, Failed, Unknown}

// endOf returns the time at which the client received a response or gave up.
func endOf(o Operation) time.Duration { return max(o.Call+o.Latency, 0) }

// endOfRun returns the upper limit of a run's time axis. This is r.Length, extended if necessary to
// include every operation, every leader change and the start of every fault.
func endOfRun(r Run) time.Duration {
	end := r.Length
	for _, operation := range r.Operations {
		end = max(end, endOf(operation))
	}
	for _, change := range r.LeaderChanges {
		end = max(end, change)
	}
	for _, band := range r.Faults {
		end = max(end, band.Start)
	}
	return end
}

// validOutcome returns o if it is a valid outcome, and Unknown otherwise.
func validOutcome(o Outcome) Outcome {
	if o == OK || o == Failed {
		return o
	}
	return Unknown
}

// split groups operations by outcome, preserving their order. The map has an entry for every
// outcome, even if it is empty.
func split(operations []Operation) map[Outcome][]Operation {
	byOutcome := map[Outcome][]Operation{OK: nil, Failed: nil, Unknown: nil}
	for _, operation := range operations {
		outcome := validOutcome(operation.Outcome)
		byOutcome[outcome] = append(byOutcome[outcome], operation)
	}
	return byOutcome
}
