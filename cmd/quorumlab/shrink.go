package main

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/hunt"
	"quorumlab/lab"

	"github.com/spf13/cobra"

	"quorumlab/internal/system/outfile"
)

// shrinkFlags holds the flags of the shrink command.
type shrinkFlags struct {
	out        string
	runs       int
	cpuSeconds float64
	dir        string
	json       bool
	details    bool
}

// shrunkReport is the output of "shrink --json".
type shrunkReport struct {
	Judge      lab.Judge `json:"judge"`
	Invariant  string    `json:"invariant"`
	Violation  string    `json:"violation"`
	Faults     int       `json:"faults"`    // number of faults after shrinking
	FaultsAll  int       `json:"faultsAll"` // number of faults before shrinking
	Servers    int       `json:"servers"`
	Clients    int       `json:"clients"`
	Operations int       `json:"operations"` // -1 if operations were not counted
	Sentences  []string  `json:"sentences"`  // descriptions of the remaining faults
	Runs       int       `json:"runs"`
	CPUSeconds float64   `json:"cpuSeconds"`
	Replay     string    `json:"replay"` // path of the shrunk replay file
	// Control names a correct implementation on which the shrinker also ran its candidates, to
	// avoid reducing the run to a failure that is unrelated to the bug. It is empty if there is
	// none. ControlPasses reports whether that implementation passes the shrunk run.
	Control       string `json:"control"`
	ControlPasses bool   `json:"controlPasses"`
	// Trigger is the kind of event that violates the invariant in both the shrunk run and the
	// original run. It is empty if clients observed the failure, or if the shrunk run was checked
	// against the same program without its planted bug.
	Trigger string `json:"trigger"`
}

func summarize(from, to lab.Replay, done lab.Shrinking, path string) shrunkReport {
	return shrunkReport{
		Judge: to.Failure.Judge, Invariant: to.Failure.Invariant, Violation: to.Violation,
		Faults: len(to.Schedule), FaultsAll: len(from.Schedule), Servers: to.Servers,
		Clients: done.Clients, Operations: done.Operations, Sentences: hunt.Sentences(to.Schedule),
		Runs: done.Runs, CPUSeconds: done.CPUSeconds, Replay: path,
		Control: done.Control, ControlPasses: done.Passes, Trigger: done.Trigger,
	}
}

func newShrink() *cobra.Command {
	f := shrinkFlags{runs: lab.DefaultBudget.Runs, cpuSeconds: lab.DefaultBudget.CPUSeconds}
	c := &cobra.Command{
		Use:   "shrink FILE",
		Short: "Find the smallest run that still fails",
		Long: `Read the replay file of a failing run, and remove as many faults, servers,
clients, operations and settings as possible while the run still fails the same
check. The result is written to NAME-shrunk.json, which you can pass to replay.

To make sure that the result still demonstrates the bug, a smaller run is kept
only if a correct implementation passes it. For a planted bug, that is the same
program without the bug. Otherwise, Raft and Paxos are checked against each
other.

If interrupted, shrink writes the smallest run that it has found so far.

The exit code is 0 on success, and 2 if the input is invalid or the run does
not reproduce the recorded failure.`,
		Example: `  quorumlab shrink out/swarm-raft-7-replay.json
  quorumlab shrink replay.json --out smallest.json --cpu-seconds 300`,
		Args: oneFile,
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	c.ValidArgsFunction = files("json")
	flags := c.Flags()
	flags.StringVar(&f.out, "out", "", "write the result to `FILE` (default: next to the original)")
	flags.IntVar(&f.runs, "runs", f.runs, "maximum number of runs to try")
	flags.Float64Var(&f.cpuSeconds, "cpu-seconds", f.cpuSeconds, "maximum CPU time, in seconds")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	detailsFlag(c, &f.details)
	patchFlag(c, &f.dir)
	return c
}

func (f *shrinkFlags) run(c *cobra.Command, path string) error {
	if err := validateBudget("runs", f.runs, f.cpuSeconds); err != nil {
		return err
	}
	replay, s, p, err := readReplay(path)
	if err != nil {
		return err
	}
	out := f.out
	if out == "" {
		out = strings.TrimSuffix(strings.TrimSuffix(path, ".json"), "-replay") + "-shrunk.json"
	}
	if err := cli.MakeFolder(filepath.Dir(out)); err != nil {
		return err
	}
	if replay.Bug != "" && replay.Bug != plantedBug {
		return runWithBug(c, replay.Bug, f.dir, sameArguments(c, path))
	}
	ctx, stop := untilStopped()
	defer stop()
	budget := lab.Budget{Runs: f.runs, CPUSeconds: f.cpuSeconds}
	var smallest lab.Replay
	var done lab.Shrinking
	if stopped := underGuard(c, s, func(s lab.Scenario) {
		smallest, done, err = lab.Shrink(ctx, replay, s, p, budget, shrinkProgress(c.ErrOrStderr(), budget))
	}); stopped != nil {
		return stopped
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if err := f.save(smallest, out); err != nil {
		return err
	}
	if f.json {
		return json.NewEncoder(c.OutOrStdout()).Encode(summarize(replay, smallest, done, out))
	}
	if err := printShrunk(c.OutOrStdout(), replay, smallest, done, out); err != nil {
		return err
	}
	watch := commandOnFile("play", out, f.dir)
	stopped := underGuard(c, s, func(s lab.Scenario) { printFailure(c.OutOrStdout(), smallest.Run(s, p), watch, f.details) })
	if stopped != nil || ctx.Err() == nil {
		return stopped
	}
	_, err = fmt.Fprintln(c.OutOrStdout(), "Interrupted. To resume:", commandOnFile("shrink", out, f.dir))
	return err
}

// save writes the shrunk run to path. It overwrites the file unconditionally only if the user
// specified the path with --out.
func (f *shrinkFlags) save(smallest lab.Replay, path string) error {
	if f.out != "" {
		return smallest.WriteFile(path)
	}
	return outfile.Save(path, smallest.WriteFile)
}

func printShrunk(w io.Writer, from, to lab.Replay, done lab.Shrinking, path string) error {
	_, err := fmt.Fprintf(w, `%v
  faults          %d of %d
  servers         %d of %d
  clients         %d of %d%s
  took            %d runs, %.1f s of CPU
  wrote           %s
`, to.Failure, len(to.Schedule), len(from.Schedule), to.Servers, from.Servers, done.Clients, len(from.Clients),
		operationsLeft(done), done.Runs, done.CPUSeconds, path)
	for _, line := range done.Checked() {
		fmt.Fprintf(w, "  checked         %s\n", line)
	}
	return err
}

func operationsLeft(s lab.Shrinking) string {
	if s.Operations < 0 {
		return ""
	}
	return ", " + names.Count(s.Operations, "operation")
}

// shrinkProgress returns a callback that displays the progress of shrinking. The total time is not
// known in advance, so the callback compares the CPU time with its budget.
func shrinkProgress(w io.Writer, budget lab.Budget) func(lab.Shrinking) {
	line := newStatus(w)
	return func(s lab.Shrinking) {
		switch {
		case s.Stage == "done":
			line.clear()
		case line.due():
			line.show("%.0f of %.0f s, %s: %s, %s, %s%s", s.CPUSeconds, budget.CPUSeconds, names.Count(s.Runs, "run"),
				names.Count(s.Faults, "fault"), names.Count(s.Servers, "server"), names.Count(s.Clients, "client"), operationsLeft(s))
		}
	}
}
