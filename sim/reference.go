package sim

import (
	"slices"
	"strings"
	"time"
)

// HitBy returns the target that means the servers that an earlier fault has hit, whatever role they have by now. If that
// fault has two targets, the first one counts. In a file, write its kind and its start: "crash@1s".
//
// The target consists of nothing else, so it means the servers of all faults of that kind that begin then. The Schedule of
// a lab.Scenario is refused if these faults differ.
func HitBy(earlier Fault) Target {
	start, _ := earlier.Window()
	return Target(earlier.Kind() + "@" + start.String())
}

// reference is the inverse of HitBy.
func (t Target) reference() (kind string, start time.Duration, ok bool) {
	kind, at, found := strings.Cut(string(t), "@")
	if !found || kinds[kind] == nil {
		return "", 0, false
	}
	start, err := time.ParseDuration(at)
	return kind, start, err == nil
}

func (t Target) isReference() bool {
	_, _, ok := t.reference()
	return ok
}

// referredTo returns the servers that a reference means. There are none before its fault has begun.
func (w *World) referredTo(t Target) []*machine {
	kind, start, _ := t.reference()
	hit := make(machineSet, len(w.machines))
	for _, a := range w.begun {
		if began, _ := a.fault.Window(); began != start || a.fault.Kind() != kind {
			continue
		}
		for _, m := range w.servers {
			if a.fault.traits().Triggered {
				hit[m.index] = hit[m.index] || slices.Contains(a.machines, m.id)
			} else {
				hit[m.index] = hit[m.index] || a.targets.has(m)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !hit.has(m) })
}
