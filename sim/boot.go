package sim

import "quorumlab/node"

// Crash takes a machine down until Restart is called. The machine loses its memory and an arbitrary
// subset of its unsynced writes.
func (w *World) Crash(id node.ID) {
	w.known(id).stopped = true
	w.refresh()
}

// Restart boots a machine that was stopped by [World.Crash] or whose process exited. It does not
// boot a machine that an active fault is keeping down.
func (w *World) Restart(id node.ID) {
	defer w.catch() // Restart may be called outside Run
	m := w.known(id)
	if !m.stopped {
		w.bootIfDown(m)
		return
	}
	m.stopped = false
	w.refresh()
}

// bootIfDown boots a machine, unless it is already running or booting, or is being kept down.
func (w *World) bootIfDown(m *machine) {
	if !m.up && !m.booting && !m.condition.down {
		w.boot(m)
	}
}

// boot begins booting a machine. The handler starts once the machine has finished reading its disk.
func (w *World) boot(m *machine) {
	m.endOutage()
	reading := m.disk.mount()
	m.booting = true
	if reading == 0 {
		w.finishBoot(m)
		return
	}
	m.schedule(w.now+reading, bootDone)
}

// finishBoot starts the handler of a machine that has finished reading its disk. If the machine is
// paused, the start is postponed until it resumes.
func (w *World) finishBoot(m *machine) {
	if m.condition.paused {
		m.booted = true
		return
	}
	m.booting, m.booted = false, false
	w.start(m)
}

func (w *World) start(m *machine) {
	m.up, m.disturbed = true, max(m.disturbed, w.now)
	w.stats.Boots++
	if w.record(Started, m.id, 0, uint64(m.incarnation)) {
		w.publish(Event{Kind: Started, Machine: m.id})
	}
	w.calling = m
	m.handler = m.factory(m)
	if m.handler == nil {
		panic("the factory returned a nil handler")
	}
	m.handler.Start()
	if !m.up { // the process exited during Start, so there is no state to check
		w.calling = nil
		w.finishExit(m)
		return
	}
	w.finishCall(m)
}

// crash takes down a whole machine, including its operating system. The disk can lose unsynced data
// even if the process has already exited or has not started yet.
func (w *World) crash(m *machine) {
	w.stats.Crashes++
	lost := m.disk.crash(m.incarnation)
	w.stats.UnsyncedBytesLost += lost
	if outage := m.beginOutage(w.now); m.disk.lied && lost > 0 {
		outage.lostSynced = true
	}
	m.disk.lied = false
	if w.record(Crashed, m.id, 0, uint64(lost)) {
		w.publish(Event{Kind: Crashed, Machine: m.id})
	}
	w.end(m)
}

// end discards a machine's volatile state: its handler, timers, inbox and outbox.
func (w *World) end(m *machine) {
	m.up = false
	m.booting = false
	m.booted = false
	m.handler = nil
	m.incarnation++
	m.busy, m.outboxDue = false, false
	m.cost = 0
	clear(m.outbox)
	m.outbox = m.outbox[:0]
	for t := range m.timers {
		m.timers[t].cancel()
	}
	for !m.inbox.empty() {
		slot := m.inbox.pop()
		if e := &w.queue.slab[slot]; e.kind == arrival {
			w.drop(e, MachineDown)
		}
		w.queue.release(slot)
	}
}

func (w *World) finishExit(m *machine) {
	w.flush(m)
	m.disk.abandon()
	// the outage starts a nanosecond from now, because the process was still running at the current
	// instant
	m.beginOutage(w.now + 1)
	w.end(m)
	if after := w.config.RestartAfter; after > 0 {
		incarnation := m.incarnation
		w.after(after, func() {
			if m.incarnation == incarnation { // skip if the machine has restarted or crashed in the meantime
				w.bootIfDown(m)
			}
		})
	}
}
