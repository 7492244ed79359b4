package programs

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// A server that can't start again after a crash goes unnoticed by clients, as long as the others serve.

// exitsInLoop is how many exits with an error, after the last fault, show that a server doesn't stay up.
const exitsInLoop = 10

// exitLoops counts the exits of servers after the last fault.
type exitLoops struct {
	from  time.Duration // the end of the faults
	count map[node.ID]int
}

func newExitLoops(faults sim.Schedule, c Cluster) exitLoops {
	exempt := c.SafetyOnly || c.DiskSize > 0
	for _, f := range faults {
		_, end := f.Window()
		t := sim.TraitsOf(f)
		exempt = exempt || end == 0 || t.Damages || t.Lies || t.Wipes // refusing to start may be right
	}
	if exempt {
		return exitLoops{from: never}
	}
	return exitLoops{lastChange(faults), make(map[node.ID]int)}
}

// countExit fails the run if a Command keeps exiting with an error. Tests of functions passed with that in
// earlier releases, so they only get a note.
func (r *run) countExit(h *host) {
	id, since := h.env.ID(), r.world.Now()-r.loops.from
	if since < 0 || id >= firstClient || h.exitCode == 0 {
		return
	}
	r.loops.count[id]++
	if r.loops.count[id] < exitsInLoop || since < r.cluster.Settle {
		return
	}
	detail := fmt.Sprintf("%s keeps exiting, %v after the last fault: %v", r.name(id), r.cluster.Settle, h)
	if h.first != h.line {
		detail += "\nIts first line: " + h.first
	}
	if r.cluster.version(id, 0).main == nil {
		r.fail(id, "Servers Stay Up", detail)
	} else if r.reach != nil {
		r.reach.noteLoop(r.seed, detail)
	}
}
