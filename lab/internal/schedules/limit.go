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

// Some protocols tolerate only a limited number of simultaneous server failures. For these, we
// adjust the fault schedule before the run, so that reports and saved files show the faults that
// were actually injected.
//
// A server that has lost its state is effectively down until it has recovered, and other faults can
// delay its recovery indefinitely. If a schedule stops many servers and also contains other faults,
// we therefore confine all of its crashes to the same few servers.

// recoveryTime is the time allowed for a server to recover before another server may crash, in a
// schedule that contains only crashes.
const recoveryTime = 500 * time.Millisecond

// LimitDown returns a version of schedule in which at most maxDown servers are down or recovering
// at any time.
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
	for i, f := range schedule { // retarget crashes that stop too many servers
		if crashesOnce(f) && stoppedBy(f, servers).Count() > maxDown {
			target := sim.AnyOne
			if maxDown == (servers-1)/2 {
				target = sim.Minority
			}
			schedule[i] = sim.WithTarget(f, target)
		}
	}
	if maxDown > 0 && fewDown(schedule, maxDown, servers) {
		return schedule
	}
	stoppable := chooseStoppable(schedule, maxDown, servers, r)
	var limited sim.Schedule
	for _, f := range schedule {
		// Drop a wipe that overlaps another wipe of the same disk, which can happen when two roles
		// are confined to the same server.
		if f = confine(f, stoppable, servers, r); f != nil && (!sim.TraitsOf(f).Wipes || append(limited, f).Validate() == nil) {
			limited = append(limited, f)
		}
	}
	return limited
}

// confine retargets fault f so that it stops only servers in stoppable, the few that may be down.
// It returns nil if that is not possible.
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
		return sim.WithTarget(f, sim.Machine(stoppable[r.IntN(len(stoppable))]))
	case !traits.Wipes || stopped.Other > 0:
		return sim.WithTarget(f, sim.Machines(stoppable...))
	case slices.ContainsFunc(stopped.Named, func(id node.ID) bool { return !slices.Contains(stoppable, id) }):
		return nil
	}
	return f
}

// crashesOnce reports whether f crashes its targets once, when it begins, and leaves their disks
// intact.
func crashesOnce(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Stops != "" && !t.Triggered && !t.Wipes
}

// stopped describes the servers that a fault may stop.
type stopped struct {
	Named []node.ID
	Other int // number of servers that are selected by role
}

func (s stopped) Count() int { return len(s.Named) + s.Other }

// stoppedBy returns the servers that f may stop.
func stoppedBy(f sim.Fault, servers int) stopped { return ServersIn(sim.TraitsOf(f).Stops, servers) }

// ServersIn returns the servers that target names, and the number of additional servers that it may
// select by role.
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

// fewDown reports whether schedule already respects the limit. It does if it stops at most maxDown
// servers in total, or if it contains only crashes that are far enough apart.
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

// chooseStoppable chooses up to maxDown servers that faults may stop. It prefers servers that are
// permanently lost, then servers that the schedule names, and fills the remainder at random.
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

// HealAll returns a copy of schedule in which every heal applies to all machines that are not
// permanently lost, because a recovering server may need any of its peers.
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
			schedule[i] = sim.WithTarget(f, target+"+"+sim.Clients)
		}
	}
	return schedule
}

// HealRunning is like HealAll, but leaves the schedule unchanged if every machine that is not
// healed has crashed permanently.
func HealRunning(schedule sim.Schedule, machines int) sim.Schedule {
	healed, _ := HealedTarget(schedule)
	for _, id := range Servers(machines) {
		staysDown := func(f sim.Fault) bool {
			return crashesOnce(f) && IsEndless(f) && sim.TraitsOf(f).Stops.Includes(sim.Machine(id))
		}
		if !healed.Includes(sim.Machine(id)) && !slices.ContainsFunc(schedule, staysDown) {
			return HealAll(schedule, machines)
		}
	}
	return slices.Clone(schedule)
}

// firstEndlessCut returns the time at which schedule first isolates a server permanently. From then
// on, the server counts as down. It reports false if there is no such fault, or if the schedule
// contains a heal.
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

// cutsForever reports whether f partitions servers for the rest of the run.
func cutsForever(f sim.Fault) bool {
	start, end := f.Window()
	return sim.TraitsOf(f).Cuts != "" && (end == 0 || end-start >= Forever)
}

// IsDiskFault reports whether f is a disk fault, which affects only servers that use their disk.
func IsDiskFault(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartDisk }
