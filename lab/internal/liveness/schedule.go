package liveness

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// CanRelieve reports whether ending the endless faults of a schedule would give a service all that it needs. Lost
// data doesn't come back when its fault ends.
func CanRelieve(faults sim.Schedule) bool {
	return slices.ContainsFunc(faults, disturbsForever) && !slices.ContainsFunc(faults, schedules.LosesData)
}

// disturbsForever reports whether a fault has no end, and leaves its machines running. A server that has crashed
// for good may have no code for a restart.
func disturbsForever(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return schedules.IsEndless(f) && (t.Affects != sim.PartPower || t.Stops == "" || t.Triggered)
}

// Relieved returns a schedule in which such faults end at a time, and no further ones begin.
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

// Frozen returns a schedule in which no fault begins or ends from a time on.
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
