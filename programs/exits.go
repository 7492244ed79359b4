package programs

import (
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// This file detects crash loops. Clients do not notice a server that cannot restart after a crash,
// as long as the other servers remain available.

// exitsInLoop is the number of non-zero exits after the last fault that indicates a crash loop.
const exitsInLoop = 10

// exitLoops counts each server's non-zero exits after the last fault.
type exitLoops struct {
	from  time.Duration // time at which the last fault ends
	count map[node.ID]int
}

func newExitLoops(faults sim.Schedule, c Cluster) exitLoops {
	exempt := c.SafetyOnly || c.DiskSize > 0
	for _, f := range faults {
		_, end := f.Window()
		t := sim.TraitsOf(f)
		exempt = exempt || end == 0 || t.Damages || t.Lies || t.Wipes // refusing to start may be correct after such a fault
	}
	if exempt {
		return exitLoops{from: never}
	}
	return exitLoops{lastChange(faults), make(map[node.ID]int)}
}

// mustStayUp reports whether a correct server must be running once the faults have ended.
func (l exitLoops) mustStayUp() bool { return l.from != never }

// countExit records that a server's program has exited, and fails the run if the program keeps
// exiting with an error after the faults have ended.
func (r *run) countExit(h *host) {
	id, since := h.env.ID(), r.world.Now()-r.loops.from
	if since < 0 || id >= firstClient || h.exitCode == 0 {
		return
	}
	r.loops.count[id]++
	if r.loops.count[id] < exitsInLoop || since < r.cluster.Settle {
		return
	}
	detail := fmt.Sprintf("%s is still exiting repeatedly %v after the last fault: %v", r.name(id), r.cluster.Settle, h)
	if h.first != h.line {
		detail += "\nFirst line of output: " + h.first
	}
	r.fail(id, "Servers Stay Up", detail)
}
