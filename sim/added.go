package sim

import "fmt"

// Added marks the faults behind it in a schedule as added to an existing run. They don't change
// the order of events before they begin, even if [Config.ShuffleTies] draws it. Added itself does
// nothing.
type Added struct{ Instant }

// Kind implements Fault.
func (Added) Kind() string { return "added" }

func (Added) traits() Traits { return Traits{Marker: true} }

// Label implements Fault.
func (Added) Label() string { return "added faults" }

func (f Added) String() string {
	return "the following faults were added to the run, " + f.Instant.String()
}

func (f Added) validate() error { return f.Instant.validate() }

func (Added) begin(*World, *stream) effect { return effect{} }

// InjectMore adds faults to those of the last call of Inject while the run goes on. From now on, the
// run is the one in which Inject got all of them. They must begin later than now. InjectMore panics if
// a fault is invalid.
func (w *World) InjectMore(schedule Schedule) {
	if err := schedule.Validate(); err != nil {
		panic("sim: " + err.Error())
	}
	w.queue.exchange(&w.addedOrder)
	defer w.queue.exchange(&w.addedOrder)
	for _, f := range schedule {
		if _, marker := f.(Added); marker {
			continue
		}
		if start, _ := f.Window(); int64(start) <= w.now {
			panic(fmt.Sprintf("sim: %v is past: it is %v", f, w.Now()))
		}
		w.plan(f)
	}
}
