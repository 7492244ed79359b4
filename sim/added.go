package sim

import "fmt"

// Added is a marker indicating that the faults after it in the schedule were added to an existing
// run. Those faults don't change the order of any events that occur before they begin, even if
// [Config.ShuffleTies] is set. The marker itself has no effect.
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

// InjectMore adds faults to a run in progress. The rest of the run is the same as if the faults had
// been passed to the most recent call to Inject. InjectMore panics if a fault is invalid or does
// not begin after the current time.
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
			panic(fmt.Sprintf("sim: fault %q must begin after the current time, %v", f, w.Now()))
		}
		w.plan(f)
	}
}
