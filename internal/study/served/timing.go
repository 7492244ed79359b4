package served

import "time"

// ScaleSetting is the name of the setting that fixes the factor by which a built-in scenario's
// duration and fault times are scaled.
const ScaleSetting = "time-scale"

// Timing contains the times that package lab derives from a scenario's settings.
type Timing struct {
	Duration        time.Duration
	IsDurationFixed bool          // whether the user specified the duration
	RetryTimeout    time.Duration // initial timeout of a client's single attempt
}

// TimingOf returns the timing of a lab.Scenario's run with the given seed. Package lab sets this
// hook instead of exporting a method that only studies need.
var TimingOf func(scenario any, seed uint64) Timing
