package lab

import (
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"

	"quorumlab/internal/text/shell"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// listedFaults contains the faults supplied by WithFaults, a schedule file, or the faults setting.
type listedFaults struct {
	schedule sim.Schedule
	file     string // path of the schedule file, or empty
}

// addedFaults contains the faults supplied by one call to WithMoreFaults.
type addedFaults struct {
	schedule sim.Schedule
	seed     uint64 // seed of the run to which the faults are added
}

// always returns a Faults function that produces the same schedule for every seed.
func always(schedule sim.Schedule) func(*rand.Rand, int) sim.Schedule {
	return func(*rand.Rand, int) sim.Schedule { return schedule }
}

// WithFaults returns a copy of the scenario in which schedule replaces both Schedule and Faults. If
// necessary, the run is extended until the faults have ended and the service has had time to
// recover.
func (s Scenario) WithFaults(schedule sim.Schedule) Scenario {
	return s.withListedFaults(&listedFaults{schedule: schedule})
}

func (s Scenario) withListedFaults(faults *listedFaults) Scenario {
	showsDefaults := s.Servers > 0 && s.asWritten().Servers == 0
	s = s.forEditing()
	s.Schedule = nil
	s.edits.replaceFaults(faults)
	s.edits.lengthen = true
	return s.showingEdits(showsDefaults)
}

// WithMoreFaults returns the scenario for the given seed, with additional faults. The new run is
// identical to the original until the first added fault starts, provided that it starts before the
// clients stop. WithMoreFaults returns an error if the faults are invalid for the cluster or exceed
// the resource limits.
func (s Scenario) WithMoreFaults(seed uint64, added sim.Schedule) (Scenario, error) {
	s = s.drawnFor(seed)
	if err := newDraft(s, Protocol{}, seed).validateTargets(added); err != nil {
		return s, err
	}
	s.edits.added = append(slices.Clip(s.edits.added), addedFaults{added, seed})
	s.edits.lengthen = true
	s.limited = true
	return s.showingEdits(true), s.draft(seed).validateLimits(added)
}

// WithScheduleFile is like [Scenario.WithFaults], but reads the faults from a file in the format of
// [sim.Schedule]. If the scenario has Vary, the cluster may differ between seeds, so use
// [Scenario.Check] to verify that the machines named in the file exist.
func (s Scenario) WithScheduleFile(path string) (Scenario, error) {
	file, err := os.Open(path)
	if err != nil {
		return s, err
	}
	defer file.Close()
	schedule, err := sim.ReadSchedule(file)
	if err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	changed := s.withListedFaults(&listedFaults{schedule, path})
	if err := changed.Check(0); err != nil && s.Vary == nil { // with Vary, the machines depend on the seed
		return s, err
	}
	if err := changed.draft(0).validateLimits(schedule); err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	changed.limited = true
	changed.Flags += " " + shell.Line("--schedule", path)
	return changed, nil
}

// Check returns an error if the file passed to [Scenario.WithScheduleFile] names a machine that
// does not exist in the run with the given seed.
func (s Scenario) Check(seed uint64) error {
	listed := s.edits.faults
	if listed == nil || listed.file == "" {
		return nil
	}
	if err := s.draft(seed).validateTargets(listed.schedule); err != nil {
		return fmt.Errorf("%s: %w", listed.file, err)
	}
	return nil
}

// validateTargets returns an error if a fault names a machine or action that does not exist in the
// run.
func (d *draft) validateTargets(faults sim.Schedule) error {
	if err := d.located(faults, len(d.Clients)).ValidateFor(d.Servers+d.Spares, len(d.Clients)); err != nil || d.hasPrograms {
		return err
	}
	return d.verbs.Check(faults)
}

// validateSchedule returns an error if Schedule contains an ambiguous sim.HitBy, or an entry that
// compiles but is not a fault value, such as nil or a pointer.
func (s *Scenario) validateSchedule() error {
	for i, f := range s.Schedule {
		if reflect.ValueOf(f).Kind() != reflect.Struct {
			return fmt.Errorf("fault %d in Schedule has type %T; want a value such as sim.Crash{…}, without &", i+1, f)
		}
	}
	var expected []sim.Target
	for _, x := range s.Expect {
		expected = append(expected, x.servers)
	}
	return schedules.ValidateReferences(s.Schedule, expected...)
}
