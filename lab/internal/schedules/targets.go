// Package schedules says what a schedule of faults does, and adapts it to what a protocol survives.
package schedules

import (
	"reflect"
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Servers returns the names of servers 1 to n.
func Servers(n int) []node.ID {
	all := make([]node.ID, n)
	for i := range all {
		all[i] = node.ID(i + 1)
	}
	return all
}

// LostMachines returns the machines that a schedule removes forever, and when.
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

// WipedForever returns the machines that a fault removes forever, if any, and when.
func WipedForever(f sim.Fault) (sim.Target, time.Duration) {
	if start, end := f.Window(); end == 0 && sim.TraitsOf(f).Wipes {
		return sim.TraitsOf(f).Stops, start
	}
	return "", 0
}

// HealedTarget returns the machines that a schedule heals.
func HealedTarget(schedule sim.Schedule) (target sim.Target, heals bool) {
	for _, f := range schedule {
		if target := sim.TraitsOf(f).Heals; target != "" {
			return target, true
		}
	}
	return "", false
}

// HealsNewMembers reports whether a schedule heals a majority of the members that each of its requests
// asks for. A heal that was chosen for other members may not, and a role may select spare machines.
func HealsNewMembers(schedule sim.Schedule) bool {
	for _, f := range schedule {
		if !ChangesMembers(f) {
			continue
		}
		members, _ := sim.TraitsOf(f).Members.Machines()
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

func IsHeal(f sim.Fault) bool { return sim.TraitsOf(f).Heals != "" }

func IsDamage(f sim.Fault) bool { return sim.TraitsOf(f).Damages }

// LosesData reports whether a server may lose data that it has synced.
func LosesData(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Damages || t.Lies || t.Wipes
}

// WithField returns a copy of a fault with another value in a field. A fault without a field of this
// name and type stays as it is.
func WithField[T any](f sim.Fault, name string, value T) sim.Fault {
	v := reflect.New(reflect.TypeOf(f)).Elem()
	v.Set(reflect.ValueOf(f))
	if field := v.FieldByName(name); field.IsValid() && field.Type() == reflect.TypeFor[T]() {
		field.Set(reflect.ValueOf(value))
	}
	return v.Interface().(sim.Fault)
}

// Undamaged returns the servers whose disks a schedule leaves intact. It returns none if a fault
// that loses data chooses its server by role, because that could be any of them.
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

// Differences counts the servers that are members in only one of two memberships.
func Differences(a, b []node.ID) (count int) {
	for _, id := range slices.Concat(a, b) {
		if slices.Contains(a, id) != slices.Contains(b, id) {
			count++
		}
	}
	return count
}
