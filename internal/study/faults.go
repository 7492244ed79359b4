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

// variesFaults reports whether the study varies the "faults" setting.
func (s Study) variesFaults() bool {
	return s.Vary.setting && s.Vary.name == faultsName || s.By.setting && s.By.name == faultsName
}

// withOneDuration makes every run as long as the longest fault schedule requires, if the study
// varies the faults but not the duration. Otherwise, a longer fault would result in a longer run,
// and metrics such as availability would not be comparable.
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
				return s // New reports the error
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

// missedFaults returns the reasons why the faults at a position did not take effect on the
// protocol. It applies only if the study varies the faults, in which case each position needs
// separate evidence.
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
	// A test may pass even though a fault was weakened to stay within the protocol's guarantees. A
	// study must not, because it would label the measurement with a fault that did not happen as
	// specified.
	i := slices.IndexFunc(own.Faults, func(f evidence.Fault) bool { return f.Obstacle == evidence.InGuarantees })
	if len(missing) == 0 && i >= 0 && !own.Waived {
		return []string{fmt.Sprintf("The fault %q exceeds the protocol's guarantees. %s", own.Faults[i].Name, own.Faults[i].Why)}
	}
	return missing
}

// faultsMiss reports whether a data point is invalid because its faults did not take effect.
func (t *Table) faultsMiss(position, protocol int) bool {
	if t.plan.study.variesFaults() {
		return len(t.missedFaults(position, protocol)) > 0
	}
	return t.judged != nil && t.judged[protocol].faultsMiss
}

// splitsClients reports whether a network partition separates some clients from the others, as when
// a region is isolated. It returns false for queues, whose clients have distinct roles that the
// latency components already account for.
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
