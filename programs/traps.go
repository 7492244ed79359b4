package programs

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/programs/internal/hook"
	"quorumlab/sim"
)

// knownTrap is a crash point that the simulator has told a program about. Its ID is its index in
// host.traps.
type knownTrap struct {
	*sim.Trap
	armed bool
}

// armTraps tells the program which crash points are currently active. See crashpoints.go.
func (h *host) armTraps() {
	waiting := h.run.world.Traps(h.env.ID())
	for i, t := range h.traps {
		if t.armed && !slices.Contains(waiting, t.Trap) {
			h.traps[i].armed = false
			h.sendRecord(record{Kind: arm, ID: uint64(i)})
		}
	}
	for _, t := range waiting {
		if !slices.Contains(h.traps, knownTrap{t, true}) {
			fault, _ := json.Marshal(t.Fault) // cannot fail: the fault contains only plain data
			h.sendRecord(record{Kind: arm, ID: uint64(len(h.traps)), Data: fault})
			h.traps = append(h.traps, knownTrap{t, true})
			h.run.reach.noteTargetLine(t.Fault.After, false)
		}
	}
}

// trapped handles the record that a program sends when it triggers a crash point.
func (h *host) trapped(r record) {
	t := h.traps[r.ID]
	line, rest, _ := strings.Cut(string(r.Data), "\n")
	where, inner, _ := strings.Cut(rest, "\n")
	strike := hook.Strike{Fault: t.Fault, Where: where, Inner: inner}
	h.env.Note(strike)
	strike.Fault.Target = sim.Target(h.run.name(h.env.ID()))
	h.run.lastCrashPoints[h.env.ID()] = fmt.Sprintf("at %v, %s", h.run.world.Now().Round(time.Microsecond), strike)
	h.run.triggered = true
	h.run.reach.noteTargetLine(t.Fault.After, true)
	switch {
	case t.Fault.By == sim.ByDisconnect:
	// The crash point expired at this very instant, but the program has already stopped at it, so
	// treat the program as killed.
	case !t.armed:
		h.handle(record{Kind: exit, Data: []byte("killed")})
		return
	default:
		h.interrupted = t.Fault.By
	}
	h.run.world.Strike(t.Trap, line, int(r.Number))
}
