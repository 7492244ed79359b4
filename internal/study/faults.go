package study

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"

	"quorumlab/internal/history/evidence"
)

// variesFaults reports whether a variable is the setting "faults".
func (s Study) variesFaults() bool {
	return s.Vary.setting && s.Vary.name == faultsName || s.By.setting && s.By.name == faultsName
}

// withOneDuration gives all points the duration that the longest faults need. Otherwise a longer fault would
// get a longer run, and measures such as availability could not be compared.
func (s Study) withOneDuration() Study {
	if !s.variesFaults() || s.Scenario.Vary != nil || s.Vary.name == "duration" || s.By.name == "duration" {
		return s
	}
	var longest time.Duration
	differs := false
	for _, by := range s.By.orOne() {
		for _, vary := range s.Vary.orOne() {
			scenario, err := s.Scenario.With(s.settingsAt(vary, by)...)
			if err != nil {
				return s // New reports it
			}
			differs = differs || longest != 0 && longest != scenario.Duration
			longest = max(longest, scenario.Duration)
		}
	}
	if differs {
		s.atEachPoint = append(slices.Clip(s.atEachPoint), fmt.Sprint("duration=", longest))
	}
	return s
}

// faultsSetup says what the labels of varied faults leave out, and how long the runs are. Faults may have
// made them longer than the scenario's.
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
		parts = append(parts, fmt.Sprintf("runs of %g s", first.Duration.Seconds()))
	}
	return parts
}

// missedFaults returns why the faults of one point can't hit a protocol. If the faults are varied, each point
// needs its own evidence.
func (t *Table) missedFaults(position, protocol int) []string {
	if t.judged == nil || !t.plan.study.variesFaults() {
		return nil
	}
	sums := make([]evidence.Evidence, len(t.Protocols))
	for i := range sums {
		for _, o := range t.outcomesAt(position, i) {
			sums[i].Add(o.Evidence)
		}
	}
	own := sums[protocol]
	missing := evidence.Judge(own, evidence.Options{Waiver: t.plan.study.waiver(), Others: sums, OutageExpected: true, Study: true}).Missing
	// A test passes with milder faults than it asked for, but a point would then have the wrong label.
	i := slices.IndexFunc(own.Faults, func(f evidence.Fault) bool { return f.Obstacle == evidence.InGuarantees })
	if len(missing) == 0 && i >= 0 && !own.Waived {
		return []string{fmt.Sprintf("The fault %q goes beyond the protocol's promises. %s", own.Faults[i].Name, own.Faults[i].Why)}
	}
	return missing
}

// faultsMiss reports whether the numbers of a point are not those of its faults.
func (t *Table) faultsMiss(position, protocol int) bool {
	if t.plan.study.variesFaults() {
		return len(t.missedFaults(position, protocol)) > 0
	}
	return t.judged != nil && t.judged[protocol].faultsMiss
}

// splitsClients reports whether a side of a partition has some of the clients, as a region does. A queue's clients
// have different jobs, and its own parts tell them apart.
func (r *run) splitsClients() bool {
	hasSome := func(side sim.Target) bool {
		machines, _ := side.Machines()
		clients := slices.DeleteFunc(machines, func(id node.ID) bool { return id < workload.ClientID(1) })
		return len(clients) > 0 && len(clients) < len(r.Scenario.Clients)
	}
	return r.Messages == nil && slices.ContainsFunc(r.Faults, func(f sim.Fault) bool {
		traits := sim.TraitsOf(f)
		return traits.Cuts != "" && (hasSome(traits.Cuts) || hasSome(traits.Peers))
	})
}
