package swarm

import (
	"slices"

	"quorumlab/sim"
)

// Most of a swarm's faults are optional, so a protocol's guarantees may exclude them. This file
// identifies the faults that the user has requested, without which a test must not pass.

// FaultField is a field of [Swarm] with which the user has enabled a kind of fault.
type FaultField struct {
	Setting string // the field and its value, as name=value

	kind     string
	stopsAll bool
}

// EnabledFaults returns the fields among those that the user has fixed that enable a recurring fault.
func EnabledFaults(fixed FieldValues) (fields []FaultField) {
	if len(fixed) == 0 {
		return nil
	}
	sw, anyServer := new(Swarm), []sim.Target{sim.AnyOne}
	for _, k := range slices.Concat(Nemeses(sw), sw.damage(anyServer), sw.losses(anyServer)) {
		value, isFixed := fixed[k.Name]
		if !isFixed {
			continue
		}
		if err := sw.Set(k.Name, value); err == nil && k.Often.Every > 0 { // an invalid value fails the run
			fields = append(fields, FaultField{Setting: k.Name + "=" + value, kind: k.sample().Kind(), stopsAll: k.Often == &sw.CrashAll})
		}
	}
	return fields
}

// Produces reports whether f is the kind of fault that the field enables.
func (field FaultField) Produces(f sim.Fault) bool {
	return f.Kind() == field.kind && (!field.stopsAll || sim.TargetOf(f) == sim.All)
}

// EssentialFault returns a fault of the kind that the profile exists to test, if some protocols do
// not support that kind. Otherwise, it returns nil.
func EssentialFault(t Theme) sim.Fault {
	switch t {
	case Damage:
		return sim.BitRot{}
	case Syncs:
		return sim.FailedSync{}
	case Members, Stops, Turnover, Migration:
		return sim.Membership{Members: sim.All}
	}
	return nil
}
