package sim

import (
	"slices"
	"strings"
	"time"
)

// HitBy returns a target that selects the servers affected by an earlier fault, regardless of their
// current roles. If that fault has two targets, only the first is used. In a schedule file, write
// the fault's kind and start time, such as "crash@1s".
//
// Because the target records only the kind and start time, it selects the servers of every fault
// that matches both. A lab.Scenario rejects its Schedule if the matching faults are not all equal.
func HitBy(earlier Fault) Target {
	start, _ := earlier.Window()
	return Target(earlier.Kind() + "@" + start.String())
}

// reference parses a target created by HitBy into the earlier fault's kind and start time.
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

// referredTo returns the servers selected by a target created by HitBy. The result is empty if the
// fault that it refers to has not begun.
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
