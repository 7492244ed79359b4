package sim

import "slices"

// activeFault holds the runtime state of a scheduled or active fault.
type activeFault struct {
	fault      Fault
	identity   uint64 // cached result of identity(fault)
	effect     effect
	begun      bool
	cancelled  bool // Branch cancelled the fault before it began
	suppressed bool // the fault has no effect; see World.suppress
	tally

	coordinated bool     // the fault's targets have been chosen together with those of simultaneous faults; see roles.go
	choice      *Choice  // nil if the fault selects its servers independently
	claims      []*claim // the servers chosen for each role in the fault's targets, if choice is not nil
}

// Inject schedules the given faults. It panics if any fault is invalid, so check user input with
// [Schedule.Validate] first.
func (w *World) Inject(schedule Schedule) {
	if err := schedule.Validate(); err != nil {
		panic("sim: " + err.Error())
	}
	for _, f := range schedule {
		if _, ok := f.(Added); ok {
			ties := w.queue.ties
			defer func() { w.queue.ties = ties }()
			continue
		}
		w.plan(f)
	}
	w.addedOrder = w.queue.reserveOrder()
}

// plan schedules the events that begin and end a fault.
func (w *World) plan(f Fault) {
	start, end := f.Window()
	active := &activeFault{fault: f}
	w.planned = append(w.planned, active)
	w.At(start, func() {
		if !active.cancelled {
			w.beginFault(active)
		}
	})
	if end > start {
		w.At(end, func() {
			if active.begun && !active.suppressed {
				w.endFault(active)
			}
		})
	}
}

// Begin starts a fault immediately, ignoring its start and end times, and returns a function that
// ends it. This is useful when a script doesn't know in advance how long the fault should last.
// Begin panics if the fault is invalid.
func (w *World) Begin(f Fault) (end func()) {
	if err := f.validate(); err != nil {
		panic("sim: " + err.Error())
	}
	active := &activeFault{fault: f}
	w.beginFault(active)
	return func() {
		if slices.Contains(w.active, active) {
			w.endFault(active)
		}
	}
}

func (w *World) beginFault(active *activeFault) {
	w.endPeriod()
	w.coordinate(active)
	if active.choice == nil {
		active.leader = w.Leader()
	}
	active.begun = true
	active.identity = identity(active.fault)
	s := streamOf(w.config.Seed, purposeFault, active.identity)
	if active.suppressed {
		w.beginSuppressed(active, &s)
		return
	}
	w.announced = active
	w.recordFault(FaultBegan, active)
	w.announced = nil
	w.beginAndTally(active, &s)
	if active.effect.machine == nil && active.effect.link == nil {
		return // an instantaneous fault has already taken effect
	}
	w.active = append(w.active, active)
	w.refreshWhat(active.effect)
}

func (w *World) endFault(active *activeFault) {
	w.endPeriod()
	w.endTally(active)
	w.active = slices.DeleteFunc(w.active, func(a *activeFault) bool { return a == active })
	w.recordFault(FaultEnded, active)
	if active.effect.end != nil {
		active.effect.end()
	}
	w.refreshWhat(active.effect)
}

func (w *World) recordFault(kind Kind, f *activeFault) {
	if w.record(kind, 0, 0, f.identity) {
		w.publish(Event{Kind: kind, Note: f.fault})
	}
}

// refresh recomputes the conditions of all machines and links. It must be called whenever the set
// of active faults changes.
func (w *World) refresh() {
	w.refreshLinks(w.metered)
	w.refreshMachines(anyMachine)
}

// refreshWhat is like refresh, but recomputes only the conditions that the given effect can change:
// those of machines, links or both.
func (w *World) refreshWhat(changed effect) {
	if changed.link != nil {
		w.refreshLinks(changed.metered)
	}
	if changed.machine != nil {
		w.refreshMachines(anyMachine)
	}
}

// refreshLinks invalidates the condition of every link. Conditions are recomputed lazily, because
// most links carry no messages before the next refresh. If metered is true, the bandwidth may have
// changed, and all links are updated immediately, because every change of bandwidth affects their
// queues.
func (w *World) refreshLinks(metered bool) {
	w.linkVersion++
	if w.linksChanged != nil {
		w.linksChanged()
	}
	if metered {
		for _, m := range w.machines {
			for _, l := range m.links {
				w.update(l)
			}
		}
	}
	w.releaseHeld()
}

// update recomputes a link's condition if the active faults have changed since it was last
// computed.
func (w *World) update(l *link) {
	if l.version != w.linkVersion {
		w.computeCondition(l)
	}
}

func (w *World) computeCondition(l *link) {
	from, to, bandwidth := l.from, l.to, l.bandwidth
	l.version, l.linkCondition = w.linkVersion, w.config.Network.condition()
	if l.mayFail() {
		for _, a := range w.active {
			if a.effect.link != nil {
				a.effect.link(from, to, &l.linkCondition)
				w.expose(a, l)
			}
		}
	}
	l.plain = from != to && l.linkCondition == linkCondition{loss: l.loss} && l.wiring.Latency == nil
	if l.bandwidth != bandwidth {
		l.free = 0 // queued messages keep their departure times, and later messages don't wait for them
	}
}

// refreshMachines recomputes the condition of each machine for which concerned returns true.
func (w *World) refreshMachines(concerned func(m *machine) bool) {
	for _, m := range w.machines {
		if concerned(m) {
			w.conditionOf(m, &w.scratch)
			w.change(m, w.scratch)
		}
	}
}

func anyMachine(*machine) bool { return true }

// conditionOf computes a machine's condition from the active faults and stores it in c.
func (w *World) conditionOf(m *machine, c *machineCondition) {
	*c = machineCondition{clock: steadyClock}
	if !m.healed {
		for _, a := range w.active {
			if a.effect.machine != nil {
				a.effect.machine(m, c)
			}
		}
	}
	c.down = c.down || m.stopped
}

// change moves a machine to a new condition, crashing, booting or resuming it as necessary.
func (w *World) change(m *machine, c machineCondition) {
	before := m.condition
	m.condition = c
	if c.clock != before.clock {
		m.setClock(c.clock)
	}
	if c.paused != before.paused {
		m.recordPause()
	}
	m.endSlowWork(&before)
	if before.disk.wiped && !c.disk.wiped {
		m.disk.wipe()
	}
	switch {
	case c.down && !before.down:
		w.crash(m)
	case !c.down && before.down:
		w.boot(m)
	}
	if before.paused && !c.paused {
		w.resume(m)
	}
}
