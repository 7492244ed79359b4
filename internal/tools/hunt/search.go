package hunt

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/lookup"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Search describes a search for a failing seed. It runs in a build that contains the planted bug.
type Search struct {
	Bug       string // name of the bug planted in this build
	Scenario  string
	Protocols []string // protocols to run, in rotation
	Set       []string // field=value overrides for the swarm configuration
	Seed      uint64   // first seed to try
	Budget    lab.Budget
	Judge     lab.Judge // kind of check that must fail; empty means any kind
	Invariant string    // invariant that must be violated; empty means any invariant
	Out       string    // directory for the shrunk replay file, or empty
	Unshrunk  bool      // do not shrink the failing run
}

// anyOutside matches any check that does not depend on the protocol's invariants, that is, history
// and liveness checks.
const anyOutside lab.Judge = "outside or live"

// Catch is the result of searching for a seed that exposes a planted bug, as printed by the search
// subprocess and by "bugs --json".
type Catch struct {
	Caught     bool      `json:"caught"`
	Judge      lab.Judge `json:"judge"`
	Invariant  string    `json:"invariant"`
	Scenario   string    `json:"scenario,omitempty"`
	Protocol   string    `json:"protocol"`
	Seed       uint64    `json:"seed"`
	Seeds      int       `json:"seeds"`      // seeds run before the search stopped
	CPUSeconds float64   `json:"cpuSeconds"` // CPU time used before the search stopped
	Faults     int       `json:"faults"`     // number of faults after shrinking
	FaultsAll  int       `json:"faultsAll"`  // number of faults before shrinking
	Sentences  []string  `json:"sentences"`  // descriptions of the remaining faults

	ShrinkRuns       int     `json:"shrinkRuns"`
	ShrinkCPUSeconds float64 `json:"shrinkCpuSeconds"`
	Violation        string  `json:"violation"`
	Replay           string  `json:"replay"` // path of the shrunk replay file
	// CleanOK reports whether the shrunk run passes without the bug.
	CleanOK bool `json:"cleanOk"`
	// Unshrunk explains why the failing run was not minimised: shrinking was disabled, the search
	// subprocess hung or crashed, or the failure did not reproduce.
	Unshrunk string `json:"unshrunk,omitempty"`
}

// Run alternates between the protocols until it finds a run that fails with the bug but passes
// without it, and then shrinks that run. It writes progress updates and the result to w as JSON
// Lines.
func (s Search) Run(ctx context.Context, w io.Writer) error {
	scenario, err := lookup.Scenario(s.Scenario, s.Set)
	if err != nil {
		return err
	}
	var protocols []lab.Protocol
	for _, name := range s.Protocols {
		p, err := lookup.Protocol(scenario, name)
		if err != nil {
			return err
		}
		protocols = append(protocols, p)
	}
	if slices.Contains([]lab.Judge{lab.Outside, lab.Live, anyOutside}, s.Judge) {
		scenario = scenario.OutsideOnly()
	}
	scenario = WithControl(scenario.Only(s.Invariant), s.Bug)
	p := &progress{w: w}
	var h lab.Hunted
	if stopped := Guarded(scenario, func(scenario lab.Scenario) {
		h = lab.HuntWatched(ctx, scenario, protocols, s.Seed, s.Budget, s.wants, p.tried)
	}); stopped != nil {
		return p.end(p.catchOf(stopped, s.wants))
	}
	found := Catch{Caught: h.Caught != nil, Seeds: h.Seeds, CPUSeconds: h.CPUSeconds, Sentences: []string{}}
	if found.Caught {
		if err := s.shrink(ctx, &found, scenario, h.Caught, p); err != nil {
			return err
		}
	}
	return p.end(found)
}

// wants reports whether c is the kind of failure that the search is looking for, that is, whether
// its checker and invariant match.
func (s Search) wants(c lab.Class) bool {
	return (s.Judge == "" || s.Judge == anyOutside || s.Judge == c.Judge) &&
		(s.Invariant == "" || strings.EqualFold(s.Invariant, c.Invariant))
}

// shrink minimises the failing run r and records the result in found. If shrinking fails, it keeps
// the original run.
func (s Search) shrink(ctx context.Context, found *Catch, scenario lab.Scenario, r *lab.Result, p *progress) error {
	replay := r.Freeze()
	replay.Bug = s.Bug
	found.Judge, found.Invariant = r.Failure.Judge, r.Failure.Invariant
	found.Protocol, found.Seed = r.Protocol.Name, r.Seed
	found.FaultsAll = len(replay.Schedule)
	name := ""
	if s.Out != "" {
		name = filepath.Join(s.Out, fmt.Sprintf("%s-%s", s.Bug, found.Judge))
		if err := cli.MakeFolder(filepath.Dir(name)); err != nil { // the bug's name may contain slashes
			return err
		}
		if err := outfile.Save(name+"-found.json", replay.WriteFile); err != nil {
			return err
		}
	}
	found.setRun(replay, name+"-found.json")
	if err := p.caught(*found); err != nil {
		return err
	}
	smallest := replay
	var done lab.Shrinking
	var err error
	if s.Unshrunk {
		found.Unshrunk = "--shrink=false"
	} else if stopped := Guarded(scenario, func(scenario lab.Scenario) {
		smallest, done, err = lab.Shrink(ctx, replay, scenario, r.Protocol, lab.DefaultBudget, p.shrinking(*found))
	}); stopped != nil {
		found.Unshrunk = stopped.Error()
		return nil
	}
	if err != nil {
		found.Unshrunk = fmt.Sprintf("the failure did not reproduce: %v", err)
	}
	found.ShrinkRuns, found.ShrinkCPUSeconds = done.Runs, done.CPUSeconds
	found.setRun(smallest, name+".json")
	if s.Out == "" {
		found.Replay = ""
		return nil
	}
	return outfile.Save(found.Replay, smallest.WriteFile)
}

// setRun records the violation and faults of the replay f, and the path at which f is saved.
func (c *Catch) setRun(f lab.Replay, path string) {
	c.Violation = f.Violation
	c.Faults = len(f.Schedule)
	c.Replay = path
	c.Sentences = Sentences(f.Schedule)
}

// Sentences returns a human-readable description of each fault in s.
func Sentences(s sim.Schedule) []string {
	all := make([]string, len(s))
	for i, fault := range s {
		all[i] = fault.String()
	}
	return all
}
