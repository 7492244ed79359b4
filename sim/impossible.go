package sim

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

var errImpossible = errors.New("cannot take effect")

// checkPossible returns an error if f refers to something that does not exist now, when its targets
// are resolved. A role that selects nothing, such as a follower in a single-server cluster, is not an
// error, so that one schedule suits every cluster size.
func (w *World) checkPossible(f Fault) error {
	if w.runByLab {
		return nil // package lab validates the user's faults itself, and its shrinker removes machines on purpose
	}
	switch traits := f.traits(); {
	case traits.Successor != "":
		return errors.New("only package lab sends its request; send an rsm.TransferLeadership from a client")
	case traits.Members != "":
		return errors.New("only package lab sends its request; send an rsm.ChangeMembership from a client")
	case traits.OnlyPrograms && w.driver == nil && !w.allowsTraps:
		return errors.New("it affects only programs run by package programs, and consumers with a handler; remove the fault")
	}
	f = w.locate(f)
	for _, field := range fieldsOf(reflect.TypeOf(f)) {
		target, ok := field.of(f).(Target)
		if !ok || target == "" {
			continue
		}
		if err := allValid(target.exists(len(w.servers), len(w.clients)), w.checkReferences(target)); err != nil {
			return fmt.Errorf("%s: %w", field.name, err)
		}
	}
	return nil
}

// checkReferences returns an error if t contains a result of [HitBy] whose fault has not begun.
func (w *World) checkReferences(t Target) error {
	for part := range t.Parts() {
		isReferent := func(a *activeFault) bool { return a.isReferredToBy(part) }
		if part.isReference() && !slices.ContainsFunc(w.begun, isReferent) {
			return fmt.Errorf("%s does not refer to a fault that has begun; pass an earlier fault to sim.HitBy", part)
		}
	}
	return nil
}

// reject ends the run instead of beginning an impossible fault.
func (w *World) reject(a *activeFault, reason error) {
	a.impossible = reason
	w.begun = append(w.begun, a) // so that Hits reports the fault
	if w.failure == nil {
		w.failure = &Failure{At: w.Now(), Err: fmt.Errorf("sim: fault %q %w: %w", a.injected, errImpossible, reason)}
	}
}
