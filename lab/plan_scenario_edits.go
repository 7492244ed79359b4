package lab

import (
	"reflect"
	"slices"
)

// The With methods only record edits, which resolve applies later. The order of the calls therefore does not
// matter, and a default is never mistaken for a user-specified value. See plan_assigned.go for how edits
// interact with assignments to the exported fields.

// edits are the changes of a scenario beside its fields.
type edits struct {
	list     []edit        // oldest first
	faults   *listedFaults // replace those of the scenario, or nil
	added    []addedFaults
	fromSet  map[string]string // the entries of Scenario.Set that are in the list
	lengthen bool              // the run outlasts these faults even if Duration is set
	replay   *Replay           // fixes the machines, the faults and the length, or nil
	version  version           // selects the legacy defaults; see plan_legacy.go

	written, shown *Scenario // nil unless the fields show resolved values
}

// edit is a setting, or an assignment to a field that an earlier setting may have changed.
type edit struct {
	name, value string // of a setting

	path     string // of a field
	assigned reflect.Value
}

func (e edit) isAssignment() bool { return e.path != "" }

func (e *edits) add(more ...edit) { e.list = slices.Concat(e.list, more) }

func (e *edits) remove(setting string) {
	e.list = slices.DeleteFunc(slices.Clone(e.list), func(old edit) bool { return old.name == setting })
}

// unset takes a setting back.
func (e *edits) unset(setting string) {
	if setting == faultsName && e.valueOf(setting) != "" {
		e.faults = nil
	}
	e.remove(setting)
}

// settings returns the settings, as name=value.
func (e *edits) settings() (all []string) {
	for _, one := range e.list {
		if !one.isAssignment() {
			all = append(all, one.name+"="+one.value)
		}
	}
	return all
}

// valueOf returns the last value of a setting, or nothing.
func (e *edits) valueOf(setting string) string {
	for _, one := range slices.Backward(e.list) {
		if one.name == setting {
			return one.value
		}
	}
	return ""
}

func (e *edits) replaceFaults(faults *listedFaults) {
	e.remove(faultsName)
	e.faults = faults
	e.added = nil
}

// then returns the edits, followed by later ones.
func (e edits) then(later edits) edits {
	if later.faults != nil {
		e.replaceFaults(later.faults)
	}
	e.add(later.list...)
	e.lengthen = later.lengthen || e.lengthen && later.valueOf("duration") == ""
	e.replay = later.replay
	e.inheritVersion(later)
	return e
}

// showingEdits returns a written scenario whose fields show its edits. Settings show the defaults too.
func (s Scenario) showingEdits(defaults bool) Scenario {
	defaults = defaults || len(s.edits.list) > 0
	if s.Vary != nil {
		return s.showing(func(shown *Scenario) {
			shown.Vary = func(seed uint64) Scenario { return s.drawnFor(seed).showingEdits(defaults) }
		})
	}
	d := newDraft(s, Protocol{}, 0)
	if defaults {
		return s.showing(d.showValues)
	}
	return s.showing(d.showFaults)
}

// hasFaults reports whether the user has said which faults happen, even if these are none. An expectation about
// a span of time says so too, because it can't be meant for unknown faults.
func (s Scenario) hasFaults() bool {
	s = s.asWritten()
	_, inSet := s.Set[faultsName]
	listed := s.Schedule != nil || s.edits.faults != nil || s.edits.added != nil || inSet
	return listed || s.Faults != nil || s.Vary != nil || slices.ContainsFunc(s.Expect, Expectation.isTimed)
}

// allNamed is named for a list, whose times grow if elections are slow.
func allNamed(all ...Scenario) []Scenario {
	for i, s := range all {
		s.stretches = !s.interactive
		all[i] = named(s)
	}
	return all
}

// userBites returns the user-specified Bites, or nil.
func (s Scenario) userBites() func(*Result) error {
	s = s.asWritten()
	if !s.overrides().bites {
		return nil
	}
	return s.Bites
}

// userPromises returns the user-specified Promises, or nil.
func (s Scenario) userPromises() map[string][]string {
	if !s.overrides().promises {
		return nil
	}
	return s.Promises
}
