package runrecord

import (
	"math"
	"time"
)

// Checks describes what the checkers established about each part of a run.
type Checks struct {
	Properties []Property
	// Violations is ordered by time. It contains the first known violation of each property, and the
	// violation that the run's verdict reports.
	Violations []Violation
	// Stopped reports whether a violation ended the run, so that nothing can happen afterwards.
	Stopped bool
}

// Property is an invariant, or a guarantee such as linearizability, that applies to a run.
type Property struct {
	Name string `json:"name"`
	Text string `json:"text"`
	// HeldUntil limits the times up to which the property is known to hold: a checker accepted every
	// prefix of the run that ends before this time. It is zero if no checker accepted any prefix, and
	// [Throughout] if a checker accepted the whole run.
	HeldUntil time.Duration `json:"heldUntil"`
	// Doubt explains why the result is unknown from HeldUntil until any violation.
	Doubt string `json:"doubt,omitempty"`
	// Waived reports whether the run does what the property's name forbids, but the service's
	// configuration allows it. HeldUntil is then zero, and Doubt describes what happened.
	Waived bool `json:"waived,omitempty"`
}

// Throughout is the [Property.HeldUntil] of a property that held for the whole run.
const Throughout = time.Duration(math.MaxInt64)

// Violation describes one violation of a property, in the words of a failure report.
type Violation struct {
	Name     string        `json:"name"` // name of the property, which Checks.Properties need not list
	At       time.Duration `json:"at"`
	Headline string        `json:"headline"`          // names the property and explains the violation
	Details  string        `json:"details,omitempty"` // additional lines of evidence
	// IsReported reports whether the run's verdict describes this violation.
	IsReported bool `json:"-"`
}
