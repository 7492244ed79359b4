package watch

import (
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/lab/workload"
	"quorumlab/sim"
)

// Absences records when each client is down or paused.
type Absences struct {
	world    *sim.World
	byClient [][]served.Span // C1 first
	// An event comes before its effect, so the clients are examined at the next one.
	changed   bool
	changedAt time.Duration
}

// ObserveAbsences begins to watch a run.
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

// Of returns the absences of the client with a number, in order.
func (a *Absences) Of(client int) []served.Span {
	if a == nil || client < 1 || client > len(a.byClient) {
		return nil
	}
	return a.byClient[client-1]
}
