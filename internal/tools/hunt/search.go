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

// Search looks for a seed that fails. It runs in the program with the bug.
type Search struct {
	Bug       string // that this program has
	Scenario  string
	Protocols []string // that take turns
	Set       []string // field=value for the random configuration
	Seed      uint64   // the first one
	Budget    lab.Budget
	Judge     lab.Judge // that must find the failure; empty: any
	Invariant string    // that must be broken; empty: any
	Out       string    // folder for the shrunk run, or empty
	Unshrunk  bool      // keep the failing run as it is
}

// anyOutside stands for all checkers that need no invariants of the protocol.
const anyOutside lab.Judge = "outside or live"

// Catch is a failing run, as the hunter and bugs print it.
type Catch struct {
	Caught     bool      `json:"caught"`
	Judge      lab.Judge `json:"judge"`
	Invariant  string    `json:"invariant"`
	Scenario   string    `json:"scenario,omitempty"`
	Protocol   string    `json:"protocol"`
	Seed       uint64    `json:"seed"`
	Seeds      int       `json:"seeds"`      // until it was caught
	CPUSeconds float64   `json:"cpuSeconds"` // until it was caught
	Faults     int       `json:"faults"`     // after shrinking
	FaultsAll  int       `json:"faultsAll"`  // before shrinking
	Sentences  []string  `json:"sentences"`  // the remaining faults

	ShrinkRuns       int     `json:"shrinkRuns"`
	ShrinkCPUSeconds float64 `json:"shrinkCpuSeconds"`
	Violation        string  `json:"violation"`
	Replay           string  `json:"replay"` // path of the shrunk run
	// CleanOK says whether the program without the bug passes the shrunk run.
	CleanOK bool `json:"cleanOk"`
	// Unshrunk says why the run was not shrunk: it was turned off, the program ended, or the run did not fail again.
	Unshrunk string `json:"unshrunk,omitempty"`
}

// Run runs the protocols in turn until a run fails that passes without the bug, and shrinks that run.
// It writes its progress and its result to w, as JSON Lines.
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

// wants reports whether a failure of this class ends the hunt.
func (s Search) wants(c lab.Class) bool {
	return (s.Judge == "" || s.Judge == anyOutside || s.Judge == c.Judge) &&
		(s.Invariant == "" || strings.EqualFold(s.Invariant, c.Invariant))
}

// shrink finds the smallest run that shows the catch. If that fails, it keeps the original run.
func (s Search) shrink(ctx context.Context, found *Catch, scenario lab.Scenario, r *lab.Result, p *progress) error {
	replay := r.Freeze()
	replay.Bug = s.Bug
	found.Judge, found.Invariant = r.Failure.Judge, r.Failure.Invariant
	found.Protocol, found.Seed = r.Protocol.Name, r.Seed
	found.FaultsAll = len(replay.Schedule)
	name := ""
	if s.Out != "" {
		name = filepath.Join(s.Out, fmt.Sprintf("%s-%s", s.Bug, found.Judge))
		if err := cli.MakeFolder(filepath.Dir(name)); err != nil { // the bug's name may have folders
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
		found.Unshrunk = fmt.Sprintf("the run did not fail again: %v", err)
	}
	found.ShrinkRuns, found.ShrinkCPUSeconds = done.Runs, done.CPUSeconds
	found.setRun(smallest, name+".json")
	if s.Out == "" {
		found.Replay = ""
		return nil
	}
	return outfile.Save(found.Replay, smallest.WriteFile)
}

// setRun describes a run, which is in a file.
func (c *Catch) setRun(f lab.Replay, path string) {
	c.Violation = f.Violation
	c.Faults = len(f.Schedule)
	c.Replay = path
	c.Sentences = Sentences(f.Schedule)
}

// Sentences describes each fault of a schedule in words.
func Sentences(s sim.Schedule) []string {
	all := make([]string, len(s))
	for i, fault := range s {
		all[i] = fault.String()
	}
	return all
}
