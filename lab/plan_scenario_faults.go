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

// listedFaults are those of WithFaults, of a file, or of the setting "faults".
type listedFaults struct {
	schedule sim.Schedule
	file     string // its path, or empty
}

// addedFaults are those of WithMoreFaults.
type addedFaults struct {
	schedule sim.Schedule
	seed     uint64 // of the faults that they are added to
}

// always returns Faults that are the same for every seed.
func always(schedule sim.Schedule) func(*rand.Rand, int) sim.Schedule {
	return func(*rand.Rand, int) sim.Schedule { return schedule }
}

// WithFaults returns the scenario with other faults instead of its Schedule and Faults. It lasts until they have ended
// and the service has had time to recover.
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

// WithMoreFaults returns the scenario of the run with a seed, with faults added to its own. The
// run is the same until the first of them begins, if that is before the clients stop.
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

// WithScheduleFile returns the scenario with the faults of a file, see sim.Schedule. Whether the
// file's machines exist may depend on the seed, see Check.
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
	if err := changed.Check(0); err != nil && s.Vary == nil { // else a seed may have machines that another has not
		return s, err
	}
	if err := changed.draft(0).validateLimits(schedule); err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	changed.limited = true
	changed.Flags += " " + shell.Line("--schedule", path)
	return changed, nil
}

// Check returns an error if a schedule from a file names machines that the cluster of
// this seed doesn't have.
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

// validateTargets returns an error if faults name machines or actions that the run doesn't have.
func (d *draft) validateTargets(faults sim.Schedule) error {
	if err := d.located(faults, len(d.Clients)).ValidateFor(d.Servers+d.Spares, len(d.Clients)); err != nil || d.hasPrograms {
		return err
	}
	return d.verbs.Check(faults)
}

// validateSchedule returns an error for an entry that is no fault, although it compiles, or for an ambiguous sim.HitBy.
func (s *Scenario) validateSchedule() error {
	for i, f := range s.Schedule {
		if reflect.ValueOf(f).Kind() != reflect.Struct {
			return fmt.Errorf("fault %d of the Schedule is %T; want a value such as sim.Crash{…}, without &", i+1, f)
		}
	}
	var expected []sim.Target
	for _, x := range s.Expect {
		expected = append(expected, x.servers)
	}
	return schedules.ValidateReferences(s.Schedule, expected...)
}
