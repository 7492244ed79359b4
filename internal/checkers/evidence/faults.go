package evidence

import (
	"fmt"
	"maps"
	"slices"
)

// Formats of the advice that tests with WantViolation share with ordinary tests.
const (
	UnknownType      = "Unknown message type %q in the fault %q. Correct the spelling or remove the type."
	CannotTakeEffect = "The fault %q cannot take effect. %s"
)

// judgeFault checks the evidence for one fault. A fault that the user specified must take effect in
// at least one run. For random faults, it is enough that each kind was able to take effect.
func (e Evidence) judgeFault(j *Judgement, f Fault, o Options) {
	required := f.Listed && f.Planned >= e.Runs && !o.MayMiss && !o.Study
	report := func(isFatal bool, format string, arguments ...any) {
		if text := fmt.Sprintf(format, arguments...); isFatal {
			j.Missing = append(j.Missing, text)
		} else {
			j.Notes = append(j.Notes, text)
		}
	}
	for _, name := range f.typesUnknownTo(o.Others) {
		report(required && !o.Partial, UnknownType, name, f.Name)
	}
	switch worked := f.Hit + f.Prevented; {
	case worked > 0 && worked < f.Planned && o.Study && f.Miss != "":
		report(false, "The fault %q took effect only %d of %d times. In the other cases: %s", f.Name, worked, f.Planned, f.Miss)
	case f.Hit == 0 && f.Prevented > 0:
		report(false, "The fault %q never took effect, because another fault prevented it.", f.Name)
	case worked > 0:
	case f.possible() && f.Miss != "":
		report(required, "The fault %q never took effect. %s", f.Name, f.Miss)
	case f.possible():
		report(false, "The fault %q had no effect.", f.Name)
	case f.Obstacle == InNamedScenario:
		report(false, "The fault %q had no effect. %s", f.Name, f.Why)
	case !e.isExempt(f, o):
		report(true, CannotTakeEffect, f.Name, f.Why)
	case f.Obstacle == InGuarantees:
		report(false, "The fault %q is outside the protocol's fault model. %s", f.Name, f.Why)
	}
}

// Hits returns the number of times that f took effect, corrected by the outcome of its experiment.
func (f Fault) Hits() int { return Evidence{Faults: []Fault{f}}.withExperiments().Faults[0].Hit }

func (f Fault) possible() bool { return f.Impossible < f.Planned }

// isExempt reports whether it is acceptable that f cannot affect this protocol, either because f is
// outside the protocol's fault model or because it targets another protocol in the same test. The
// test must still include some fault that can take effect.
func (e Evidence) isExempt(f Fault, o Options) bool {
	fitsAnother := o.Partial || fitsAny(f, o.Others)
	hasOwn := slices.ContainsFunc(e.Faults, func(own Fault) bool {
		return own.possible() && (own.Specific || !f.Specific || f.Obstacle == InGuarantees)
	})
	switch {
	// The comparison would be unfair, because this protocol would run without faults while others
	// suffer them.
	case o.Study && !hasOwn:
		return false
	case f.Obstacle == InGuarantees:
		return fitsAnother || hasOwn
	case f.Obstacle == InProtocol:
		return fitsAnother && (f.Specific || !f.Listed || o.Study)
	}
	return false
}

// typesUnknownTo returns the message types targeted by f that were not recognised in any run,
// either by this protocol or by the others.
func (f Fault) typesUnknownTo(others []Evidence) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.UnknownTypes)), func(name string) bool {
		knows := func(same Fault) bool {
			return same.Name == f.Name && same.UnknownTypes[name]+same.Impossible < same.Planned
		}
		return knows(f) || slices.ContainsFunc(others, func(e Evidence) bool { return slices.ContainsFunc(e.Faults, knows) })
	})
}

// fitsAny reports whether f can take effect in at least one of the given protocols.
func fitsAny(f Fault, protocols []Evidence) bool {
	return slices.ContainsFunc(protocols, func(e Evidence) bool {
		return slices.ContainsFunc(e.Faults, func(same Fault) bool { return same.Name == f.Name && same.possible() })
	})
}
