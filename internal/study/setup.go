package study

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/study/served"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// setup describes the servers, client workload and faults that all positions have in common. It
// returns nil for a swarm, whose setup varies with the seed.
func (t *Table) setup() []string {
	if t.plan.study.Scenario.Vary != nil {
		return nil
	}
	var parts []string
	for _, describe := range []func(lab.Scenario) string{describeServers, describeLoad, t.describeSettings, t.describeFaults} {
		if text := t.shared(describe); text != "" {
			parts = append(parts, text)
		}
	}
	parts = append(parts, t.faultsSetup()...)
	if len(parts) == 0 {
		return nil
	}
	return []string{"Setup: " + strings.Join(parts, "; ") + "."}
}

// shared returns the result of describe if it is the same for every position's scenario, and ""
// otherwise.
func (t *Table) shared(describe func(lab.Scenario) string) string {
	first := describe(t.plan.positions[0].scenario)
	if slices.ContainsFunc(t.plan.positions, func(at position) bool { return describe(at.scenario) != first }) {
		return ""
	}
	return first
}

func describeServers(s lab.Scenario) string { return names.Count(s.Servers, "server") }

// describedSettings lists the settings that captions do not print as name=value, because they are
// described elsewhere or are unimportant.
var describedSettings = []string{
	"servers", "clients", "rate", "publish-rate", "faults", "duration", served.ScaleSetting,
	"terms", "additions", "pre-vote", "check-quorum", "backoff", "batching", "pipelining", "reorder-buffer",
}

func (t *Table) describeSettings(s lab.Scenario) string {
	return strings.Join(t.fixedSettings(s, describedSettings), ", ")
}

// fixedSettings returns the settings that the study does not vary, except those named in except. If
// a setting was assigned more than once, only its last value is returned.
func (t *Table) fixedSettings(s lab.Scenario, except []string) []string {
	set, _ := s.Changed()
	skipped := slices.Clone(except)
	for _, v := range t.variables() {
		skipped = append(skipped, v.name)
	}
	var named []string
	for _, setting := range slices.Backward(set) {
		name, _, _ := strings.Cut(setting, "=")
		if !slices.Contains(skipped, name) && t.isShared(name) {
			named = append(named, setting)
		}
		skipped = append(skipped, name)
	}
	slices.Reverse(named)
	return named
}

// fieldsOfSettings maps settings to the fields through which a VaryFunc can override them.
var fieldsOfSettings = map[string]func(lab.Scenario) any{
	"latency":          func(s lab.Scenario) any { return s.World.Network.Latency },
	"loss":             func(s lab.Scenario) any { return s.World.Network.Loss },
	"sync":             func(s lab.Scenario) any { return s.World.Disk.Sync },
	"cpu":              func(s lab.Scenario) any { return s.World.CPU },
	"election-timeout": func(s lab.Scenario) any { return s.Settings.ElectionTimeout },
	"rate":             func(s lab.Scenario) any { return describeLoad(s) },
	"publish-rate":     func(s lab.Scenario) any { return describeLoad(s) },
	"clients":          func(s lab.Scenario) any { return describeLoad(s) },
}

// isShared reports whether the named setting has the same value at every position.
func (t *Table) isShared(name string) bool {
	valueIn := func(s lab.Scenario) (value string) {
		set, _ := s.Changed()
		for _, setting := range set {
			if strings.HasPrefix(setting, name+"=") {
				value = setting
			}
		}
		if field, ok := fieldsOfSettings[name]; ok {
			value += fmt.Sprint(field(s))
		}
		return value
	}
	usesFunction := t.plan.study.Vary.isFunction() || t.plan.study.By.isFunction()
	return !usesFunction || t.shared(valueIn) != ""
}

func describeLoad(s lab.Scenario) string {
	sessions, rate := 0, 0.0
	for _, l := range s.Clients {
		sessions += l.Sessions
		rate += l.Rate
	}
	if IsQueue(s) && rate > 0 {
		return fmt.Sprintf("%.6g messages per second", rate)
	}
	if s.Workload.Driver != nil { // a custom workload driver may interpret the session counts and rates differently
		return ""
	}
	var parts []string
	if sessions > 0 {
		parts = append(parts, names.Count(sessions, "closed-loop client"))
	}
	if rate > 0 {
		parts = append(parts, fmt.Sprintf("%.6g requests per second", rate))
	}
	return strings.Join(parts, ", and ")
}

const faultsPrefix = "faults: "

// describeFaults lists the labels of the scenario's faults, or only their kinds if the seeds
// produce more than two distinct labels.
func (t *Table) describeFaults(s lab.Scenario) string {
	const fewToName = 2
	var labels, kinds []string
	for i := range min(t.Seeds, DefaultSeeds) {
		for _, f := range faultsOf(s, t.plan.study.FirstSeed+uint64(i)) {
			labels = append(labels, f.Label())
			kinds = append(kinds, f.Kind())
		}
	}
	switch labels = distinct(labels); {
	case len(labels) == 0:
		return withoutFaults
	case len(labels) > fewToName:
		labels = distinct(kinds)
	}
	return faultsPrefix + strings.Join(labels, ", ")
}

func distinct(words []string) []string {
	slices.Sort(words)
	return slices.Compact(words)
}

// faultsSetup returns caption fragments for the fault parameters that the axis labels omit, and for
// the run length, which the faults may have extended.
func (t *Table) faultsSetup() (parts []string) {
	for _, v := range t.variables() {
		if v.shared != "" {
			parts = append(parts, v.shared)
		}
	}
	first := t.plan.positions[0].scenario
	set, _ := first.Changed()
	isFaults := func(setting string) bool { return strings.HasPrefix(setting, faultsName+"=") }
	differs := func(at position) bool { return at.scenario.Duration != first.Duration }
	if slices.ContainsFunc(set, isFaults) && !slices.ContainsFunc(t.plan.positions, differs) {
		parts = append(parts, fmt.Sprintf("%g s runs", first.Duration.Seconds()))
	}
	return parts
}
