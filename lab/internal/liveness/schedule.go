package liveness

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// CanRelieve reports whether ending the schedule's permanent faults would allow the service to
// recover. It returns false if any fault loses data, because ending the fault does not restore the
// data.
func CanRelieve(faults sim.Schedule) bool {
	return slices.ContainsFunc(faults, disturbsForever) && !slices.ContainsFunc(faults, schedules.LosesData)
}

// disturbsForever reports whether f never ends and does not keep its machines down. Permanent
// crashes are excluded because the protocol may not implement restarts.
func disturbsForever(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return schedules.IsEndless(f) && (t.Affects != sim.PartPower || t.Stops == "" || t.Triggered)
}

// Relieved returns a copy of faults in which permanent faults, other than permanent crashes, end at
// the given time. Faults that would start at or after that time are removed.
func Relieved(faults sim.Schedule, at time.Duration) (relieved sim.Schedule) {
	for _, f := range faults {
		switch start, _ := f.Window(); {
		case start >= at:
		case disturbsForever(f):
			relieved = append(relieved, schedules.Moved(f, start, at))
		default:
			relieved = append(relieved, f)
		}
	}
	return relieved
}

// Frozen returns a copy of faults in which no fault begins or ends at or after the given time, so
// the faults active at that time continue indefinitely.
func Frozen(faults sim.Schedule, at time.Duration) (frozen sim.Schedule) {
	for _, f := range faults {
		switch start, end := f.Window(); {
		case start >= at:
		case end >= at:
			frozen = append(frozen, schedules.Moved(f, start, at+2*schedules.Forever))
		default:
			frozen = append(frozen, f)
		}
	}
	return frozen
}
