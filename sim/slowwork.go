package sim

import "slices"

// LetSlowWorkOutlastFaults makes syncs and handler calls that are in progress when a [SlowDisk] or
// [SlowCPU] fault ends keep their extended durations. It is needed to replay runs that were saved
// before release 0.5.
func (w *World) LetSlowWorkOutlastFaults() { w.slowWorkOutlasts = true }

// endSlowWork shortens the machine's pending syncs and current handler call if a fault that was
// slowing them down has ended.
func (m *machine) endSlowWork(before *machineCondition) {
	if m.world.slowWorkOutlasts {
		return
	}
	if len(m.condition.disk.syncTime) < len(before.disk.syncTime) {
		m.disk.rescheduleSyncs()
	}
	if len(m.condition.slow) < len(before.slow) && m.busy && !m.outboxDue {
		m.rescheduleCall()
	}
}

// rescheduleSyncs recomputes the completion time of each pending sync under the remaining faults.
func (d *disk) rescheduleSyncs() {
	now := d.machine.world.now
	d.generation++
	d.idleAt = min(d.idleAt, now)
	for i := range d.syncs {
		sync := &d.syncs[i]
		sync.slowedBy = stillActive(sync.slowedBy, d.machine.condition.disk.syncTime)
		sync.begins = min(sync.begins, d.idleAt)
		d.scheduleSync(sync)
	}
}

// rescheduleCall recomputes the CPU cost of the current handler call under the remaining faults.
func (m *machine) rescheduleCall() {
	remaining := stillActive(m.call.slowedBy, m.condition.slow)
	m.call.ends -= m.extraCost(m.call.slowedBy) - m.extraCost(remaining)
	m.call.slowedBy = remaining
	m.call.generation++
	m.scheduleEndOfCall()
}

// stillActive returns the elements of effects that are also in active.
func stillActive[Effect comparable](effects, active []Effect) []Effect {
	return slices.DeleteFunc(slices.Clone(effects), func(e Effect) bool { return !slices.Contains(active, e) })
}

// isRescheduled reports whether e marks the end of a sync or of a handler call's CPU time, and a
// newer event has since replaced it.
func (e *event) isRescheduled() bool {
	return e.kind == syncDone && e.number != e.machine.disk.generation ||
		e.kind == workDone && e.number != e.machine.call.generation
}
