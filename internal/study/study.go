package study

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Study is a question. comparison.Study has the same fields, and explains them.
type Study struct {
	Title     string
	Scenario  lab.Scenario
	Vary      Variable
	By        Variable
	Measure   []Measure
	GroupBy   Grouping
	Protocols []lab.Protocol
	Formulas  []Formula
	Seeds     int
	FirstSeed uint64
	Margin    float64
	Why       bool

	Distribution bool
	Timeline     bool
	AlignAt      int

	isCommand     bool     // advice names flags instead of fields
	alignsAtBurst bool     // the timeline does, because there is no fault
	atEachPoint   []string // settings that are applied together with the values of the variables
}

// Formula is what theory predicts for a measure. Figures show it as a thin line.
type Formula struct {
	Name    string
	Measure Measure
	// At returns the prediction at a value of Vary. Both are in the units of their axes.
	At func(x float64) float64
}

// The defaults and limits of a study.
const (
	DefaultSeeds  = 20
	DefaultMargin = 0.1
	FewestSeeds   = 3
	maxRuns       = 200_000
	maxMeasures   = 18
)

func (s Study) withDefaults() Study {
	if len(s.Protocols) == 0 {
		s.Protocols = s.Scenario.Protocols
	} else if s.Scenario.Server != nil { // it has become the scenario's first protocol
		s.Protocols = slices.Concat(s.Protocols, s.Scenario.Protocols[:1])
	}
	if len(s.Protocols) == 0 {
		s.Protocols = defaultProtocols(s.Scenario)
	}
	if len(s.Measure) == 0 {
		s.Measure = []Measure{Percentile(50), Percentile(99)}
	}
	s.Scenario = s.Scenario.WithDefaults()
	s.Seeds = cmp.Or(s.Seeds, scenarioSeeds(s.Scenario), DefaultSeeds)
	s.FirstSeed = cmp.Or(s.FirstSeed, 1)
	s.Margin = cmp.Or(s.Margin, DefaultMargin)
	return s
}

// scenarioSeeds returns the number of seeds that a scenario asks for, or zero. A test may be content with
// fewer than an interval needs.
func scenarioSeeds(s lab.Scenario) int {
	if s.Seeds <= 0 {
		return s.Seeds
	}
	return max(s.Seeds, FewestSeeds)
}

// defaultProtocols returns Raft and Paxos, or the one service that the scenario is made for.
func defaultProtocols(s lab.Scenario) []lab.Protocol {
	all := slices.Concat(lab.Protocols(), lab.Services())
	return slices.DeleteFunc(all, func(p lab.Protocol) bool { return suits(s, p) != nil })
}

func (s Study) validate() error {
	runsPerSeed := len(s.Vary.orOne()) * len(s.By.orOne()) * len(s.Protocols)
	if err := errors.Join(s.Vary.validate("vary"), s.By.validate("by")); err != nil {
		return err
	}
	switch {
	case s.By.isSet() && !s.Vary.isSet():
		return names.Errorf("by", "is for a second setting; put the first one into Vary")
	case s.By.isSet() && s.By.name == s.Vary.name:
		return names.Errorf("vary", "%s is varied twice; put all its values into one list", s.By.name)
	case s.Seeds < FewestSeeds:
		return names.Errorf("seeds", "%d are too few for an interval; want at least %d", s.Seeds, FewestSeeds)
	case s.Seeds > maxRuns/runsPerSeed:
		return names.Errorf("seeds", "%d make more than %d runs; want at most %d", s.Seeds, maxRuns, maxRuns/runsPerSeed)
	case s.FirstSeed > math.MaxUint64-uint64(s.Seeds):
		return names.Errorf("seed", "%d is too large for %d seeds", s.FirstSeed, s.Seeds)
	case !(s.Margin > 0 && s.Margin < 1):
		return names.Errorf("margin", "%v does not fit; want a fraction between 0 and 1, such as 0.05", s.Margin)
	}
	return cmp.Or(s.validateProtocols(), s.validateMeasures())
}

func (s Study) validateProtocols() error {
	for _, p := range s.Protocols {
		if p.Server == nil && p.Scenario == "" {
			return names.Errorf("protocol", "%q has no Server", p.Name)
		}
		if err := suits(s.Scenario, p); err != nil {
			return err
		}
	}
	return nil
}

func (s Study) validateMeasures() error {
	if len(s.Measure) > maxMeasures {
		return names.Errorf("measure", "%d are too many for one figure; want at most %d", len(s.Measure), maxMeasures)
	}
	for i, m := range s.Measure {
		switch {
		case m.quantile == 0 && m.of == nil:
			return names.Errorf("measure", "number %d measures nothing; want a percentile between 0 and 100, or a function", i+1)
		case indexOf(s.Measure, m) < i:
			return names.Errorf("measure", "%s is named twice; leave out one", m.name)
		}
	}
	for _, f := range s.Formulas {
		if f.At == nil || indexOf(s.Measure, f.Measure) < 0 || !s.Vary.isNumeric() {
			return names.Errorf("formula", "%q needs a function At, one of the study's measures, and numbers in Vary", f.Name)
		}
	}
	return nil
}

// scenarioAt returns the scenario with one value of each variable. Settings are changed together,
// because two may be valid only as a pair.
func (s Study) scenarioAt(vary, by value) (lab.Scenario, error) {
	scenario, err := s.Scenario.With(s.settingsAt(vary, by)...)
	if err != nil {
		return scenario, err
	}
	for _, v := range []value{by, vary} {
		if v.change != nil {
			scenario = changed(scenario, v.change)
		}
	}
	return scenario, nil
}

// settingsAt returns those of two values that are settings, as name=value, and those that all points have.
func (s Study) settingsAt(vary, by value) (settings []string) {
	if s.By.setting {
		settings = append(settings, s.By.name+"="+by.text)
	}
	if s.Vary.setting {
		settings = append(settings, s.Vary.name+"="+vary.text)
	}
	return slices.Concat(settings, s.atEachPoint, s.termsSetting())
}

// changed applies a user's function to a copy of a scenario, or of what each of its seeds draws.
func changed(s lab.Scenario, change func(*lab.Scenario)) lab.Scenario {
	if draw := s.Vary; draw != nil {
		s.Vary = func(seed uint64) lab.Scenario { return changed(draw(seed), change) }
		return s
	}
	regions := &s.World.Network.Regions
	s.Clients = slices.Clone(s.Clients)
	regions.Servers = slices.Clone(regions.Servers)
	regions.Clients = slices.Clone(regions.Clients)
	regions.RoundTrips = slices.Clone(regions.RoundTrips)
	equal := s.Settings.EqualTerms
	change(&s)
	s.Settings.EqualTerms = equal // the function may have replaced all settings
	return s
}

// IsQueue reports whether the clients of a scenario publish and consume messages.
func IsQueue(s lab.Scenario) bool {
	return slices.Contains(queueWorkloads(), s.Workload.Name)
}

// isLog reports whether a scenario has a log with a consumer group, and no work queue.
func isLog(s lab.Scenario) bool {
	settable := s.Settable()
	takes := func(name string) bool {
		return slices.ContainsFunc(settable, func(t lab.Setting) bool { return t.Name == name })
	}
	return takes("partitions") && !takes("lease")
}

var queueWorkloads = sync.OnceValue(func() (names []string) {
	for _, s := range SimpleScenarios() {
		names = append(names, s.Workload.Name)
	}
	return names
})

// SimpleScenarios returns the scenarios that are made for studies of queues and logs. They are not in the catalogue.
func SimpleScenarios() (all []lab.Scenario) {
	for _, name := range []string{"queue-simple", "log-simple", "insync-simple"} {
		s, _ := lab.ByName(name) // they are built in
		all = append(all, s)
	}
	return all
}

// scenarioForSeed returns the scenario of the run with a seed.
func scenarioForSeed(s lab.Scenario, seed uint64) lab.Scenario {
	if s.Vary == nil {
		return s
	}
	one := s.Vary(seed)
	for _, f := range s.Schedule {
		if !slices.Contains(one.Schedule, f) {
			one.Schedule = append(slices.Clip(one.Schedule), f)
		}
	}
	return one
}

// faultsOf returns the faults of a drawn scenario.
func faultsOf(s lab.Scenario, seed uint64) sim.Schedule {
	if s.Faults == nil {
		return s.Schedule
	}
	return slices.Concat(s.Faults(rand.New(rand.NewPCG(seed, 0)), s.Servers), s.Schedule)
}

// namesOf returns a different name for each protocol.
func namesOf(protocols []lab.Protocol) (names []string) {
	for i, p := range protocols {
		name := cmp.Or(p.Family, p.Name, "protocol")
		if slices.Contains(names, name) && !strings.EqualFold(p.Name, name) {
			name = fmt.Sprintf("%s (%s)", name, p.Name)
		}
		if slices.Contains(names, name) {
			name = fmt.Sprintf("%s (%d)", name, i+1)
		}
		names = append(names, name)
	}
	return names
}
