package study

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// effectNotes names the settings that make no difference to a protocol's runs.
func (t *Table) effectNotes(protocol int) (notes []string) {
	s, name := t.plan.study, t.Protocols[protocol]
	values := len(s.Vary.orOne())
	const same = "%s has no effect on %s here: its runs are the same with each value."
	needsNote := func(v Variable) bool {
		return len(v.values) > 1 && v.grouping == "" && !slices.Contains(t.ignored(), ignoredVariable{v.name, protocol})
	}
	if needsNote(s.Vary) && t.hasSameRuns(protocol, func(at int) int { return at - at%values }) {
		notes = append(notes, fmt.Sprintf(same, s.Vary.name, name))
	}
	if needsNote(s.By) && t.hasSameRuns(protocol, func(at int) int { return at % values }) {
		notes = append(notes, fmt.Sprintf(same, s.By.name, name))
	}
	if t.Seeds < s.Seeds {
		return notes
	}
	for _, setting := range t.plan.idleSettings()[protocol] {
		notes = append(notes, fmt.Sprintf("%s has no effect on %s in the first %d seeds: their runs are the same without it.", setting, name, FewestSeeds))
	}
	return notes
}

// hasSameRuns reports whether a protocol's runs at each position equal those at another one.
func (t *Table) hasSameRuns(protocol int, other func(position int) int) bool {
	sameRun := func(a, b *outcome) bool { return a.fingerprint == b.fingerprint }
	for i := range t.plan.positions {
		if !slices.EqualFunc(t.outcomesAt(i, protocol), t.outcomesAt(other(i), protocol), sameRun) {
			return false
		}
	}
	return t.Seeds > 0
}

// findIdleSettings returns for each protocol the fixed settings of a named scenario without which
// its first runs are the same. Most settings are ruled out by a single run.
func (p *Plan) findIdleSettings() [][]string {
	idle := make([][]string, len(p.names))
	named, err := lab.ByName(p.study.Scenario.Name)
	if err != nil {
		return idle
	}
	set, _ := p.study.Scenario.Changed()
	isTerms := func(setting string) bool { return strings.HasPrefix(setting, "terms=") }
	for i, protocol := range p.study.Protocols {
		idle[i] = slices.DeleteFunc(slices.Clone(set), isTerms)
		for n := 0; n < FewestSeeds*len(p.positions) && len(idle[i]) > 0; n++ {
			at := p.positions[n%len(p.positions)]
			isSame := sameRunAs(at.scenario, protocol, p.study.FirstSeed+uint64(n/len(p.positions)))
			idle[i] = slices.DeleteFunc(idle[i], func(setting string) bool {
				without, err := p.study.scenarioWithout(setting, named, at)
				return err != nil || !isSame(without, protocol)
			})
		}
		idle[i] = slices.DeleteFunc(idle[i], func(setting string) bool { return p.restatesDefault(setting, named, protocol) })
	}
	return idle
}

// restatesDefault reports whether a setting without an effect only says what holds anyway. Either the scenario's fields
// show that, or another value does have an effect.
func (p *Plan) restatesDefault(setting string, named lab.Scenario, protocol lab.Protocol) bool {
	name, _, _ := strings.Cut(setting, "=")
	known, _ := settingNamed(name)
	at, seed := p.positions[0], p.study.FirstSeed
	without, _ := p.study.scenarioWithout(setting, named, at) // it has been run
	isSame := sameRunAs(at.scenario, protocol, seed)
	defaults := fieldsOfRun(without, protocol, seed)
	isShown := false
	for _, example := range known.Examples {
		other, err := p.study.scenarioWithout(setting, named, at, name+"="+example)
		switch {
		case err != nil:
		case !isSame(other, protocol):
			return true
		case !reflect.DeepEqual(defaults, fieldsOfRun(other, protocol, seed)):
			isShown = true
		}
	}
	return isShown && reflect.DeepEqual(defaults, fieldsOfRun(at.scenario, protocol, seed))
}

// fieldsOfRun returns the final values of the fields that settings change.
func fieldsOfRun(s lab.Scenario, p lab.Protocol, seed uint64) []any {
	r, err := lab.Measure(s, p, seed, func(*sim.World) {})
	if err != nil {
		return nil
	}
	return []any{r.Scenario.Servers, r.Scenario.Duration, r.Scenario.World, r.Scenario.Clients, r.Scenario.Settings}
}

// scenarioWithout returns the scenario of a position without one of its fixed settings, and with others instead.
func (s Study) scenarioWithout(setting string, named lab.Scenario, at position, instead ...string) (without lab.Scenario, err error) {
	set, _ := s.Scenario.Changed()
	others := slices.DeleteFunc(set, func(other string) bool { return other == setting })
	if s.Scenario, err = named.With(append(others, instead...)...); err != nil {
		return without, err
	}
	return s.scenarioAt(at.vary, at.by)
}

var errLonger = errors.New("the run has more events than the one that it is compared with")

// sameRunAs returns a function that reports whether another scenario and protocol give the same run. Without a
// setting a run may be far more expensive, so it is stopped when it has more events.
func sameRunAs(s lab.Scenario, p lab.Protocol, seed uint64) func(lab.Scenario, lab.Protocol) bool {
	var original *sim.World
	want, err := lab.Measure(s, p, seed, func(w *sim.World) {
		original = w
		w.Watch(func(node.ID, node.Handler) error { return nil }) // the lab's own function can lengthen a run
	})
	if err != nil {
		return func(lab.Scenario, lab.Protocol) bool { return false }
	}
	return func(other lab.Scenario, p lab.Protocol) bool {
		got, err := lab.Measure(other, p, seed, func(w *sim.World) {
			w.Watch(func(node.ID, node.Handler) error {
				if w.Events() > original.Events() {
					return errLonger
				}
				return nil
			})
		})
		return err == nil && got.Fingerprint == want.Fingerprint
	}
}
