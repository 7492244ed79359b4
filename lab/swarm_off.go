package lab

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/sim"
)

// If a user switches a fault off, the schedule has no fault of its kind. Other fields that cause
// the same kind of fault are switched off too, unless the user sets them, and profiles leave such
// faults out.

// sameKind lists, for each field, the other fields that cause the same kind of fault.
var sameKind = map[string][]string{
	"crashAll":    {"crash"},
	"clientCrash": {"crash"},
	"clientPause": {"pause"},
	"oneWay":      {"partition"},
	"cutClients":  {"partition"},
	"clientCut":   {"partition"},
	"drift":       {"clockDrift"},
	"priorities":  {"byType"},
	"lyingDisk":   {"wipe"}, // a machine whose disk has lied is lost
}

// switchedOff records which faults of profiles the user has switched off.
type switchedOff struct {
	kinds             string // of faults, separated by spaces: a Swarm must stay comparable
	partition, oneWay bool
}

// keepOff switches off the other fields that cause a kind of fault that the user has switched off.
func keepOff(c configuration, set map[string]string) switchedOff {
	off := make(map[string]bool)
	eachField(c, func(name string, v reflect.Value) {
		_, fixed := set[name]
		_, fault := v.Interface().(Often)
		off[name] = fixed && fault && v.IsZero()
	})
	eachField(c, func(name string, v reflect.Value) {
		if _, fixed := set[name]; !fixed && slices.ContainsFunc(sameKind[name], func(other string) bool { return off[other] }) {
			v.SetZero()
		}
	})
	var kinds []string
	for _, n := range new(Swarm).nemeses() {
		if off[n.name] && sameKind[n.name] == nil {
			kinds = append(kinds, n.sample().Kind())
		}
	}
	return switchedOff{strings.Join(kinds, " "), off["partition"], off["oneWay"]}
}

// covers reports whether a fault of a profile is switched off.
func (off switchedOff) covers(f sim.Fault) bool {
	return slices.Contains(strings.Fields(off.kinds), f.Kind()) || off.oneWay && sim.TraitsOf(f).Direction != sim.BothWays
}
