package lab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/lab/internal/swarm"
	"quorumlab/sim"
)

// Setting is something that can be changed in any scenario, such as the number of servers. The flags
// --set and --vary, links of the player and [Scenario.With] all use the same names and values.
type Setting struct {
	Name  string `json:"name"`
	About string `json:"about"` // in one line
	Label string `json:"label"` // of an axis, without the unit
	Unit  string `json:"unit"`  // of the numbers that Parse returns; empty for counts and words
	// Examples are values that make a useful study.
	Examples []string `json:"examples"`
	// Separator stands between the values of --vary. Empty means a comma.
	Separator string `json:"separator,omitempty"`

	kind  valueKind
	needs need
	apply func(d *draft, v settingValue)
}

// need is what a scenario must have for a setting to make sense.
type need int

const (
	needsNothing   need = iota
	needsConsensus      // servers that replicate a state machine, unlike those of Services
	needsCommands       // the usual clients, which send commands
	needsQueue          // publishers and consumers of a queue
	needsLog            // publishers and a consumer group of a log
	needsInSync         // a log with in-sync replicas
)

// AllSettings lists the settings that [Scenario.With] knows.
func AllSettings() []Setting { return slices.Clone(settingsTable) }

// settingsTable is in the order in which settings are applied.
var settingsTable = slices.Concat(
	clusterSettings, []Setting{faultsSetting, regionsSetting, leaderSetting},
	loadSettings, protocolSettings, queueSettings, backlogSettings, logSettings,
)

// Parse checks a value. It returns the value as links have it, and as a number in the setting's Unit.
// The number is NaN for a value such as "on".
func (s Setting) Parse(value string) (text string, number float64, err error) {
	v, err := s.parse(value)
	return v.text, v.number, err
}

func (s Setting) parse(value string) (settingValue, error) {
	v, err := s.kind(strings.TrimSpace(value))
	if err != nil {
		return v, fmt.Errorf("%s: %w", s.Name, err)
	}
	return v, nil
}

// Settable lists the settings that suit the scenario. It is empty for the swarms of Raft and Paxos,
// which have the fields of their configuration instead.
func (s Scenario) Settable() []Setting {
	if s.hasFields() {
		return nil
	}
	drawn := s.draft(0)
	return slices.DeleteFunc(AllSettings(), func(t Setting) bool { return t.suits(drawn) != nil })
}

// suits returns an error if a scenario lacks what the setting changes.
func (s Setting) suits(d *draft) error {
	if decided, err := s.suitsLog(d); decided {
		return err
	}
	switch {
	case s.needs == needsConsensus && d.hasCustomServers():
		return fmt.Errorf("%s: this scenario has servers of its own; choose a scenario of Raft and Paxos, such as steady", s.Name)
	case s.needs == needsCommands && d.Workload.Driver != nil:
		return fmt.Errorf("%s: this scenario has clients of its own; for a queue, set publish-rate or consumers", s.Name)
	case s.needs == needsQueue && !d.hasWorkQueue():
		return fmt.Errorf("%s: this scenario has no publishers and consumers of a queue; choose one such as queue-simple", s.Name)
	}
	return nil
}

// hasCustomServers reports whether the scenario is that of one of the Services, or of a plug-in with servers.
func (d *draft) hasCustomServers() bool { return d.runsOn != "" || d.driverCreatesServers() }

// With returns a copy of the scenario with the given settings applied. Each has the form name=value:
//
//	s, err := steady.With("servers=7", "latency=5ms", "loss=1%")
//
// [AllSettings] lists the names, and a swarm also accepts the fields of its configuration. A setting is
// equivalent to the field that it changes, and the order of different settings does not matter. If the
// faults setting appears more than once in a call, the run includes all the listed faults.
//
// The fields of the returned scenario contain the resolved values, including defaults. A later assignment
// to a field overrides the settings, but assigning the value that the field already contains has no effect.
// For example, if Duration contains its default of 12 s, assigning 12 s leaves it a default, which grows to
// outlast later faults. To fix a field at its current value, use a setting such as "duration=12s".
//
// Settings such as a high request rate can make a correct cluster slower than the liveness check allows.
// A run that is merely slow passes and reports the delay in [Result.TooSlow], but a run that stalls fails.
func (s Scenario) With(settings ...string) (Scenario, error) {
	if len(settings) == 0 {
		return s, nil
	}
	changed, err := s.forEditing().recording(settings)
	if err == nil {
		err = changed.validateSettings()
	}
	if err != nil {
		return s, err
	}
	return changed.showingEdits(true), nil
}

// recording returns a written scenario with settings among its edits.
func (s Scenario) recording(settings []string) (Scenario, error) {
	if !s.edits.legacy().lastFaultsWin {
		settings = joinFaults(settings)
	}
	otherFlags := strings.Replace(s.Flags, s.setFlags(), "", 1)
	for _, setting := range settings {
		c, err := s.parseSetting(setting)
		if err != nil {
			return s, err
		}
		switch c.Name {
		case faultsName:
			s.Schedule = nil
			s.edits.replaceFaults(&listedFaults{schedule: c.value.faults})
			s.edits.lengthen = false
			s = s.describedWith(c.value.faults)
		case "duration":
			s.edits.lengthen = false
		}
		s.edits.add(edit{name: c.Name, value: c.value.text})
		s.limited = s.limited || c.Name != termsName
	}
	s.Flags = otherFlags + s.setFlags()
	return s, nil
}

// setFlags returns the settings as flags of the command. Those of a swarm are sorted, with its faults last, because
// the parts of a sweep are merged only if their flags are equal.
func (s Scenario) setFlags() (flags string) {
	settings := s.edits.settings()
	if s.hasFields() {
		last := make(map[string]string)
		for _, e := range s.edits.list {
			last[e.name] = e.value
		}
		delete(last, faultsName)
		settings = settingsOf(last)
		if faults := s.edits.valueOf(faultsName); faults != "" {
			settings = append(settings, faultsName+"="+faults)
		}
	}
	for _, setting := range settings {
		flags += " " + shell.Line("--set", setting)
	}
	return flags
}

// parseSetting reads a setting. If the scenario may be a swarm, it leaves the fields of that as they are.
func (s Scenario) parseSetting(setting string) (change, error) {
	name, value, err := cutSetting(setting)
	if err != nil {
		return change{}, err
	}
	c, err := parseChange(name, value)
	if err == nil && name == regionsSetting.Name && !s.edits.legacy().anyRegionNames {
		err = checkRegionNames(c.value.regions)
	}
	field := change{Setting{Name: name}, settingValue{text: value}}
	switch {
	case name == faultsName:
	case s.hasFields():
		return field, nil
	case err != nil && (!s.hasFaults() || s.purpose == forScript):
		exists, invalid := checkSwarmField(name, value)
		if invalid == nil || exists && settingIndex(name) < 0 {
			return field, invalid
		}
	}
	return c, err
}

// recordingSet returns a written scenario with the settings of its field Set among its edits.
func (s Scenario) recordingSet() Scenario {
	added := maps.Clone(s.Set)
	for name, value := range s.edits.fromSet {
		if s.Set[name] == value {
			delete(added, name)
		} else {
			s.edits.unset(name)
		}
	}
	s.Set = nil
	s.edits.fromSet = nil
	if len(added) == 0 {
		return s
	}
	if _, replaces := added[faultsName]; replaces && len(s.Schedule) > 0 {
		s.invalid = errors.New(`in Set: "faults" would replace the Schedule; list all faults in the Schedule`)
		return s
	}
	s, err := s.recording(settingsOf(added))
	if err != nil {
		s.invalid = fmt.Errorf("in Set: %w", err)
	}
	return s
}

// forEditing returns the written scenario, to which a With method can add. That wins over what is in Set now.
func (s Scenario) forEditing() Scenario {
	s = s.asWritten().withoutReplay()
	recorded := s.recordingSet()
	if recorded.invalid != nil {
		return s // the run reports it
	}
	recorded.Set = s.Set
	recorded.edits.fromSet = maps.Clone(s.Set)
	return recorded
}

// withSet is With for the field Set.
func (s Scenario) withSet() (Scenario, error) {
	if len(s.Set) == 0 {
		return s, nil
	}
	unset := s.asWritten()
	s = unset.recordingSet()
	if s.invalid != nil {
		return s, s.invalid
	}
	if err := s.validateSettings(); err != nil {
		unset.Set = nil
		if own := unset.validateSettings(); own != nil && own.Error() == err.Error() { // another field is wrong
			return s, err
		}
		return s, fmt.Errorf("in Set: %w", err)
	}
	return s.showingEdits(true), nil
}

func settingsOf(set map[string]string) (settings []string) {
	for _, name := range sortedKeys(set) {
		settings = append(settings, name+"="+set[name])
	}
	return settings
}

func cutSetting(setting string) (name, value string, err error) {
	name, value, found := strings.Cut(setting, "=")
	if !found {
		return "", "", fmt.Errorf("%.80q is not of the form field=value, such as servers=5", setting)
	}
	return strings.TrimSpace(name), value, nil
}

// change is a setting with a value.
type change struct {
	Setting
	value settingValue
}

func (c change) String() string { return c.Name + "=" + c.value.text }

// Changed returns what [Scenario.With] has changed: the settings, as name=value, and the factor by
// which it has multiplied the times of a named scenario.
func (s Scenario) Changed() (settings []string, stretch int) {
	if s.Vary != nil {
		return nil, 1
	}
	d := s.draft(0)
	return d.set, int(d.stretch)
}

// settingIndex returns the place of a setting in AllSettings, or -1.
func settingIndex(name string) int {
	return slices.IndexFunc(settingsTable, func(t Setting) bool { return t.Name == name })
}

func parseChange(name, value string) (change, error) {
	i := settingIndex(name)
	if i < 0 {
		var known []string
		for _, t := range settingsTable {
			known = append(known, t.Name)
		}
		return change{}, fmt.Errorf("%.80q is not a setting; %s", name, names.Suggest(name, known))
	}
	v, err := settingsTable[i].parse(value)
	return change{settingsTable[i], v}, err
}

// validatedSeeds is the number of seeds whose runs are validated when settings change. Faults may name
// other machines in each.
const validatedSeeds = 20

// validateSettings returns an error if runs with the settings would be invalid or beyond the limits.
func (s Scenario) validateSettings() error {
	if !s.hasFaults() { // Test draws a swarm for it, and other entry points refuse that swarm's fields
		s.edits.list = slices.DeleteFunc(slices.Clone(s.edits.list), func(e edit) bool {
			_, err := parseChange(e.name, e.value)
			return !e.isAssignment() && err != nil
		})
	}
	s.Set = s.edits.fromSet
	anyWillDo := s.hasFields() && s.edits.faults == nil // if only some runs are beyond the limits, Run says so
	var err error
	for seed := range uint64(validatedSeeds) {
		d := s.draft(seed)
		d.schedule = d.faultsOf(seed)
		err = cmp.Or(d.validate(), d.validateMachines())
		if d.invalid != nil || anyWillDo == (err == nil) {
			break
		}
	}
	return err
}

// validateMachines returns an error if settings have taken away machines that the faults name.
func (d *draft) validateMachines() error {
	err := d.schedule.ValidateFor(d.Servers+d.Spares, len(d.Clients))
	if err != nil && (d.isSet("servers") || d.isSet("consumers")) {
		return fmt.Errorf("%s: the scenario's faults need more machines (%w)", strings.Join(d.set, " "), err)
	}
	return nil
}

// checkSwarmField reports whether the scenario swarm has a field, and why it can't have a value.
func checkSwarmField(name, value string) (exists bool, err error) {
	c := swarm.Swarm{Servers: 1, Clients: 1, OpenRate: 1, Keys: 1, Duration: sim.Duration(time.Second), Recovery: sim.Duration(time.Second)}
	c.Reads = ReadLog
	err = c.Set(name, value)
	if err == nil {
		err = c.Validate()
	}
	return slices.Contains(swarm.FieldNames(&c), name), err
}
