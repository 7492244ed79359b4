package study

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// setup names the servers, the load and the faults, as far as all points have the same. A swarm has none of its own.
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

// shared returns the description of the points, or nothing if they have different ones.
func (t *Table) shared(describe func(lab.Scenario) string) string {
	first := describe(t.plan.positions[0].scenario)
	if slices.ContainsFunc(t.plan.positions, func(at position) bool { return describe(at.scenario) != first }) {
		return ""
	}
	return first
}

func describeServers(s lab.Scenario) string { return names.Count(s.Servers, "server") }

// describedSettings are the settings that a caption describes anyway, or that a reader doesn't need.
var describedSettings = []string{
	"servers", "clients", "rate", "publish-rate", "faults", "duration",
	"terms", "additions", "pre-vote", "check-quorum", "backoff", "batching", "pipelining", "reorder-buffer",
}

func (t *Table) describeSettings(s lab.Scenario) string {
	return strings.Join(t.fixedSettings(s, describedSettings), ", ")
}

// fixedSettings returns the fixed settings, except some. Each has the last value that it was given.
func (t *Table) fixedSettings(s lab.Scenario, except []string) []string {
	set, _ := s.Changed()
	skipped := slices.Clone(except)
	for _, v := range t.variables() {
		skipped = append(skipped, v.name)
	}
	var named []string
	for _, setting := range slices.Backward(set) {
		name, _, _ := strings.Cut(setting, "=")
		if !slices.Contains(skipped, name) {
			named = append(named, setting)
			skipped = append(skipped, name)
		}
	}
	slices.Reverse(named)
	return named
}

func describeLoad(s lab.Scenario) string {
	sessions, rate := 0, 0.0
	for _, l := range s.Clients {
		sessions += l.Sessions
		rate += l.Rate
	}
	if IsQueue(s) && rate > 0 {
		return fmt.Sprintf("%.6g messages a second", rate)
	}
	if s.Workload.Driver != nil { // its loads may mean anything
		return ""
	}
	var parts []string
	if sessions > 0 {
		parts = append(parts, names.Count(sessions, "client")+" waiting for each answer")
	}
	if rate > 0 {
		parts = append(parts, fmt.Sprintf("%.6g requests a second", rate))
	}
	return strings.Join(parts, ", and ")
}

const faultsPrefix = "faults: "

// describeFaults names the faults if all seeds have the same few, and else their kinds.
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
