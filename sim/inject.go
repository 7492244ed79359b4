package sim

import "slices"

// activeFault is a fault that has begun but not ended.
type activeFault struct {
	fault     Fault
	identity  uint64 // see identity
	effect    effect
	begun     bool
	cancelled bool // before it began
	tally

	coordinated bool     // with those that begin at the same time, see roles.go
	choice      *Choice  // nil if it draws its servers by itself
	claims      []*claim // one for each of its roles, if it has a choice
}

// Inject schedules faults. It panics if a fault is invalid, so check user input with
// Schedule.Validate first.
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

// plan schedules the beginning and the end of a fault.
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
			if active.begun {
				w.endFault(active)
			}
		})
	}
}

// Begin starts a fault now, whatever its own times, and returns a function that ends
// it. Scripts use it when they don't know in advance how long the fault lasts. It
// panics if the fault is invalid.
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
	w.announced = active
	w.recordFault(FaultBegan, active)
	w.announced = nil
	s := streamOf(w.config.Seed, purposeFault, active.identity)
	w.beginAndTally(active, &s)
	if active.effect.machine == nil && active.effect.link == nil {
		return // an instant, which has already had its effect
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

// refresh updates the condition of all machines and links. It must be called whenever
// the active faults change.
func (w *World) refresh() {
	w.refreshLinks(w.metered)
	w.refreshMachines(anyMachine)
}

// refreshWhat is refresh after one effect has begun or ended. It skips the conditions
// that the effect doesn't concern.
func (w *World) refreshWhat(changed effect) {
	if changed.link != nil {
		w.refreshLinks(changed.metered)
	}
	if changed.machine != nil {
		w.refreshMachines(anyMachine)
	}
}

// refreshLinks makes each link compute its condition again before its next message. Most
// links carry none before the next refresh. If their bandwidth may have changed, all links
// do it now, because each change matters to waiting messages.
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

// update computes the condition of a link again if the active faults have changed.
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
		l.free = 0 // waiting messages keep their departure times, and later ones don't wait for them
	}
}

// refreshMachines updates the condition of the machines for which concerned returns
// true.
func (w *World) refreshMachines(concerned func(m *machine) bool) {
	for _, m := range w.machines {
		if concerned(m) {
			w.conditionOf(m, &w.scratch)
			w.change(m, w.scratch)
		}
	}
}

func anyMachine(*machine) bool { return true }

// conditionOf computes the condition of a machine from the active faults.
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

// change applies a new condition to a machine.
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
