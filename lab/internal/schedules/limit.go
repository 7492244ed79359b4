package schedules

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// Some protocols survive only if few servers are down at once. Their schedules are changed
// before the run, so that reports and files show the faults that really happened.
//
// A server that has lost its state is as good as down until it has recovered, and other
// faults may delay that without bound. So where a schedule stops many servers and has other
// faults too, all its crashes hit the same few servers.

// recoveryTime is how long a server has to recover before the next one may stop, if there are
// no faults but crashes.
const recoveryTime = 500 * time.Millisecond

// LimitDown returns a schedule in which at most some of the servers are down or recovering at
// once.
func LimitDown(schedule sim.Schedule, maxDown, servers int, r *rand.Rand) sim.Schedule {
	plain := withoutReferences(schedule)
	if limited := limitDown(plain, maxDown, servers, r); !slices.Equal(limited, plain) {
		return limited
	}
	return schedule
}

func limitDown(schedule sim.Schedule, maxDown, servers int, r *rand.Rand) sim.Schedule {
	cutOff, cut := firstEndlessCut(schedule)
	schedule = slices.DeleteFunc(slices.Clone(schedule), func(f sim.Fault) bool {
		start, _ := f.Window()
		return cut && start >= cutOff && (stoppedBy(f, servers).Count() > 0 || maxDown == 0 && cutsForever(f))
	})
	for i, f := range schedule { // a crash of too many becomes one of fewer
		if crashesOnce(f) && stoppedBy(f, servers).Count() > maxDown {
			target := sim.AnyOne
			if maxDown == (servers-1)/2 {
				target = sim.Minority
			}
			schedule[i] = WithField(f, "Target", target)
		}
	}
	if maxDown > 0 && fewDown(schedule, maxDown, servers) {
		return schedule
	}
	stoppable := chooseStoppable(schedule, maxDown, servers, r)
	var limited sim.Schedule
	for _, f := range schedule {
		// Two wipes of one disk must not overlap, and roles may have become the same server.
		if f = confine(f, stoppable, servers, r); f != nil && (!sim.TraitsOf(f).Wipes || append(limited, f).Validate() == nil) {
			limited = append(limited, f)
		}
	}
	return limited
}

// confine returns a fault that stops only stoppable servers, or nil if it can't be one.
func confine(f sim.Fault, stoppable []node.ID, servers int, r *rand.Rand) sim.Fault {
	stopped, traits := stoppedBy(f, servers), sim.TraitsOf(f)
	switch {
	case stopped.Count() == 0:
		return f
	case sim.TargetOf(f) == "":
		return traits.Instead
	case len(stoppable) == 0:
		return nil
	case stopped.Count() == 1 && (crashesOnce(f) || traits.Wipes && stopped.Other == 1):
		return WithField(f, "Target", sim.Machine(stoppable[r.IntN(len(stoppable))]))
	case !traits.Wipes || stopped.Other > 0:
		return WithField(f, "Target", sim.Machines(stoppable...))
	case slices.ContainsFunc(stopped.Named, func(id node.ID) bool { return !slices.Contains(stoppable, id) }):
		return nil
	}
	return f
}

// crashesOnce reports whether a fault crashes machines when it begins, and leaves them their disks.
func crashesOnce(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Stops != "" && !t.Triggered && !t.Wipes
}

// stopped is which servers a fault may stop.
type stopped struct {
	Named []node.ID
	Other int // the number of those that it doesn't name
}

func (s stopped) Count() int { return len(s.Named) + s.Other }

// stoppedBy finds out which servers a fault may stop.
func stoppedBy(f sim.Fault, servers int) stopped { return ServersIn(sim.TraitsOf(f).Stops, servers) }

// ServersIn finds out which servers a target may select.
func ServersIn(target sim.Target, servers int) (s stopped) {
	if target == "" {
		return s
	}
	machines, _ := target.Machines()
	for _, id := range machines {
		if id < workload.ClientID(1) && !slices.Contains(s.Named, id) {
			s.Named = append(s.Named, id)
		}
	}
	for part := range target.Parts() {
		switch part {
		case sim.All:
			s.Other += servers
		case sim.Followers:
			s.Other += servers - 1
		case sim.Majority:
			s.Other += servers/2 + 1
		case sim.Minority, sim.LeaderMinority:
			s.Other += (servers - 1) / 2
		case sim.AnyOne, sim.Leader, sim.Follower:
			s.Other++
		}
	}
	return s
}

// fewDown reports whether a schedule keeps to the limit as it is: it stops few servers in all,
// or its only faults are crashes with enough time between them.
func fewDown(schedule sim.Schedule, maxDown, servers int) bool {
	var all stopped
	onlyCrashes := true
	for _, f := range schedule {
		s := stoppedBy(f, servers)
		all.Named, all.Other = append(all.Named, s.Named...), all.Other+s.Other
		onlyCrashes = onlyCrashes && (crashesOnce(f) || IsHeal(f))
	}
	slices.SortFunc(all.Named, cmp.Compare)
	all.Named = slices.Compact(all.Named)
	if all.Count() <= maxDown {
		return true
	}
	return onlyCrashes && !slices.ContainsFunc(schedule, func(f sim.Fault) bool {
		at, _ := f.Window()
		down := 0
		for _, other := range schedule {
			start, end := other.Window()
			if start <= at && (end == 0 || at < end+recoveryTime) {
				down += stoppedBy(other, servers).Count()
			}
		}
		return down > maxDown
	})
}

// chooseStoppable chooses the servers that may stop: first those that are lost for good, then
// others that the schedule names, then any.
func chooseStoppable(schedule sim.Schedule, maxDown, servers int, r *rand.Rand) (stoppable []node.ID) {
	var order []node.ID
	lost := LostMachines(schedule)
	for _, id := range Servers(servers) {
		if _, isLost := lost[id]; isLost {
			order = append(order, id)
		}
	}
	for _, f := range schedule {
		order = append(order, stoppedBy(f, servers).Named...)
	}
	for _, i := range r.Perm(servers) {
		order = append(order, node.ID(i+1))
	}
	for _, id := range order {
		if len(stoppable) < maxDown && !slices.Contains(stoppable, id) {
			stoppable = append(stoppable, id)
		}
	}
	return stoppable
}

// HealAll returns a schedule that heals every machine that is not lost: a server that recovers
// may need any of the others.
func HealAll(schedule sim.Schedule, machines int) sim.Schedule {
	schedule = slices.Clone(schedule)
	target := sim.All
	if lost := LostMachines(schedule); len(lost) > 0 {
		target = sim.Machines(slices.DeleteFunc(Servers(machines), func(id node.ID) bool {
			_, isLost := lost[id]
			return isLost
		})...)
	}
	for i, f := range schedule {
		if IsHeal(f) {
			schedule[i] = WithField(f, "Target", target+"+"+sim.Clients)
		}
	}
	return schedule
}

// firstEndlessCut returns when a schedule that heals nothing first cuts a server off for good, if it
// does. From then on, that server is one of those that are down.
func firstEndlessCut(schedule sim.Schedule) (from time.Duration, cut bool) {
	if _, heals := HealedTarget(schedule); heals {
		return 0, false
	}
	for _, f := range schedule {
		if start, _ := f.Window(); cutsForever(f) && (!cut || start < from) {
			from, cut = start, true
		}
	}
	return from, cut
}

// cutsForever reports whether a fault cuts servers off until after the run.
func cutsForever(f sim.Fault) bool {
	start, end := f.Window()
	return sim.TraitsOf(f).Cuts != "" && (end == 0 || end-start >= Forever)
}

// IsDiskFault reports whether a fault concerns only servers that use their disk.
func IsDiskFault(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartDisk }
