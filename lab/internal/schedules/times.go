package schedules

import (
	"strings"
	"time"

	"quorumlab/internal/simulation/faultfield"
	"quorumlab/sim"
)

// Forever is the duration of a fault that is meant to be permanent. Runs never wait for such a
// fault to end.
const Forever = time.Hour

func IsEndless(f sim.Fault) bool {
	start, end := f.Window()
	return end == 0 || end-start >= Forever
}

// Moved returns a copy of f with new start and end times. For an instantaneous fault, end is
// ignored.
func Moved(f sim.Fault, start, end time.Duration) sim.Fault {
	f = faultfield.Edit(f, func(at *sim.Instant) { *at = sim.At(start) })
	return faultfield.WithSpan(f, sim.Between(start, end))
}

// LastChange returns the latest time at which any fault begins or ends, ignoring the ends of
// permanent faults.
func LastChange(faults sim.Schedule) (last time.Duration) {
	for _, f := range faults {
		start, end := f.Window()
		last = max(last, start)
		if end-start < Forever {
			last = max(last, end)
		}
	}
	return last
}

func BeginsAfter(end time.Duration) func(sim.Fault) bool {
	return func(f sim.Fault) bool {
		start, _ := f.Window()
		return start > end
	}
}

// LastStart returns the latest fault start time that is not after until. Reads before that time
// cannot reveal data that the fault destroyed.
func LastStart(faults sim.Schedule, until time.Duration) (last time.Duration) {
	for _, f := range faults {
		if start, _ := f.Window(); start <= until {
			last = max(last, start)
		}
	}
	return last
}

// WithoutTimes returns the description of f without its times. It relies on every fault's String
// method ending with the fault's span or instant.
func WithoutTimes(f sim.Fault) string {
	when := sim.Between(f.Window()).String()
	if at, ok := faultfield.As[sim.Instant](f); ok {
		when = at.String()
	}
	return strings.TrimRight(strings.TrimSuffix(f.String(), when), ", ")
}
