package lab

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

const faultsName = "faults"

// emptyFaults is the value of the faults setting that specifies an empty schedule.
const emptyFaults = "none"

var faultsSetting = Setting{
	Name: faultsName, About: "faults to inject instead of the scenario's own",
	Label: "faults", Separator: "|",
	Examples: []string{
		emptyFaults,
		"crash,start=1s,end=3s,target=leader",
		"shape,start=1s,end=3s,name=quorum-loss",
		"constrained-election,start=1s,end=3s,lag=500ms",
	},
	kind: faultList,
}

// LinkFaults formats a schedule in the syntax that links and the faults setting use.
func LinkFaults(faults sim.Schedule) string { return strings.Join(texts(faults), ";") }

// faultList parses a semicolon-separated list of faults, as formatted by LinkFaults.
func faultList(text string) (settingValue, error) {
	const example = "crash,start=2s,end=4s,target=leader"
	switch {
	case text == emptyFaults:
		return settingValue{text: text, number: math.NaN(), faults: sim.Schedule{}}, nil
	case text == "":
		return settingValue{}, errors.New("the value is empty; want none, or a fault such as " + example)
	case strings.Contains(text, "|"):
		return settingValue{}, errors.New("| separates the values of --vary; use ; to separate the faults of one run")
	}
	var faults sim.Schedule
	for one := range strings.SplitSeq(text, ";") {
		f, err := sim.ParseFault(strings.TrimSpace(one))
		if err != nil {
			return settingValue{}, fmt.Errorf("fault %d: %w (a fault looks like %s)", len(faults)+1, err, example)
		}
		faults = append(faults, f)
	}
	return settingValue{text: LinkFaults(faults), number: math.NaN(), faults: faults}, faults.Validate()
}

// joinFaults merges all occurrences of the faults setting into the first, and leaves other settings
// unchanged.
func joinFaults(settings []string) (joined []string) {
	at := -1
	for _, setting := range settings {
		name, value, _ := cutSetting(setting)
		switch {
		case name != faultsName:
			joined = append(joined, setting)
		case at < 0:
			at = len(joined)
			joined = append(joined, setting)
		case strings.TrimSpace(value) == emptyFaults:
		case strings.HasSuffix(joined[at], "="+emptyFaults):
			joined[at] = setting
		default:
			joined[at] += ";" + value
		}
	}
	return joined
}

// checkSetFaults returns an error if the faults setting names a machine or action that does not
// exist in the run, or crashes a machine that cannot restart.
func (d *draft) checkSetFaults() error {
	listed := d.written.edits.faults
	if !d.isSet(faultsName) || listed == nil {
		return nil
	}
	crashes := func(f sim.Fault) bool { return sim.TraitsOf(f).Stops != "" }
	if d.neverCrashes && slices.ContainsFunc(listed.schedule, crashes) {
		return fmt.Errorf("faults: the machines in %s cannot restart after a crash; use pause or partition instead", d.written.Name)
	}
	switch err := d.validateTargets(listed.schedule); {
	case err == nil:
		return nil
	case d.isSwarm && d.Config != nil:
		return fmt.Errorf("faults: %w; a swarm chooses its machines at random, so also set servers and clients", err)
	default:
		return fmt.Errorf("faults: %w", err)
	}
}

// describedWith returns a copy of the scenario with a generic Title and no Story, because the
// originals describe faults that have been replaced.
func (s Scenario) describedWith(faults sim.Schedule) Scenario {
	s.Story = ""
	switch {
	case s.Name == "":
		return s
	case len(faults) == 0:
		s.Title = s.Name + ", without faults"
	default:
		s.Title = names.WithCustomFaults(s.Name)
	}
	s.builtInTitle = s.Title
	return s
}
