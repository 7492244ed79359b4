package sim

import (
	"time"

	"quorumlab/internal/text/names"
)

// alternation is the state of a fault that turns on and off while it lasts.
type alternation struct{ on, stopped bool }

// alternate returns an alternation that starts switched on and then switches at regular
// intervals. After each switch it calls refresh, which updates the affected conditions.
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

// validateInterval checks the interval of a fault that turns on and off. Each switch costs CPU
// time, so a run with a tiny interval would hardly make progress.
func validateInterval(field string, every Duration) error {
	if every < Duration(time.Microsecond) {
		return names.Errorf(field, "%v is shorter than 1µs", every)
	}
	return nil
}

// after calls do after the given span of virtual time, or never if that moment can't be
// represented.
func (w *World) after(span time.Duration, do func()) {
	if at := w.Now() + span; at >= w.Now() {
		w.At(at, do)
	}
}

func (a *alternation) stop() { a.stopped = true }
