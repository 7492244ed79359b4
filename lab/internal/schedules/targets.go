// Package schedules analyses fault schedules, and adapts them to the faults that a protocol can
// tolerate.
package schedules

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Servers returns the server IDs 1 to n.
func Servers(n int) []node.ID {
	all := make([]node.ID, n)
	for i := range all {
		all[i] = node.ID(i + 1)
	}
	return all
}

// LostMachines returns the machines that schedule permanently removes, with the time at which each
// is lost.
func LostMachines(schedule sim.Schedule) map[node.ID]time.Duration {
	lost := make(map[node.ID]time.Duration)
	for _, f := range schedule {
		if target, at := WipedForever(f); target != "" {
			machines, _ := target.Machines()
			for _, id := range machines {
				lost[id] = at
			}
		}
	}
	return lost
}

// WipedForever returns the machines that f permanently removes and the time at which it does so, or
// zero values if f removes no machines.
func WipedForever(f sim.Fault) (sim.Target, time.Duration) {
	if start, end := f.Window(); end == 0 && sim.TraitsOf(f).Wipes {
		return sim.TraitsOf(f).Stops, start
	}
	return "", 0
}

// HealedTarget returns the target of the first heal in schedule, and reports whether there is such
// a fault.
func HealedTarget(schedule sim.Schedule) (target sim.Target, heals bool) {
	for _, f := range schedule {
		if target := sim.TraitsOf(f).Heals; target != "" {
			return target, true
		}
	}
	return "", false
}

// HealsNewMembers reports whether the schedule's sim.Heal restores a majority of every membership
// that the schedule requests. This may be false if the healed servers were chosen for a different
// membership, or by a role that can select spare machines.
func HealsNewMembers(schedule sim.Schedule) bool {
	for _, f := range schedule {
		if !ChangesMembers(f) {
			continue
		}
		members, named := sim.TraitsOf(f).Members.Machines()
		if !named { // a role could select any server
			healsAll := func(f sim.Fault) bool { return sim.TraitsOf(f).Heals.Includes(sim.All) }
			if !slices.ContainsFunc(schedule, healsAll) || slices.ContainsFunc(schedule, LosesData) {
				return false
			}
			continue
		}
		healed := slices.DeleteFunc(Undamaged(members, schedule), func(id node.ID) bool {
			return !slices.ContainsFunc(schedule, func(f sim.Fault) bool {
				heals := sim.TraitsOf(f).Heals
				return heals.Includes(sim.All) || heals.Includes(sim.Machine(id))
			})
		})
		if len(healed) <= len(members)/2 {
			return false
		}
	}
	return true
}

func ChangesMembers(f sim.Fault) bool { return sim.TraitsOf(f).Members != "" }

// ChangesMembersByRole reports whether f is a membership change whose servers are not known until
// it begins.
func ChangesMembersByRole(f sim.Fault) bool {
	if !ChangesMembers(f) {
		return false
	}
	_, named := sim.TraitsOf(f).Members.Machines()
	return !named
}

func IsHeal(f sim.Fault) bool { return sim.TraitsOf(f).Heals != "" }

func IsDamage(f sim.Fault) bool { return sim.TraitsOf(f).Damages }

// LosesData reports whether f may cause a server to lose data that it has synced.
func LosesData(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Damages || t.Lies || t.Wipes
}

// Undamaged returns the subset of servers whose disks schedule leaves intact. It returns nil if a
// fault that loses data targets a role, because the role could resolve to any server.
func Undamaged(servers []node.ID, schedule sim.Schedule) []node.ID {
	var damaged []node.ID
	for _, f := range schedule {
		if !LosesData(f) {
			continue
		}
		machines, named := sim.TargetOf(f).Machines()
		if !named {
			return nil
		}
		damaged = append(damaged, machines...)
	}
	return slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return slices.Contains(damaged, id) })
}

// Differences returns the number of servers that are in either a or b, but not both.
func Differences(a, b []node.ID) (count int) {
	for _, id := range slices.Concat(a, b) {
		if slices.Contains(a, id) != slices.Contains(b, id) {
			count++
		}
	}
	return count
}
