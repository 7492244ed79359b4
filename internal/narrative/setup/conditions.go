package setup

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// Condition describes something that one or more scenarios have in common.
type Condition struct {
	Setting    string // name of the setting that controls it
	Words      string
	IsDefault  bool // whether the author has not chosen it
	IsAssigned bool // whether it comes from a setting, rather than from a field
}

// fields describes the fields of a scenario, by the name of the corresponding setting. If two entries have
// the same setting, the second applies only if the scenarios differ in the first.
var fields = []struct {
	setting  string
	describe func(lab.Scenario) string
}{
	{"consumers", describeConsumers},
	{"work-time", describeWork},
	{"think", ThinkTime},
	{"prefetch", describePrefetch},
	{"lease", describeLease},
	{"latency", describeLatency},
	{"election-timeout", describeElectionTimeout},
	{"election-timeout", describeMinTimeout},
	{"cpu", func(s lab.Scenario) string { return "CPU time per message of " + BaseCPU(s) }},
}

// Conditions returns the conditions that all the scenarios share, including the defaults, other than their
// faults and duration.
func Conditions(scenarios []lab.Scenario) (all []Condition) {
	standard := lab.Scenario{}.WithDefaults()
	assigned := sharedAssignments(scenarios)
	// take removes the named settings from assigned, and reports whether there were any.
	take := func(settings ...string) bool {
		count := len(assigned)
		assigned = slices.DeleteFunc(assigned, func(c Condition) bool { return slices.Contains(settings, c.Setting) })
		return len(assigned) < count
	}
	take("faults", "duration", served.ScaleSetting)
	if servers := Shared(scenarios, describeServers); servers != "" {
		all = append(all, Condition{Setting: "servers", Words: servers, IsAssigned: take("servers")})
	}
	if load := Shared(scenarios, Load); load != "" {
		isAssigned := take("clients", "rate", "publish-rate")
		all = append(all, Condition{"rate", load, !isAssigned && load == Load(standard), isAssigned})
	}
	for _, f := range fields {
		words := Shared(scenarios, f.describe)
		if words == "" || controls(all, f.setting) || controls(assigned, f.setting) {
			continue
		}
		isDefault := words == f.describe(standard) || (f.setting == "lease" && hasDefaultLease(scenarios[0]))
		all = append(all, Condition{Setting: f.setting, Words: words, IsDefault: isDefault})
	}
	all = append(all, assigned...)
	return append(all, disabledOptions(scenarios, all)...)
}

// Shared returns the result of describe if it is the same for every scenario, and "" otherwise.
func Shared(scenarios []lab.Scenario, describe func(lab.Scenario) string) string {
	first := describe(scenarios[0])
	if slices.ContainsFunc(scenarios[1:], func(s lab.Scenario) bool { return describe(s) != first }) {
		return ""
	}
	return first
}

func controls(conditions []Condition, setting string) bool {
	return slices.ContainsFunc(conditions, func(c Condition) bool { return c.Setting == setting })
}

// assignment is a condition and the value of the field that it sets, which a function may have overridden.
type assignment struct {
	Condition
	field string
}

// fieldsOfSettings maps settings to the fields through which a function can override them.
var fieldsOfSettings = map[string]func(lab.Scenario) any{
	"latency":          func(s lab.Scenario) any { return s.World.Network.Latency },
	"loss":             func(s lab.Scenario) any { return s.World.Network.Loss },
	"sync":             func(s lab.Scenario) any { return s.World.Disk.Sync },
	"cpu":              func(s lab.Scenario) any { return s.World.CPU },
	"election-timeout": func(s lab.Scenario) any { return s.Settings.ElectionTimeout },
	"rate":             func(s lab.Scenario) any { return Load(s) },
	"publish-rate":     func(s lab.Scenario) any { return Load(s) },
	"clients":          func(s lab.Scenario) any { return Load(s) },
}

// sharedAssignments describes the settings that have the same value in all the scenarios.
func sharedAssignments(scenarios []lab.Scenario) (all []Condition) {
	shared := assignmentsOf(scenarios[0])
	for _, s := range scenarios[1:] {
		own := assignmentsOf(s)
		shared = slices.DeleteFunc(shared, func(a assignment) bool { return !slices.Contains(own, a) })
	}
	for _, a := range shared {
		if a.Setting == "additions" && slices.ContainsFunc(scenarios, enablesExtension) && strings.HasSuffix(a.Words, " off") {
			a.Words = "other " + a.Words
		}
		all = append(all, a.Condition)
	}
	return all
}

// assignmentsOf returns the last value of each of a scenario's settings, including those that correspond
// to its Settings field.
func assignmentsOf(s lab.Scenario) (all []assignment) {
	set, _ := s.Changed()
	set = slices.Concat(s.Pinned(), set)
	for _, text := range slices.Concat(optionsAsSettings(s), set) {
		name, _, _ := strings.Cut(text, "=")
		all = slices.DeleteFunc(all, func(earlier assignment) bool { return earlier.Setting == name })
		if text == "terms=equal" { // a study adds this setting, and warns if it is missing
			continue
		}
		a := assignment{Condition: Condition{Setting: name, Words: assignmentInWords(text), IsAssigned: slices.Contains(set, text)}}
		if field, ok := fieldsOfSettings[name]; ok {
			a.field = fmt.Sprint(field(s))
		}
		all = append(all, a)
	}
	return all
}

// enablesExtension reports whether a scenario uses an option that additions=off disables.
func enablesExtension(s lab.Scenario) bool {
	for _, option := range Options {
		if option.Name != "batching" && option.IsOn(s.Settings) {
			return true
		}
	}
	return false
}

// disabledOptions describes the options that all the scenarios disable, unless a condition states that.
func disabledOptions(scenarios []lab.Scenario, stated []Condition) []Condition {
	var off []string
	for _, option := range Options {
		isOn := func(s lab.Scenario) bool { return option.IsOn(s.Settings) }
		namesOption := func(c Condition) bool { return strings.Contains(c.Words, strings.TrimPrefix(option.Name, "Raft's ")) }
		isImplied := controls(stated, "additions") && option.Name != "batching"
		if isOn(lab.Scenario{}) && !slices.ContainsFunc(scenarios, isOn) && !isImplied && !slices.ContainsFunc(stated, namesOption) {
			off = append(off, option.Name)
		}
	}
	if off == nil {
		return nil
	}
	return []Condition{{Setting: "additions", Words: names.Join(off, "and") + " off"}}
}
