package watch

import (
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/lab/workload"
	"quorumlab/sim"
)

// Absences records the periods in which each client is down or paused.
type Absences struct {
	world    *sim.World
	byClient [][]served.Span // indexed by client number - 1
	// Events are observed before they take effect, so the clients' state is checked at the
	// following event.
	changed   bool
	changedAt time.Duration
}

// ObserveAbsences starts recording when the clients in w are down or paused.
func ObserveAbsences(w *sim.World, clients int) *Absences {
	a := &Absences{world: w, byClient: make([][]served.Span, clients)}
	w.Observe(a)
	return a
}

// Observe implements sim.Observer.
func (a *Absences) Observe(e *sim.Event) {
	if a.changed {
		a.examine()
	}
	switch e.Kind {
	case sim.FaultBegan, sim.FaultEnded, sim.Crashed, sim.Exited, sim.Started:
		a.changed = true
		a.changedAt = e.At
	default:
		a.changed = a.changed && e.At == a.changedAt
	}
}

func (a *Absences) examine() {
	for i, spans := range a.byClient {
		id := workload.ClientID(i + 1)
		isAbsent := a.world.Handler(id) == nil || a.world.Paused(id)
		wasAbsent := len(spans) > 0 && spans[len(spans)-1].End == served.Forever
		switch {
		case isAbsent && !wasAbsent:
			a.byClient[i] = append(spans, served.Span{Start: a.changedAt, End: served.Forever})
		case wasAbsent && !isAbsent:
			spans[len(spans)-1].End = a.changedAt
		}
	}
}

// Of returns the periods in which the given client was down or paused, in order. Clients are
// numbered from 1.
func (a *Absences) Of(client int) []served.Span {
	if a == nil || client < 1 || client > len(a.byClient) {
		return nil
	}
	return a.byClient[client-1]
}
