package study

// The simulator counts a message without a Size method as 64 bytes, whatever it contains. A protocol
// with such messages would win any comparison in which bytes have a cost, so a study rejects it.

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/measure/watch"
	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/sim"
)

// whyNeedsSizes returns a clause that explains why a run depends on its message sizes, or "" if the
// study's author did nothing to make them matter.
func (p *Plan) whyNeedsSizes(at position, seed uint64) string {
	s := setup.ForSeed(at.scenario, seed).WithDefaults()
	switch {
	case slices.ContainsFunc(p.study.Measure, Measure.isBytes):
		return "measures bytes"
	case authorLimitsBandwidth(s, seed):
		return "limits the bandwidth"
	case s.World.CPU.PerByte > 0:
		return "charges CPU time per byte"
	}
	return ""
}

func (m Measure) isBytes() bool { return m.name == Bytes.name && !m.isCustom }

// authorLimitsBandwidth is like limitsBandwidth, but ignores the limits that a swarm chose at random.
func authorLimitsBandwidth(s lab.Scenario, seed uint64) bool {
	var generated lab.Swarm
	switch config := s.Config.(type) {
	case lab.Swarm:
		generated = config
	case lab.QueueSwarm:
		generated = config.Swarm
	default:
		return limitsBandwidth(s, seed)
	}
	isPinned := func(field string) bool {
		return slices.ContainsFunc(s.Pinned(), func(setting string) bool { return strings.HasPrefix(setting, field+"=") })
	}
	limit := s.World.Network.Bandwidth
	choseLimit := isPinned("bandwidth") || limit != generated.Bandwidth
	limitsLinks := choseLimit && limit > 0
	chosenFaults := s.Schedule
	if isPinned("lowBandwidth") || generated.LowBandwidth.Every == 0 {
		chosenFaults = faultsOf(s, seed)
	}
	return limitsLinks || slices.ContainsFunc(chosenFaults, isBandwidthLimit)
}

// limitsBandwidth reports whether any link has a limited bandwidth at some time in a run. The scenario
// must come from scenarioForSeed.
func limitsBandwidth(s lab.Scenario, seed uint64) bool {
	s = s.WithDefaults()
	return s.World.Network.Bandwidth > 0 || slices.ContainsFunc(faultsOf(s, seed), isBandwidthLimit)
}

func isBandwidthLimit(f sim.Fault) bool { return f.Kind() == sim.Bandwidth{}.Kind() }

// unsizedError returns the error for a protocol that sent the given types of message in a run that
// depends on their sizes.
func unsizedError(protocol, why string, unsized watch.Unsized) error {
	var types []string
	for t := range unsized {
		if isBuiltInType(t) {
			return names.Errorf("protocol", "the study %s, but %s sends built-in messages of unknown size; use a study in which sizes do not matter",
				why, protocol)
		}
		types = append(types, fmt.Sprint(t))
	}
	slices.Sort(types)
	return names.Errorf("protocol", "the study %s, but %s sends messages of unknown size; add the method Size() int to %s, or use a study in which sizes do not matter",
		why, protocol, names.Join(types, "and"))
}

// isBuiltInType reports whether users cannot add a method to t. They can copy and edit our examples and
// exercises.
func isBuiltInType(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	path, isOurs := strings.CutPrefix(t.PkgPath(), "quorumlab/")
	return isOurs && !strings.HasPrefix(path, "examples/") && !strings.HasPrefix(path, "docs/")
}
