package plots

import (
	"time"

	"quorumlab/plots/data"
)

// The types are those of package data, which does not depend on gonum/plot.
type (
	Run       = data.Run
	Operation = data.Operation
	Outcome   = data.Outcome
	Band      = data.Band
)

// The outcomes of an operation, as its client knows them.
const (
	Unknown = data.Unknown
	OK      = data.OK
	Failed  = data.Failed
)

// outcomes lists all outcomes in the order of legends. Later ones are drawn on top, because they are
// rarer and matter more.
var outcomes = [...]Outcome{OK, Failed, Unknown}

// endOf returns when the operation ended for the client.
func endOf(o Operation) time.Duration { return max(o.Call+o.Latency, 0) }

// endOfRun returns the end of the time axis: Length, or later if that is needed to show all
// operations, leader changes and starts of faults.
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

// validOutcome replaces invalid outcomes by Unknown.
func validOutcome(o Outcome) Outcome {
	if o == OK || o == Failed {
		return o
	}
	return Unknown
}

// split groups operations by outcome and keeps their order. Every outcome has an entry.
func split(operations []Operation) map[Outcome][]Operation {
	byOutcome := map[Outcome][]Operation{OK: nil, Failed: nil, Unknown: nil}
	for _, operation := range operations {
		outcome := validOutcome(operation.Outcome)
		byOutcome[outcome] = append(byOutcome[outcome], operation)
	}
	return byOutcome
}
