package schedules

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"quorumlab/sim"
)

// Forever is how long a fault lasts that isn't meant to end. No run waits for it.
const Forever = time.Hour

func IsEndless(f sim.Fault) bool {
	start, end := f.Window()
	return end == 0 || end-start >= Forever
}

// Moved returns a fault at another time. Faults without a duration have no end.
func Moved(f sim.Fault, start, end time.Duration) sim.Fault {
	f = WithField(f, "At", sim.Duration(start))
	f = WithField(f, "Start", sim.Duration(start))
	return WithField(f, "End", sim.Duration(end))
}

// LastChange returns when the last fault begins or ends, except for those that last forever.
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

// LastStart returns when the last fault up to a time has begun. Earlier reads can't show what it has lost.
func LastStart(faults sim.Schedule, until time.Duration) (last time.Duration) {
	for _, f := range faults {
		if start, _ := f.Window(); start <= until {
			last = max(last, start)
		}
	}
	return last
}

// WithoutTimes describes a fault without saying when it happens.
func WithoutTimes(f sim.Fault) string {
	when := sim.Between(f.Window()).String()
	if at := reflect.ValueOf(f).FieldByName("Instant"); at.IsValid() {
		when = fmt.Sprint(at)
	}
	return strings.TrimRight(strings.TrimSuffix(f.String(), when), ", ")
}
