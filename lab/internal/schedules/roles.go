package schedules

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/sim"
)

var randomRoles = []sim.Target{sim.AnyOne, sim.Follower, sim.Minority, sim.Majority, sim.LeaderMinority}

// targetsOf returns the values of all non-empty sim.Target fields in f.
func targetsOf(f sim.Fault) (targets []sim.Target) {
	value := reflect.Indirect(reflect.ValueOf(f))
	for _, field := range reflect.VisibleFields(value.Type()) {
		if t := value.FieldByIndex(field.Index); field.Type == reflect.TypeFor[sim.Target]() && !t.IsZero() {
			targets = append(targets, sim.Target(t.String()))
		}
	}
	return targets
}

// HasRandomTarget reports whether f chooses any of its target servers at random.
func HasRandomTarget(f sim.Fault) bool {
	targets := targetsOf(f)
	return slices.ContainsFunc(targets, func(t sim.Target) bool { return slices.ContainsFunc(randomRoles, t.Includes) })
}

// HasUncertainTarget reports whether f chooses its servers at random or refers to the servers
// chosen by another fault.
func HasUncertainTarget(f sim.Fault) bool {
	targets := targetsOf(f)
	return HasRandomTarget(f) || slices.ContainsFunc(targets, HasReference)
}

// HasReference reports whether t refers to the servers affected by another fault; see sim.HitBy.
func HasReference(t sim.Target) bool { return strings.Contains(string(t), "@") }

// ValidateReferences returns an error if a sim.HitBy reference matches two different faults in
// schedule. It checks the references in the schedule's own targets and in others.
func ValidateReferences(schedule sim.Schedule, others ...sim.Target) error {
	targets := slices.Clone(others)
	for _, f := range schedule {
		targets = append(targets, targetsOf(f)...)
	}
	for _, target := range slices.DeleteFunc(targets, func(t sim.Target) bool { return !HasReference(t) }) {
		for part := range target.Parts() {
			meant := slices.DeleteFunc(slices.Clone(schedule), func(f sim.Fault) bool { return sim.HitBy(f) != part })
			if meant = slices.Compact(meant); len(meant) > 1 {
				const ambiguous = "sim.HitBy cannot distinguish the faults %q and %q, because both match %s; start one of them a millisecond later"
				return fmt.Errorf(ambiguous, meant[0], meant[1], part)
			}
		}
	}
	return nil
}

// withoutReferences returns a copy of schedule in which each sim.HitBy reference is replaced with
// the target of the referenced fault. Each fault still stops the same number of servers.
func withoutReferences(schedule sim.Schedule) sim.Schedule {
	plain := slices.Clone(schedule)
	for i, f := range schedule {
		if target := sim.TargetOf(f); HasReference(target) {
			plain[i] = sim.WithTarget(f, referredTo(target, f, schedule))
		}
	}
	return plain
}

// referredTo resolves the sim.HitBy references in target, which belongs to the fault f.
func referredTo(target sim.Target, f sim.Fault, schedule sim.Schedule) sim.Target {
	var parts []string
	start, _ := f.Window()
	for part := range target.Parts() {
		if !HasReference(part) {
			parts = append(parts, string(part))
			continue
		}
		for _, earlier := range schedule {
			if began, _ := earlier.Window(); began >= start || sim.HitBy(earlier) != part {
				continue
			}
			targets := targetsOf(earlier)
			parts = append(parts, string(referredTo(append(targets, sim.All)[0], earlier, schedule)))
		}
	}
	if len(parts) == 0 { // shrinking removed the referenced fault
		return sim.AnyOne
	}
	return sim.Target(strings.Join(parts, "+"))
}

// Choices assigns each fault in schedule the servers that its roles, such as "leader", selected in
// an earlier run. That run's schedule may differ slightly, because shrinking removes and moves
// faults, and message types are translated for each protocol.
func Choices(schedule sim.Schedule, made []sim.Choice) (kept []sim.Choice) {
	if len(made) == 0 {
		return nil
	}
	unused := make(map[sim.Fault][]sim.Choice)
	for _, c := range made {
		unused[c.Fault] = append(unused[c.Fault], c)
	}
	take := func(original, now sim.Fault) {
		kept = append(kept, sim.Choice{Fault: now, Servers: unused[original][0].Servers})
		unused[original] = unused[original][1:]
	}
	var changed sim.Schedule
	for _, f := range schedule {
		if len(unused[f]) > 0 {
			take(f, f)
		} else {
			changed = append(changed, f)
		}
	}
	left := slices.DeleteFunc(slices.Clone(made), func(c sim.Choice) bool { return len(unused[c.Fault]) == 0 })
	for _, f := range changed {
		var nearest sim.Fault
		for _, c := range left {
			if len(unused[c.Fault]) > 0 && isVariantOf(f, c.Fault) && (nearest == nil || distance(f, c.Fault) < distance(f, nearest)) {
				nearest = c.Fault
			}
		}
		if nearest != nil {
			take(nearest, f)
		}
	}
	return kept
}

// isVariantOf reports whether a and b are the same kind of fault and either differ only in their
// times, or have the same times and targets.
func isVariantOf(a, b sim.Fault) bool {
	if a.Kind() != b.Kind() {
		return false
	}
	targets := targetsOf(a)
	others := targetsOf(b)
	return Moved(a, 0, 0) == Moved(b, 0, 0) || distance(a, b) == 0 && slices.Equal(targets, others)
}

// distance returns the mean of two absolute differences, in nanoseconds: between the faults' start
// times, and between their end times.
func distance(a, b sim.Fault) int64 {
	start, end := a.Window()
	otherStart, otherEnd := b.Window()
	return int64((start-otherStart).Abs()/2 + (end-otherEnd).Abs()/2)
}
