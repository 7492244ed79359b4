package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Hit describes the effect that a fault had on a run.
type Hit struct {
	Fault Fault
	// Machines lists the machines that the fault affected. For a network fault, these are the
	// machines selected by its first target. The list is empty if the fault had no effect.
	Machines []node.ID
	// Crashes is the number of times that the fault crashed a running server, and LeaderCrashes is
	// how many of those crashes affected the leader.
	Crashes, LeaderCrashes int
	// Obstacle explains why the fault can never take effect, and suggests a fix. It is empty if the
	// fault took effect, or failed to do so only by chance.
	Obstacle string
	// Miss explains why a fault had no effect in this run although it could take effect in another,
	// and suggests a fix. It is exported for Quorumlab's own packages.
	Miss string
	// Unnoticed explains why none of the Machines can have noticed the fault, and suggests a fix. For
	// example, a machine reads corrupt data only after a restart. It is empty if there is no such
	// reason.
	Unnoticed string
	// Leader is the server that was leader when the fault began, or zero if there was none.
	// MissedLeader reports that the fault targeted the leader while there was none, and therefore
	// selected a random server instead. MissedLeader is exported for Quorumlab's own packages.
	Leader       node.ID
	MissedLeader bool
	// Unsuited reports that the reason in Obstacle is specific to the protocol under test, so the
	// fault may still take effect with another protocol.
	Unsuited bool
	// UnknownTypes lists the message types named by the fault that the servers have neither
	// declared nor sent.
	UnknownTypes []string
	// DataLostAt is the first time at which a machine ran without data that it had synced, as a
	// result of this fault. It is zero if that has not happened. It is exported for Quorumlab's own
	// packages.
	DataLostAt time.Duration
}

// Hits returns the effect that each fault has had so far, in the order in which the faults began.
// The arguments name additional message types that the servers are able to send, even if they have
// not sent them yet.
func (w *World) Hits(types ...string) []Hit {
	w.tallyRestarted()
	w.tallyPaused()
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
		h.Unnoticed = w.whyUnnoticed(a, h)
		all[i] = h
	}
	return all
}

// aimsAtLeader reports whether a fault targets the leader, alone or as part of a minority, or
// blocks links chosen relative to the leader. Targeting followers is not sufficient.
func aimsAtLeader(f Fault) bool {
	roles := rolesOf(f)
	t := f.traits()
	removesLeader := t.Members.Includes(Followers)
	return removesLeader || t.AroundLeader || slices.Contains(roles, Leader) || slices.Contains(roles, LeaderMinority)
}

// tally records the effects of a fault for reporting. It never influences the run.
//
// The effects of faults that change machine or link conditions are recorded automatically.
// Instantaneous and event-triggered faults must call the hit or stop method themselves.
type tally struct {
	targets   machineSet // machines selected by the fault's first target, or nil
	leader    node.ID    // leader when the fault began
	noMachine bool       // one of the fault's targets selected no machines
	shielded  bool       // a Heal had made all servers and all of the fault's targets immune before it began
	machines  []node.ID
	down      []*machine // targets that were already down when the fault began
	changes   bool       // the fault changes the condition of at least one machine or link
	exposed   bool       // a message used an affected link while the receiver was running
	idleLinks []idleLink
	rule      *rule // rule with which the fault selects messages, or nil
	// symptoms counts the messages that were lost, corrupted or duplicated at random. While the fault
	// is active, it holds the run's total at the time the fault began. Afterwards, it holds the
	// number that occurred while the fault was active.
	symptoms   int
	changedIO  bool // the fault changed the outcome or duration of a disk operation
	metPaused  bool // time passed while an affected machine was paused
	metRunning bool // time passed while an affected machine was neither paused nor down
	over       bool
	fileExists bool // the file named by the fault existed when the fault began

	began, ended           int64
	crashes, leaderCrashes int
}

// aim records the machines to which one of the fault's targets resolved.
func (t *tally) aim(set machineSet) {
	if t.targets == nil {
		t.targets = set
	}
	t.noMachine = t.noMachine || !slices.Contains(set, true)
}

// hit records that the fault affected m.
func (t *tally) hit(m *machine) {
	if !slices.Contains(t.machines, m.id) {
		t.machines = append(t.machines, m.id)
	}
}

// stop records that the fault is about to crash m.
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

// beginAndTally begins a fault and records which machines and links it is about to affect.
func (w *World) beginAndTally(a *activeFault, s *stream) {
	w.begun = append(w.begun, a)
	a.began = w.now
	a.symptoms = w.disturbedMessages()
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
		case m.condition.down && w.scratch.clock == steadyClock: // clock faults also affect machines that are down
			a.down = append(a.down, m)
		default:
			a.hit(m)
		}
	}
}

// tallyRestarted handles targets that were already down when a fault began. It records them as
// affected once nothing else is keeping them down.
func (w *World) tallyRestarted() {
	for _, a := range w.active {
		for _, m := range a.down {
			if !m.healed && (!m.condition.down || w.Now() > w.periodBegan && !w.isDownWithout(a, m)) {
				a.hit(m)
			}
		}
	}
}

// isDownWithout reports whether m would still be down if the fault a were not active.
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

// endTally completes the record of a fault's effects when the fault ends.
func (w *World) endTally(a *activeFault) {
	a.symptoms = w.disturbedMessages() - a.symptoms
	a.over = true
	a.ended = w.now
	w.endIdleLinks(a)
}

// endOf returns the time at which a fault ended, or the current time if it is still active.
func (w *World) endOf(a *activeFault) int64 {
	if a.over {
		return a.ended
	}
	return w.now
}

// runningTargets returns the machines that a fault affected, excluding any that were down for as
// long as the effect lasted.
func (w *World) runningTargets(a *activeFault) []node.ID {
	end := w.endOf(a)
	switch a.fault.(type) {
	case ClockJump, ClockDrift: // the clock error persists after the fault ends
		end = w.now
	default:
		if t := a.fault.traits(); a.effect.machine == nil || t.Stops != "" || t.Triggered {
			return slices.Clone(a.machines)
		}
	}
	return slices.DeleteFunc(slices.Clone(a.machines), func(id node.ID) bool { return !runTogether(a.began, end, w.known(id)) })
}

// disturbedMessages returns the number of messages that have been lost, corrupted or duplicated at
// random. The count is global, so overlapping faults share it.
func (w *World) disturbedMessages() int {
	return w.randomLosses + w.stats.MessagesCorrupted + w.stats.MessagesDuplicated
}

// disturbedNothing reports whether a is a [Disturbance] during which no message was disturbed.
func (w *World) disturbedNothing(a *activeFault) bool {
	f, ok := a.fault.(Disturbance)
	if !ok || f.Reordering > 0 {
		return false
	}
	if a.over {
		return a.symptoms == 0
	}
	return a.symptoms == w.disturbedMessages()
}

// machinesHitBy returns the machines on which a fault has taken effect.
func (w *World) machinesHitBy(a *activeFault) (hit []node.ID) {
	if w.disturbedNothing(a) || isNoOp(a.fault) {
		return nil
	}
	// A disk fault must change an operation. We cannot tell whether it has under package programs,
	// which simulates a separate file system.
	if a.fault.traits().Affects == PartDisk && a.effect.machine != nil && w.driver == nil {
		if !a.changedIO {
			return nil
		}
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
