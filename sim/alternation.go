package sim

import (
	"time"

	"quorumlab/internal/text/names"
)

// alternation is the state of a fault that repeatedly toggles on and off while it is active.
type alternation struct{ on, stopped bool }

// alternate returns an alternation that is initially on and toggles at the given interval. After
// each toggle, it calls refresh to recompute the affected machine or link conditions.
func (w *World) alternate(every time.Duration, refresh func()) *alternation {
	a := &alternation{on: true}
	var next func()
	next = func() {
		if a.stopped {
			return
		}
		a.on = !a.on
		refresh()
		w.after(every, next)
	}
	w.after(every, next)
	return a
}

// validateInterval checks the interval of a fault that toggles on and off. Every toggle costs CPU
// time, so a run with a tiny interval would barely advance.
func validateInterval(field string, every Duration) error {
	if every < Duration(time.Microsecond) {
		return names.Errorf(field, "%v is shorter than 1µs", every)
	}
	return nil
}

// after schedules do to run once the given amount of virtual time has passed. If that time would
// overflow, do never runs.
func (w *World) after(span time.Duration, do func()) {
	if at := w.Now() + span; at >= w.Now() {
		w.At(at, do)
	}
}

func (a *alternation) stop() { a.stopped = true }
