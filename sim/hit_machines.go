package sim

import (
	"slices"

	"quorumlab/node"
)

// blame is called when faults change a disk operation. It credits the operation to each active
// fault whose own effect on this disk satisfies causes.
func (d *disk) blame(causes func(c *diskCondition) bool) {
	w := d.machine.world
	for _, a := range w.active {
		if a.changedIO || a.effect.machine == nil || a.fault.traits().Affects != PartDisk {
			continue
		}
		w.scratch = machineCondition{clock: steadyClock}
		a.effect.machine(d.machine, &w.scratch)
		a.changedIO = causes(&w.scratch.disk)
	}
}

// tallyPaused records, for each active fault, whether the machines that it affects were paused or
// running during the current period.
func (w *World) tallyPaused() {
	if w.Now() == w.periodBegan {
		return
	}
	for _, a := range w.active {
		for _, id := range a.machines {
			c := &w.known(id).condition
			a.metPaused = a.metPaused || c.paused
			a.metRunning = a.metRunning || !c.paused && !c.down
		}
	}
}

// onlyMetPaused reports whether a fault whose effect requires a running machine found all of its
// machines paused or down for as long as it was active.
func (a *activeFault) onlyMetPaused() bool {
	switch a.fault.(type) {
	case SlowCPU, SlowDisk, ClockSkew, ClockStrobe:
		return a.metPaused && !a.metRunning
	case FullDisk, DiskErrors: // a write may still fail at the instant at which the machine resumes
		return a.metPaused && !a.metRunning && !a.changedIO
	}
	return false
}

const pausedThroughout = "The targeted servers were paused the whole time. Choose a different target or time."

// whyUnnoticed computes [Hit.Unnoticed] for a fault.
func (w *World) whyUnnoticed(a *activeFault, h Hit) string {
	rebooted := slices.ContainsFunc(h.Machines, func(id node.ID) bool {
		at := w.known(id).disk.mountedAt
		return at > 0 && at >= a.began
	})
	switch t := a.fault.traits(); {
	case len(h.Machines) == 0:
	case t.Damages && !rebooted:
		return "A server reads corrupt data only when it restarts after a crash. Crash and restart a targeted server after the corruption."
	// Under package programs, we don't know whether a crash lost any data.
	case t.Lies && (!rebooted || h.DataLostAt == 0 && w.driver == nil):
		return "No server restarted without data that it had synced. Crash a targeted server while the fault is active, and restart it."
	case a.onlyMetPaused():
		return pausedThroughout
	}
	return ""
}
