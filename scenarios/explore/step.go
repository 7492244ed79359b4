package explore

import (
	"fmt"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
)

// Step is one step of a schedule. It identifies its message or timer by content rather than by
// position, so that it remains valid when shrinking removes earlier steps.
type Step struct {
	kind    stepKind
	machine node.ID    // machine that takes the step
	from    node.ID    // sender of the message
	timer   node.Timer // timer that fires
	message uint64     // hash of the message
	stepFaults
}

type stepKind uint8

const (
	delivery    stepKind = iota // a message arrives
	duplicate                   // a message arrives, and a copy remains in flight
	expiry                      // a timer fires
	synced                      // the oldest pending sync completes
	forgetCrash                 // a machine crashes and loses its unsynced writes
	keepCrash                   // a machine crashes, but its unsynced writes survive
	restart                     // a machine restarts
	request                     // a client request arrives
)

// describeStep returns a human-readable description of s. It must be called before the step is
// executed.
func (w *world) describeStep(s Step) string {
	if w.system.Exchanges {
		return w.describeExchange(s)
	}
	switch s.kind {
	case delivery, duplicate:
		l, _ := w.find(s)
		text := fmt.Sprintf("%s receives %s from %s", name(s.machine), describe.Value(l.Message), name(s.from))
		if s.kind == duplicate {
			text += ", and a duplicate is still in flight"
		}
		return text
	case expiry:
		return w.machine(s.machine).describeTimer(s.timer) + " fires"
	case synced:
		return fmt.Sprintf("%s's disk completes a sync", name(s.machine))
	case forgetCrash:
		return fmt.Sprintf("%s crashes and loses its unsynced writes", name(s.machine))
	case keepCrash:
		return fmt.Sprintf("%s crashes, but its unsynced writes survive", name(s.machine))
	case restart:
		return fmt.Sprintf("%s restarts", name(s.machine))
	}
	return "nothing"
}

// describeTimer returns a phrase such as "S1's election timer". If the timer has only a number, the
// phrase shows what that number means.
func (m *machine) describeTimer(t node.Timer) string {
	timer := m.TimerName(t)
	if timer == describe.Timer(nil, t) {
		timer = fmt.Sprintf("unnamed timer, node.Timer(%d),", t)
	}
	return fmt.Sprintf("%s's %s", name(m.ID()), timer)
}
