package evidence

import (
	"fmt"
	"maps"
	"slices"
)

// judgeFault applies the rule for faults: one that the user has listed must do its job in some run. Of random faults,
// it is enough that some of each kind could.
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
		report(required && !o.Partial, "No message has the type %q of the fault %q. Correct its spelling, or leave it out.", name, f.Name)
	}
	switch worked := f.Hit + f.Prevented; {
	case worked > 0 && worked < f.Planned && o.Study && f.Miss != "":
		report(false, "The fault %q did its job only %d of %d times. %s", f.Name, worked, f.Planned, f.Miss)
	case f.Hit == 0 && f.Prevented > 0:
		report(false, "The fault %q never took place, because another fault prevented it.", f.Name)
	case worked > 0:
	case f.possible() && f.Miss != "":
		report(required, "The fault %q never did its job. %s", f.Name, f.Miss)
	case f.possible():
		report(false, "The fault %q had no effect.", f.Name)
	case f.Obstacle == InNamedScenario:
		report(false, "The fault %q had no effect. %s", f.Name, f.Why)
	case !e.isExempt(f, o):
		report(true, "The fault %q can't hit anything. %s", f.Name, f.Why)
	case f.Obstacle == InGuarantees:
		report(false, "The fault %q goes beyond the protocol's promises. %s", f.Name, f.Why)
	}
}

func (f Fault) possible() bool { return f.Impossible < f.Planned }

// isExempt reports whether a protocol needn't be hit by a fault, because its guarantees exclude it, or because it is
// written for another protocol of the test. Something of the test's faults has to remain.
func (e Evidence) isExempt(f Fault, o Options) bool {
	fitsAnother := o.Partial || fitsAny(f, o.Others)
	hasOwn := slices.ContainsFunc(e.Faults, func(own Fault) bool {
		return own.possible() && (own.Specific || !f.Specific || f.Obstacle == InGuarantees)
	})
	switch {
	case o.Study && !hasOwn: // its numbers would be compared with those of a protocol that was hit
		return false
	case f.Obstacle == InGuarantees:
		return fitsAnother || hasOwn
	case f.Obstacle == InProtocol:
		return fitsAnother && (f.Specific || !f.Listed || o.Study)
	}
	return false
}

// typesUnknownTo returns the types of messages that a fault has named in vain in each run, also of other protocols.
func (f Fault) typesUnknownTo(others []Evidence) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.UnknownTypes)), func(name string) bool {
		knows := func(same Fault) bool {
			return same.Name == f.Name && same.UnknownTypes[name]+same.Impossible < same.Planned
		}
		return knows(f) || slices.ContainsFunc(others, func(e Evidence) bool { return slices.ContainsFunc(e.Faults, knows) })
	})
}

// fitsAny reports whether a fault can hit one of some protocols.
func fitsAny(f Fault, protocols []Evidence) bool {
	return slices.ContainsFunc(protocols, func(e Evidence) bool {
		return slices.ContainsFunc(e.Faults, func(same Fault) bool { return same.Name == f.Name && same.possible() })
	})
}
