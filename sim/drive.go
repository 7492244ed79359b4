package sim

import (
	"strings"
	"time"

	"quorumlab/node"
)

// Driver connects a world's machines to programs that run outside the simulator, such as existing
// Go programs with their own goroutines and timers.
type Driver interface {
	// Advance is called before each event, and lets the programs run up to the virtual time until,
	// when the world's next event is due. If a program acts before then, Advance schedules that
	// action with World.At and returns early. The turn argument is the number of events handled so
	// far, and a call with the same turn continues the previous call. If Advance returns an error,
	// the run ends with a failure attributed to the returned machine.
	Advance(turn uint64, until time.Duration) (node.ID, error)
}

// Drive sets the world's driver. All events, including the driver's, still pass through the world's
// event queue.
func (w *World) Drive(d Driver) { w.driver = d }

// advance runs the driver's programs until the next event or limit, whichever comes first.
func (w *World) advance(limit int64) {
	next := max(w.queue.nextTime(limit), w.now)
	if id, err := w.driver.Advance(w.turn, time.Duration(next)); err != nil {
		w.fail(w.known(id), err, nil)
	}
}

// Paused reports whether a machine is currently paused by a fault.
func (w *World) Paused(id node.ID) bool {
	m := w.machine(id)
	return m != nil && m.condition.paused
}

// PausedClients exists for Quorumlab's reports. It returns the clients that are paused, in order.
func (w *World) PausedClients() (paused []node.ID) {
	for _, m := range w.representativeClients() {
		if m.condition.paused {
			paused = append(paused, m.id)
		}
	}
	return paused
}

// ClockDrift returns the drift of a machine's clock, in seconds gained per second.
func (w *World) ClockDrift(id node.ID) float64 { return w.known(id).clock.rate.drift }

// DiskState describes the current effect of faults on a machine's disk.
type DiskState struct {
	Full                  bool
	ReadError, WriteError float64 // probabilities
	SyncsForget           bool    // syncs fail, and their data is never written
	SyncsLie              bool    // syncs report success without writing anything
	Wiped                 bool    // the disk will be empty when the machine reboots

	LostWrite, Misdirected float64 // per-sector probabilities
	StaleFiles             string  // newline-separated names of the files that keep their old contents when replaced
	Rots                   int     // number of BitRot faults that have targeted the disk so far
	RotFile                string  // file named by the latest BitRot fault; empty for any file
}

// DiskState returns the state of a machine's disk.
func (w *World) DiskState(id node.ID) DiskState {
	m := w.machine(id)
	if m == nil {
		return DiskState{}
	}
	d := &m.condition.disk
	return DiskState{
		d.full, d.readError, d.writeError, d.syncForgets, d.syncLies, d.wiped,
		d.lostWrite, d.misdirected, strings.Join(d.stale, "\n"), m.rots, m.rotFile,
	}
}
