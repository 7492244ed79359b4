package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"quorumlab/lab"

	"github.com/spf13/cobra"

	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/hunt"
	"quorumlab/internal/tools/lookup"
)

// replayFlags holds the flags of the replay command.
type replayFlags struct {
	json bool
	dir  string
	artifactFlags
}

func newReplay() *cobra.Command {
	var f replayFlags
	c := &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay a saved run",
		Long: `Replay the run in FILE, which is a replay file written by "run --out" or shrink.
The run is checked again, and the output states whether its outcome matches the
outcome recorded in the file. The file lists all clients and faults, and you can
edit it.

If the file refers to a planted bug, replay first builds a copy of this program
that contains the bug.

` + exitCodes,
		Example: `  quorumlab replay out/swarm-raft-7-replay.json
  quorumlab replay out/swarm-raft-7-shrunk.json --out out --trace`,
		Args: oneFile,
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	c.ValidArgsFunction = files("json")
	flags := c.Flags()
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	f.artifactFlags.add(c)
	patchFlag(c, &f.dir)
	return c
}

// commandOnFile returns the command line that runs a subcommand, such as replay or shrink, on a
// replay file. If patches is not empty, it is passed as --dir so that the subcommand can find the
// file's planted bug.
func commandOnFile(command, path, patches string) string {
	line := []string{command, shell.File(path)}
	if patches != "" {
		line = append(line, "--dir", patches)
	}
	return shell.Quorumlab(line...)
}

func oneFile(c *cobra.Command, arguments []string) error {
	if len(arguments) != 1 {
		return fmt.Errorf("%s takes one file, but got %d; specify the replay file that \"run --out\" writes for a failing run",
			c.Name(), len(arguments))
	}
	return nil
}

func (f *replayFlags) run(c *cobra.Command, path string) error {
	if err := f.artifactFlags.validate(); err != nil {
		return err
	}
	replay, s, p, err := readReplay(path)
	if err != nil {
		return err
	}
	if f.out != "" {
		if err := cli.MakeFolder(f.out); err != nil {
			return err
		}
	}
	if replay.Bug != "" && replay.Bug != plantedBug {
		return runWithBug(c, replay.Bug, f.dir, sameArguments(c, path))
	}
	if f.dir != "" {
		s = s.RepeatedBy(shell.Quorumlab("replay", shell.File(path), "--dir", f.dir))
	}
	done := showActivity(c.ErrOrStderr(), "running")
	var r *lab.Result
	err = underGuard(c, s, func(s lab.Scenario) { r = replay.Run(s, p) })
	done()
	if err != nil {
		return err
	}
	if r.Err != nil {
		return r.Err
	}
	// Accept a run in which no operation completed. That can happen when a shrunk failing run is
	// replayed after its bug has been fixed.
	r.Scenario.AllowNoEvidence = true
	summary, _ := evaluateRun(r)
	if summary.Artifacts, err = f.write(c, r); err != nil {
		return err
	}
	replayed, _ := replay.DescribeRerun(r)
	if f.json {
		err = json.NewEncoder(c.OutOrStdout()).Encode(struct {
			lab.Summary
			Replayed string `json:"replayed,omitempty"`
		}{summary, replayed})
	} else if err = printRun(c.OutOrStdout(), r, summary, f.dir, f.details); err == nil && replayed != "" {
		_, err = fmt.Fprintf(c.OutOrStdout(), "  replayed        %s\n", replayed)
	}
	return errors.Join(err, exitWith(r.Verdict))
}

// readReplay reads a replay file and looks up its scenario and protocol.
func readReplay(path string) (f lab.Replay, s lab.Scenario, p lab.Protocol, err error) {
	if f, err = lab.ReadReplayFile(path); err != nil {
		return f, s, p, err
	}
	if s, p, err = lookup.Replay(f); err != nil {
		return f, s, p, fmt.Errorf("%s: %w", path, err)
	}
	return f, hunt.WithControl(s.Replayed(path), plantedBug), p, nil
}
