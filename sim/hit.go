package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Hit says what a fault has done.
type Hit struct {
	Fault Fault
	// Machines are those that it has hit; for a fault of links, those of its first target. It is empty
	// if the fault has had no effect.
	Machines []node.ID
	// Crashes counts the running servers that it has stopped, and LeaderCrashes the leaders among them.
	Crashes, LeaderCrashes int
	// Obstacle says why the fault can't have an effect, and what to change. It is empty if the fault had
	// one, or missed by chance.
	Obstacle string
	// Miss says why a fault without an Obstacle has had no effect, and what to change.
	Miss string
	// Leader is the server that led when it began, or zero. MissedLeader means that there was none, although the
	// fault is aimed at the leader. It has hit another server then.
	Leader       node.ID
	MissedLeader bool
	// Unsuited means that the obstacle is in these servers, so the fault may suit another protocol.
	Unsuited bool
	// UnknownTypes are those of its types of messages that the servers neither list nor have sent.
	UnknownTypes []string
	// DataLostAt is when a machine first ran without data that it had synced, because of this fault. It is zero if none has.
	DataLostAt time.Duration
}

// Hits returns what each fault has done so far, in the order in which they began. The arguments name types
// of messages that the servers may send, although they haven't yet.
func (w *World) Hits(types ...string) []Hit {
	w.tallyRestarted()
	all := make([]Hit, len(w.begun))
	for i, a := range w.begun {
		h := Hit{Fault: a.fault, Machines: w.machinesHitBy(a), Crashes: a.crashes, LeaderCrashes: a.leaderCrashes}
		if len(h.Machines) == 0 {
			h.Obstacle = w.obstacleInFault(a)
		}
		if len(h.Machines) == 0 && h.Obstacle == "" {
			h.Obstacle = w.obstacleInServers(a, types)
			h.Unsuited = h.Obstacle != ""
		}
		if len(h.Machines) == 0 && h.Obstacle == "" {
			h.Miss = w.whyMissed(a)
		}
		h.Leader = a.leader
		h.MissedLeader = a.leader == 0 && aimsAtLeader(a.fault)
		h.UnknownTypes = w.unknownTypes(a, types)
		h.DataLostAt = time.Duration(w.dataLostAt(a, h))
		all[i] = h
	}
	return all
}

// aimsAtLeader reports whether a fault is about the server that leads when it begins.
func aimsAtLeader(f Fault) bool {
	roles := rolesOf(f)
	return f.traits().AroundLeader || slices.Contains(roles, Leader) || slices.Contains(roles, LeaderMinority)
}

// tally records what a fault does. Nothing in a run depends on it.
//
// A fault that changes conditions needs no code for this. One that acts at an instant or at events calls
// hit or stop.
type tally struct {
	targets    machineSet // of its first target, or nil
	leader     node.ID    // when it began
	noMachine  bool       // one of its targets selects none
	shielded   bool       // all servers were healed before it began, and so were its targets
	machines   []node.ID
	down       []*machine // targets that have been down since it began
	changes    bool       // it changes the condition of some machine or link
	exposed    bool       // a message has used such a link, to a running machine
	idleLinks  []idleLink
	rule       *rule // with which it selects messages, or nil
	symptoms   int   // their number when it began, and once it is over, how many it has seen
	over       bool
	fileExists bool // the one that it names, when it began

	began, ended           int64
	crashes, leaderCrashes int
}

// aim records the machines of a target.
func (t *tally) aim(set machineSet) {
	if t.targets == nil {
		t.targets = set
	}
	t.noMachine = t.noMachine || !slices.Contains(set, true)
}

// hit records an effect on a machine.
func (t *tally) hit(m *machine) {
	if !slices.Contains(t.machines, m.id) {
		t.machines = append(t.machines, m.id)
	}
}

// stop records that a machine is about to crash.
func (t *tally) stop(m *machine) {
	t.hit(m)
	if m.up && !m.healed && m.isServer() {
		t.crashes++
		if m.world.Leader() == m.id {
			t.leaderCrashes++
		}
	}
}

func (m *machine) isServer() bool { return m.id < firstClient }

func (m *machine) usesDisk() bool { return m.disk.reads+m.disk.writes > 0 || m.disk.last > 0 }

// beginAndTally begins a fault, and records what it is about to change.
func (w *World) beginAndTally(a *activeFault, s *stream) {
	w.begun = append(w.begun, a)
	a.began = w.now
	a.symptoms, _ = w.symptomsOf(a.fault)
	a.fileExists = w.hasFile(fileOf(a.fault))
	w.beginning = &a.tally
	w.unresolved = a.claims
	a.effect = w.locate(a.fault).begin(w, s)
	w.unresolved = nil
	w.beginning = nil
	a.shielded = !slices.ContainsFunc(w.machines, func(m *machine) bool {
		return !m.healed && (m.isServer() || a.targets.has(m))
	})
	if a.effect.machine != nil {
		w.tallyMachines(a)
	}
	if a.effect.link != nil {
		a.changes = w.anyLink(func(l *link) bool { return w.changesLink(a, l) })
		if a.changes && w.scratchLink.rules != nil {
			a.rule = w.scratchLink.rules.rule
		}
	}
}

func (w *World) tallyMachines(a *activeFault) {
	for _, m := range w.machines {
		w.scratch = machineCondition{clock: steadyClock}
		a.effect.machine(m, &w.scratch)
		if w.scratch.healthy() {
			continue
		}
		a.changes = true
		switch {
		case m.healed:
		case w.scratch.down && (!m.condition.down || w.scratch.disk.wiped):
			a.stop(m)
		case m.condition.down && w.scratch.clock == steadyClock: // a clock runs on
			a.down = append(a.down, m)
		default:
			a.hit(m)
		}
	}
}

// tallyRestarted records the targets that were down when their fault began, and that would run without it now.
func (w *World) tallyRestarted() {
	for _, a := range w.active {
		for _, m := range a.down {
			if !m.healed && (!m.condition.down || w.Now() > w.periodBegan && !w.isDownWithout(a, m)) {
				a.hit(m)
			}
		}
	}
}

// isDownWithout reports whether something other than a fault keeps a machine down.
func (w *World) isDownWithout(a *activeFault, m *machine) bool {
	return m.stopped || slices.ContainsFunc(w.active, func(other *activeFault) bool {
		if other == a || other.effect.machine == nil {
			return false
		}
		w.scratch = machineCondition{clock: steadyClock}
		other.effect.machine(m, &w.scratch)
		return w.scratch.down
	})
}

// endTally is called when a fault ends.
func (w *World) endTally(a *activeFault) {
	now, _ := w.symptomsOf(a.fault)
	a.symptoms = now - a.symptoms
	a.over = true
	a.ended = w.now
	w.endIdleLinks(a)
}

// endOf returns when a fault has ended, or else the current time.
func (w *World) endOf(a *activeFault) int64 {
	if a.over {
		return a.ended
	}
	return w.now
}

// runningTargets returns the machines that a fault has changed, without those that never ran with the change.
func (w *World) runningTargets(a *activeFault) []node.ID {
	end := w.endOf(a)
	switch a.fault.(type) {
	case ClockJump, ClockDrift: // the clock stays wrong
		end = w.now
	default:
		if t := a.fault.traits(); a.effect.machine == nil || t.Stops != "" || t.Triggered {
			return slices.Clone(a.machines)
		}
	}
	return slices.DeleteFunc(slices.Clone(a.machines), func(id node.ID) bool { return !runTogether(a.began, end, w.known(id)) })
}

// symptomsOf counts the events by which a fault shows, if changing a condition isn't enough. A full disk
// does nothing until a write fails. Faults that overlap share their symptoms.
func (w *World) symptomsOf(f Fault) (count int, needed bool) {
	s := &w.stats
	switch f := f.(type) {
	case Disturbance:
		return w.randomLosses + s.MessagesCorrupted + s.MessagesDuplicated, f.Reordering == 0
	case SlowDisk:
		for _, m := range w.machines {
			count += int(m.disk.last)
		}
		return count, w.driver == nil
	case BitRot:
		return 0, false
	}
	// Programs have their own file system, which counts nothing here.
	return s.DiskErrors + s.DiskDamage, w.driver == nil && f.traits().Affects == PartDisk
}

// machinesHitBy returns the machines on which a fault has had an effect.
func (w *World) machinesHitBy(a *activeFault) (hit []node.ID) {
	symptoms, needed := w.symptomsOf(a.fault)
	symptoms -= a.symptoms
	if a.over {
		symptoms = a.symptoms
	}
	if needed && symptoms == 0 || isNoOp(a.fault) {
		return nil
	}
	if needed && a.fault.traits().Affects == PartDisk { // the symptoms may be those of other machines
		return slices.DeleteFunc(w.runningTargets(a), func(id node.ID) bool { return !w.known(id).usesDisk() })
	}
	if !w.reachesRunningMachines(a) || a.rule != nil && !a.rule.applied {
		return w.runningTargets(a)
	}
	for _, m := range w.machines {
		if a.targets.has(m) || a.targets == nil && m.isServer() {
			hit = append(hit, m.id)
		}
	}
	return hit
}
